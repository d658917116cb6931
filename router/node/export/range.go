package export

import (
	"context"
	"fmt"
	"io"

	"lockstep/engine"
	"lockstep/engine/recording"
	"lockstep/router/api"
	"lockstep/router/node/replica"
	"lockstep/router/node/service"
)

// ExportRange opens a part of a cluster's backup, from the local replica or else from another node.
// The group may be the catalog.
func (ex *Exporter) ExportRange(ctx context.Context, group string, r api.LogRange) (api.Recording, error) {
	if c := ex.Replicas.Serving(group); c != nil && c.Shard == r.Shard {
		return ex.exportRange(ctx, c, r)
	}
	return ex.relayed(ctx, service.Export, exportQuestion{Group: group, Range: &r})
}

func (ex *Exporter) exportRange(ctx context.Context, c *replica.Replica, r api.LogRange) (api.Recording, error) {
	if c.Shard != r.Shard {
		return nil, &api.Problem{Code: "starting", Group: c.Group, Detail: "this node has another log of the group, which was recovered or created again"}
	}
	if r.To == 0 {
		e, err := ex.ExportLocal(ctx, c, api.ExportOptions{From: "now"})
		if err != nil {
			return nil, err
		}
		e.onlyState = true
		return e, nil
	}
	if err := c.WaitIndex(ctx, r.To); err != nil {
		return nil, exportProblem(c.Group, err)
	}
	first, err := c.Log.FirstEntry()
	if err != nil {
		return nil, exportProblem(c.Group, err)
	}
	if first-1 > r.After {
		return nil, &api.Problem{Code: "compacted", Group: c.Group, Detail: fmt.Sprintf("the log of this copy begins with entry %d: take the group's state instead", first)}
	}
	return entries{c, r}, nil
}

// entries is a recording without a state or digests. It is cheap, and so needs no slot.
type entries struct {
	replica *replica.Replica
	api.LogRange
}

func (entries) Close() {}

func (e entries) Write(ctx context.Context, w io.Writer) error {
	out, err := recording.NewWriter(w, recording.Begin{Group: e.replica.Group, GoesOn: true, From: recording.Position{Index: e.After}})
	if err == nil {
		err = RecordLog(ctx, e.replica, out, e.After, engine.Position{Index: e.To})
	}
	if err != nil {
		return err
	}
	return out.Close(0)
}
