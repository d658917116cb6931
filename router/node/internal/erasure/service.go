package erasure

import (
	"context"
	"encoding/json"
	"slices"
	"sync"
	"time"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/internal/erasureroutes"
	"lockstep/router/node/backup"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/process"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

const (
	name = "erasures"
	// opErase asks a node about its part in an erasure. The document is a question.
	opErase = "erase"
	// askWait limits a round of questions. A node may have to list a bucket.
	askWait = 8 * time.Second
)

// Deps has the other parts that this package uses.
type Deps struct {
	Self     *process.Process
	Dir      *datadir.Dir
	Catalog  *catalog.Store
	Replicas *replica.Set
	Remote   Remote
	Backups  Backups
	Former   FormerCopies
}

// Remote is implemented by remote.Caller.
type Remote interface {
	AskNode(ctx context.Context, at txlog.NodeID, q remote.Question, into any) error
	AskGroup(ctx context.Context, group string, q remote.Question, into any) error
}

// Backups is implemented by backup.Manager.
type Backups interface {
	HoldingsOf(ctx context.Context, groups []string) (backup.Holdings, error)
}

// FormerCopies is implemented by reconcile.Reconciler.
type FormerCopies interface {
	BareLogs() (byShard map[uint64][]datadir.ReplicaID, err error)
	ListsLogOf(r datadir.ReplicaID) bool
	ShardsSetAside(group string) []uint64
}

// Service is this node's part in all erasures.
type Service struct {
	Deps
	cleaner *cleaner
}

// New returns the node's Service.
func New(d Deps) *Service { return &Service{Deps: d, cleaner: newCleaner(d)} }

// Subject returns the service's row.
func (s *Service) Subject() subject.Subject {
	return subject.Subject{
		Name: name, Since: engine.FormatTenants,
		Routes:       erasureroutes.Routes(s),
		Questions:    subject.Questions{opErase: s.serveQuestion, opSharing: s.answerSharing},
		Collectors:   []prometheus.Collector{collector{s}},
		ByItself:     subject.Steps{OnPrimary: s.step},
		Run:          s.cleaner.run,
		OnReplica:    s.cleaner.noteReplica,
		DespitePause: "A node cleans its files only when a primary asks for it, and the pause holds that back.",
		Report:       s.addToReport,
		Troubles:     troubles,
	}
}

// question describes an erasure to a node.
type question struct {
	Group   string         `json:"group"`
	Shard   uint64         `json:"shard"`
	Erasure engine.Erasure `json:"erasure"`
	// IsDeleted means that the group no longer exists. Shard is 0 then.
	IsDeleted bool `json:"is_deleted,omitempty"`
	// Clean orders the node to do its part. List asks for the places on it that no erasure cleans.
	Clean bool `json:"clean,omitempty"`
	List  bool `json:"list,omitempty"`
	// DeletedForks may have left backups and set-aside data, which count like the group's own.
	DeletedForks []deletedFork `json:"deleted_forks,omitempty"`
	// Originals matter only for the list.
	Originals []original `json:"originals,omitempty"`
}

type answer struct {
	Confirmed bool            `json:"confirmed"`
	Detail    string          `json:"detail,omitempty"`
	Remains   []api.Remainder `json:"remains,omitempty"`
	isAbsent  bool
}

func (s *Service) serveQuestion(ctx context.Context, asked remote.Question) (any, error) {
	var q question
	if err := json.Unmarshal([]byte(asked.Document), &q); err != nil {
		return nil, err
	}
	return s.answer(ctx, q), nil
}

func (s *Service) answer(ctx context.Context, q question) (a answer) {
	if !s.knowsShard(ctx, q) {
		return mismatchAnswer(s.Self.Config.Name)
	}
	a.Confirmed, a.Detail = s.cleaner.progress(q)
	if q.Clean && !a.Confirmed {
		s.cleaner.order(q)
	}
	if q.List {
		a.Remains = slices.Concat(s.setAside(q), s.unknownFolders(), s.oldBackups(ctx, q))
	}
	return a
}

// knowsShard reports whether this node's catalog has the shard that the group has now. A catalog from before
// a recovery doesn't count this node's old copy among the group's former ones, so the node would overlook it.
func (s *Service) knowsShard(ctx context.Context, q question) bool {
	knows := func() bool {
		if q.IsDeleted {
			e, _ := s.Catalog.Current().ErasureOf(q.Group)
			return e.BeganMillis >= q.Erasure.BeganMillis
		}
		g, exists := s.Catalog.Current().Group(q.Group)
		return exists && g.Shard == q.Shard
	}
	if !knows() {
		s.Catalog.TryCatchUp(ctx)
	}
	return knows()
}

// mismatchAnswer doesn't say who is behind, because that can also be the node that asks.
func mismatchAnswer(node string) answer {
	const detail = "its catalog doesn't match this copy of the group yet"
	const advice = detail + ", so its backups and set-aside data can't be listed: ask again later"
	return answer{Detail: detail, Remains: []api.Remainder{{Kind: api.RemainsUnnamed, Node: node, Do: advice}}}
}

// askAll returns an answer for each node of the catalog.
func (s *Service) askAll(ctx context.Context, cat *catalog.Catalog, q question) []answer {
	ctx, cancel := context.WithTimeout(ctx, askWait)
	defer cancel()
	document, _ := json.Marshal(q) // its types can't fail
	answers := make([]answer, len(cat.Nodes))
	var asking sync.WaitGroup
	for i, row := range cat.Nodes {
		asking.Go(func() {
			if row.ID == s.Self.ID {
				answers[i] = s.answer(ctx, q)
				return
			}
			asked := remote.Question{Op: opErase, Group: q.Group, Document: string(document)}
			if s.Remote.AskNode(ctx, row.ID, asked, &answers[i]) != nil {
				answers[i] = answer{Detail: "it doesn't answer: start it, or remove it from the cluster and destroy its disk", isAbsent: true}
			}
		})
	}
	asking.Wait()
	return answers
}
