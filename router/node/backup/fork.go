package backup

import (
	"context"
	"errors"
	"fmt"
	"io"

	"lockstep/engine/recording"
	"lockstep/router"
	"lockstep/router/node/timing"
)

// Fork makes a group with the state that another one has, or had at a point: from the
// copies' log where it still reaches back to the group's beginning, else from a backup
// that this node keeps.
func (bk *Manager) Fork(ctx context.Context, spec router.RestoreSpec, group string) (router.Restored, error) {
	if _, err := bk.mayRestore(ctx, &spec); err != nil {
		return router.Restored{}, err
	}
	begin, cancel := context.WithTimeout(ctx, timing.DefaultWait)
	defer cancel()
	from := "now"
	if spec.AtRevision != 0 || spec.AtMillis != 0 {
		from = "start"
	}
	rec, err := bk.Exporter.Export(begin, group, router.ExportOptions{From: from})
	var p *router.Problem
	if errors.As(err, &p) && p.Code == "compacted" {
		return bk.forkBackup(ctx, spec, group)
	}
	if err != nil {
		return router.Restored{}, err
	}
	defer rec.Close()
	return bk.restoreFrom(ctx, spec, func(w io.Writer) error { return rec.Write(ctx, w) })
}

// restoreFrom is Restore of what is being written.
func (bk *Manager) restoreFrom(ctx context.Context, spec router.RestoreSpec, write func(io.Writer) error) (router.Restored, error) {
	out, in := io.Pipe()
	written := make(chan struct{})
	go func() {
		defer close(written)
		in.CloseWithError(write(in))
	}()
	done, err := bk.Restore(ctx, spec, out)
	out.Close() // or it would wait to be read
	<-written
	return done, err
}

// forkBackup makes the group of the backups that this node can read and that lead to the
// point.
func (bk *Manager) forkBackup(ctx context.Context, spec router.RestoreSpec, group string) (router.Restored, error) {
	names, sources, unknown, err := bk.pastOf(ctx, group)
	if err != nil {
		return router.Restored{}, err
	}
	chosen, err := recording.Lead(sources, spec.AtRevision, spec.AtMillis)
	if err != nil {
		return router.Restored{}, err
	}
	var lead []io.Reader
	for _, i := range chosen {
		f := bk.backups.File(ctx, names[i])
		defer f.Close()
		lead = append(lead, f)
	}
	if len(lead) == 0 {
		detail := fmt.Sprintf("the log no longer reaches back to the beginning of group %s, and this node has no backup from before that point: "+
			"restore a recording that has it (lockstep restore FILE --at), ask the node that makes the backups, or fork the present state", group)
		if unknown > 0 {
			detail += fmt.Sprintf("; %d backups do not tell of which cluster they are, and were left out", unknown)
		}
		return router.Restored{}, &router.Problem{Code: "compacted", Group: group, Detail: detail}
	}
	return bk.restoreFrom(ctx, spec, func(w io.Writer) error { return recording.Join(w, lead...) })
}

// pastOf finds what this node has of a group's past, and how each of it begins; unknown is how
// many backups may be of it, or of another cluster's group.
func (bk *Manager) pastOf(ctx context.Context, group string) (names []string, sources []recording.Source, unknown int, err error) {
	g, ok := bk.Catalog.Current().Group(group)
	if bk.backups == nil || !ok {
		return nil, nil, 0, nil
	}
	own, err := bk.ownFiles(g)
	if err != nil {
		return nil, nil, 0, err
	}
	list, unknown, err := bk.backupsOf(ctx, own, group)
	for _, b := range list {
		f := bk.backups.File(ctx, b.Name)
		r, err := recording.NewReader(f)
		f.Close()
		if err != nil {
			return nil, nil, 0, &router.Problem{Code: "invalid", Group: group, Detail: fmt.Sprintf("the backup %s: %v", b.Name, err)}
		}
		names, sources = append(names, b.Name), append(sources, recording.Source{Begin: r.Begin(), Cluster: b.Cluster, Shard: b.Shard})
	}
	return names, sources, unknown, err
}
