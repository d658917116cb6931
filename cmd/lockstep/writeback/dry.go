package writeback

import (
	"context"
	"fmt"
	"net/http"

	"lockstep/router/client"
)

type dryRunner interface {
	DryRun(ctx context.Context, group string, doc []byte, o client.DryRunOptions) (*client.DryRun, error)
}

// try returns the error that a transaction would get.
func (j *job) try(ctx context.Context, doc []byte) error {
	c, ok := j.client.(dryRunner)
	if !ok || j.onlyCompares {
		return nil
	}
	d, err := c.DryRun(ctx, j.Target, doc, client.DryRunOptions{})
	if j.onlyCompares = client.HasCode(err, "forbidden") || client.HasCode(err, "not_found") || client.HasCode(err, "not_implemented"); j.onlyCompares {
		j.Warn("this dry run only compares rows, and checks none: " + err.Error())
		return nil
	}
	if err == nil && d.Held != "" && !j.held {
		j.held = true
		j.Warn("the real run would have to wait: " + d.Held)
	}
	if err != nil || d.Status != "would_abort" {
		return err
	}
	return &client.Problem{Type: "/problems/aborted", Status: http.StatusConflict, Code: d.Code, Detail: d.Message, Revision: d.Revision}
}

// rememberUnwritten keeps the key of a row that a dry run would have written.
func (j *tableJob) rememberUnwritten(w write) {
	if len(j.unwritten) == maxRemembered {
		return
	}
	if j.unwritten[orphan{of: j, write: w}.key()] = true; len(j.unwritten) == maxRemembered {
		j.Warn(fmt.Sprintf("a dry run remembers %d keys, so it may wrongly refuse references to later rows", maxRemembered))
	}
}

// tryOrphans accepts rows that need each other if the real run would have written their other parents.
func (j *job) tryOrphans(ctx context.Context, rows []orphan) error {
	own := missing(rows)
	for _, o := range rows {
		_, t := o.rules()
		for _, r := range t.References {
			parent, identity := j.targets[r.Table], o.identity(r.Table, r.Columns)
			key := link{parent, o.of.table.inSource(r.Columns)}.key(o.write.Values)
			if _, among := own[identity]; among || key == nil || j.unwritten[identity] {
				continue
			}
			if found, err := (&tableJob{job: j, table: parent}).find(ctx, j.Target, []row{key}, "", client.QueryOptions{}); err != nil || len(found[0]) == 0 {
				j.orphans = append(j.orphans, rows...)
				return err
			}
		}
	}
	for _, o := range rows {
		o.of.recordWritten(o.write)
	}
	return nil
}
