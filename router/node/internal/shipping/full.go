package shipping

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"
	"sync"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/clusterbackup"
	"lockstep/router/node/remote"
	"lockstep/router/node/timing"
)

const opFullBackup = "full_backup"

// errNoWriter makes clients try again.
var errNoWriter = &api.Problem{Code: "unavailable", Detail: "no node writes the cluster's backup at the moment: if that lasts, lockstep status says why"}

type fullQuestion struct {
	Since time.Time `json:"since"`
	Order bool      `json:"order"`
}

// fullOrder is the newest order that this node has got. Only the writer that got it knows of it.
type fullOrder struct {
	mu     sync.Mutex
	since  time.Time
	writer *clusterbackup.Writer
	before int64 // the bytes that it had written by then
}

// FullBackup implements clusterroutes.Logs. It asks the node whose turn it is.
func (s *Service) FullBackup(ctx context.Context, since time.Time, order bool) (full api.FullBackup, err error) {
	q := fullQuestion{since, order}
	if s.writer.Load() != nil {
		return s.localFull(q)
	}
	if at, _, ok := s.currentWriter(); ok && at.ID != s.Self.ID {
		return s.askFull(ctx, at, q)
	}
	cat := s.Catalog.Current()
	isSilent := func(row catalog.Node) bool {
		_, answers := s.Monitor.PeerReport(row.ID)
		return row.ID != s.Self.ID && !answers
	}
	switch {
	case !s.anyNodeShips(cat) && !slices.ContainsFunc(cat.Nodes, isSilent):
		return full, &api.Problem{Code: "invalid", Detail: "no node backs up the cluster: " +
			"set backup.dir and backup.cluster, or write a backup yourself with lockstep cluster backup --full --out FOLDER"}
	case cat.Restore.Pauses():
		return full, &api.Problem{Code: "invalid", Detail: "a restored cluster writes no backup until lockstep cluster resume"}
	case len(cat.Groups) == 0:
		return full, &api.Problem{Code: "invalid", Detail: "the backups begin with the cluster's first group: create one"}
	}
	return full, errNoWriter
}

func (s *Service) askFull(ctx context.Context, at catalog.Node, q fullQuestion) (full api.FullBackup, err error) {
	ctx, cancel := context.WithTimeout(ctx, timing.AskWait)
	defer cancel()
	doc, err := json.Marshal(q)
	if err != nil {
		return full, err
	}
	err = s.Remote.AskNode(ctx, at.ID, remote.Question{Op: opFullBackup, Document: string(doc)}, &full)
	if err != nil {
		err = &api.Problem{Code: "unavailable", Detail: fmt.Sprintf("%s writes the backup, but can't be asked (%v): check that it runs, and has this version",
			at.Name, err)}
	}
	return full, err
}

func (s *Service) answerFull(_ context.Context, asked remote.Question) (any, error) {
	var q fullQuestion
	if err := json.Unmarshal([]byte(asked.Document), &q); err != nil {
		return nil, err
	}
	return s.localFull(q)
}

func (s *Service) localFull(q fullQuestion) (api.FullBackup, error) {
	w := s.writer.Load()
	if w == nil {
		return api.FullBackup{}, errNoWriter
	}
	o := &s.full
	o.mu.Lock()
	defer o.mu.Unlock()
	if q.Order {
		// A time in the future would have the groups saved again and again until then.
		now := s.Self.Clock.Now().UTC().Truncate(time.Millisecond)
		if q.Since.IsZero() || q.Since.After(now) {
			q.Since = now
		}
		if o.writer != w || q.Since.After(o.since) {
			o.since, o.writer, o.before = q.Since, w, w.Written.Load()
			w.Renew(q.Since)
		}
	}
	oldest := w.Health().Full
	full := api.FullBackup{
		Since: q.Since, Node: s.Self.Config.Name, Folder: w.Place(), Encrypted: s.place.Encrypts(), Error: s.report().Error,
		Ordered: o.writer == w && !o.since.Before(q.Since),
		Done:    !oldest.IsZero() && !oldest.Before(q.Since),
	}
	if o.writer != nil {
		full.Bytes = o.writer.Written.Load() - o.before
	}
	return full, nil
}
