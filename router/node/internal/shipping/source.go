package shipping

import (
	"cmp"
	"context"
	"errors"
	"io"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/engine/partition"
	"lockstep/router/api"
	"lockstep/router/node/across"
	"lockstep/router/node/catalog"
	"lockstep/router/node/clusterbackup"
	"lockstep/router/node/remote"
	"lockstep/router/node/timing"
)

const (
	opLogEnd = "log_end"
	// endWait is how long a group without a majority delays the backup of the others. maxEnds limits the
	// groups that are asked at once.
	endWait = 1500 * time.Millisecond
	maxEnds = 64
	// logSilence is how long a node that doesn't send a log delays the backup of the other groups.
	logSilence = 3 * time.Second
)

// Ends implements clusterbackup.Source. The catalog comes first, so that the groups' ends have
// all that it refers to, such as a deployed program.
func (s *Service) Ends(ctx context.Context) (api.LogEnds, error) {
	ctx, cancel := context.WithTimeout(ctx, timing.DefaultWait)
	defer cancel()
	if err := s.Catalog.CatchUp(ctx); err != nil {
		return api.LogEnds{}, err
	}
	sys := s.Replicas.System()
	first := endOf(sys.State, sys.Shard)
	first.Group, first.FirstShard = catalog.SystemGroup, sys.Shard
	s.Catalog.Refresh()
	cat, recovered := s.Catalog.Current(), sys.Shard
	if cat.Shard != sys.Shard || cat.Revision < first.Revision {
		return api.LogEnds{}, s.Catalog.Unavailable()
	} else if err := cat.Restore.Incomplete(); err != nil {
		return api.LogEnds{}, err
	} else if recovered == catalog.SystemShard {
		recovered = 0
	}
	ends := api.LogEnds{
		Backup: clusterbackup.FolderName(s.clusterDigits(), recovered), Time: s.Self.Clock.Now().UTC().Truncate(time.Millisecond),
		Groups: make([]api.LogEnd, 1+len(cat.Groups)),
	}
	ends.Groups[0] = first
	var asking errgroup.Group
	asking.SetLimit(maxEnds)
	for i, g := range cat.Groups {
		asking.Go(func() error {
			ends.Groups[1+i] = s.end(ctx, cat, g)
			return nil
		})
	}
	return ends, asking.Wait()
}

func (s *Service) end(ctx context.Context, cat *catalog.Catalog, g catalog.Group) api.LogEnd {
	ctx, cancel := context.WithTimeout(ctx, endWait)
	defer cancel()
	q := remote.Question{Op: opLogEnd, Group: g.Name}
	e, err := s.localEnd(ctx, q)
	if errors.Is(err, errNoCopy) {
		err = s.Remote.AskGroup(ctx, g.Name, q, &e)
	}
	if err == nil && (e.Shard != g.Shard || e.Index == 0) {
		err = errors.New("it is being created or rebuilt")
	}
	if errors.Is(err, context.DeadlineExceeded) {
		e = api.LogEnd{Error: "no majority of its copies answers in time"}
	} else if err != nil {
		e = api.LogEnd{Error: err.Error()}
	}
	e.Group, e.Shard, e.FirstShard = g.Name, g.Shard, across.Identity(g).Shard
	for _, p := range s.Monitor.GroupStatus(cat, g).Partitions {
		if p.Divergence != nil && p.Divergence.Found.After(e.Diverged) {
			e.Diverged = p.Divergence.Found
		}
	}
	return e
}

// errNoCopy makes the asker try the next node.
var errNoCopy = &api.Problem{Code: "starting", Detail: "this node has no copy of the group"}

func (s *Service) localEnd(ctx context.Context, q remote.Question) (api.LogEnd, error) {
	c := s.Replicas.Serving(q.Group)
	if c == nil {
		return api.LogEnd{}, errNoCopy
	}
	err := c.CatchUp(ctx)
	return endOf(c.State, c.Shard), err
}

func endOf(state *partition.Partition, shard uint64) api.LogEnd {
	p := state.Position()
	return api.LogEnd{Shard: shard, Index: p.Index, Revision: p.Revision, TimeMillis: p.StampMillis, Digest: p.Digest[:]}
}

// Export implements clusterroutes.Logs.
func (s *Service) Export(ctx context.Context, group string, r api.LogRange) (api.Recording, error) {
	known := func() bool {
		_, ok := s.Catalog.Current().Group(group)
		return ok || group == catalog.SystemGroup
	}
	if !known() { // another node may have listed it
		if err := s.Catalog.CatchUp(ctx); err != nil || !known() {
			return nil, cmp.Or(err, error(api.UnknownGroup(group)))
		}
	}
	return s.Exporter.ExportRange(ctx, group, r)
}

// Open implements clusterbackup.Source.
func (s *Service) Open(ctx context.Context, group string, r api.LogRange) (io.ReadCloser, error) {
	o := &opened{service: s, state: r.To == 0, silence: logSilence}
	if o.state {
		o.silence = timing.DefaultWait + time.Minute // the relay has its own limit
	}
	begin, cancel := context.WithTimeout(ctx, min(o.silence, timing.DefaultWait))
	defer cancel()
	rec, err := s.Export(begin, group, r)
	if p, ok := errors.AsType[*api.Problem](err); ok && p.Code == "compacted" {
		return nil, clusterbackup.ErrCompacted
	} else if err != nil {
		return nil, err
	}
	ctx, o.stop = context.WithCancel(ctx)
	o.content, o.done = clusterbackup.Produce(func(w io.Writer) error {
		defer rec.Close()
		return rec.Write(ctx, w)
	})
	return o, nil
}

// opened is a recording that is being produced.
type opened struct {
	service *Service
	state   bool
	silence time.Duration // limits one read
	content io.Reader
	stop    context.CancelFunc
	done    func() error
}

func (o *opened) Close() error {
	o.stop()
	return o.done()
}

// Read fails if a state would fill the disk of the node's groups, on which it is staged for a bucket.
func (o *opened) Read(b []byte) (int, error) {
	if o.state && o.service.place.Shared() && o.service.Self.Meter.Sample().DiskLow {
		return 0, errors.New("this node's disk has no room to stage the backup: free some space")
	}
	defer time.AfterFunc(o.silence, o.stop).Stop()
	return o.content.Read(b)
}
