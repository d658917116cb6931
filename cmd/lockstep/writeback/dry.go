package writeback

import (
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/http"
	"slices"
	"strings"

	"lockstep/engine/program"
	"lockstep/router/client"
)

type dryRunner interface {
	DryRun(ctx context.Context, group string, doc []byte, o client.DryRunOptions) (*client.DryRun, error)
	Import(ctx context.Context, group string, b *client.ImportBatch) (*client.ImportResult, error)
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

// tryEach decides writes whose refusal may come from what the dry run hasn't written, and reports whether
// it could. The dry run of an import names all rejected rows at once; halving takes two requests for each.
func (j *tableJob) tryEach(ctx context.Context, writes []write, refusal error) bool {
	if !client.HasCode(refusal, program.CodeReferenceViolation) && !client.HasCode(refusal, program.CodeUniqueViolation) {
		return false
	}
	var rows []row
	for _, w := range writes {
		rows = append(rows, w.Values)
	}
	text, _ := json.Marshal(rows) // they came from JSON
	result, err := j.client.(dryRunner).Import(ctx, j.Target, &client.ImportBatch{Table: j.table.name, Existing: "update", DryRun: true, Rows: text})
	if err != nil || result.More {
		return false
	}
	rejected := map[int]client.RejectedRow{}
	for _, r := range result.Rejected {
		rejected[r.Row] = r
	}
	for i, w := range writes {
		r, o := rejected[i], orphan{of: j, write: w}
		table, t := o.rules()
		taken, known := j.unwritten[j.uniqueValue(r.Columns, w.Values)]
		switch {
		case r.Code == "", len(r.References) > 0 && !slices.ContainsFunc(r.References, func(name string) bool {
			return !j.unwritten[o.identity(t.References[name].Table, t.References[name].Columns)]
		}):
			j.recordWritten(w)
		case r.Code == program.CodeUniqueViolation && known && !taken: // only its references are unchecked
			o.reason = program.CodeReferenceViolation + ": this row of " + table + " refers to a missing one"
			_ = j.tryOrphans(ctx, []orphan{o}) // after an error it is an orphan, so retryOrphans asks again
		default:
			j.refuse(w, &client.Problem{Code: r.Code, Detail: r.Message})
		}
	}
	return true
}

// uniqueValue identifies a row's values in the target's columns. It is empty if one is null or unknown.
func (j *tableJob) uniqueValue(columns []string, r row) string {
	if slices.ContainsFunc(j.table.inSource(columns), func(name string) bool { return r[name] == nil || string(r[name]) == "null" }) {
		return ""
	}
	return orphan{of: j, write: write{Values: r}}.identity(fmt.Sprint(j.table.name, columns), columns)
}

// rememberUnwritten keeps the key and the unique values of a row that a dry run would have written, or says
// why an earlier one refuses it.
func (j *tableJob) rememberUnwritten(w write) (reason string) {
	changes, target := map[string]bool{}, named(j.targets, j.table.name)
	for _, name := range slices.Sorted(maps.Keys(target.Indexes)) {
		if x := target.Indexes[name]; target.Unique[name] {
			now := j.uniqueValue(x.Columns, w.Values)
			if j.unwritten[now] {
				return program.CodeUniqueViolation + ": another row of " + j.table.name + " has the same values in the unique index " + name
			}
			changes[j.uniqueValue(x.Columns, w.old)], changes[now] = false, true
		} else if target.Partial[name].Unique && !j.warnedOfPartial {
			j.warnedOfPartial = true
			j.Warn("a dry run may miss written rows that have the same values in a partial index, such as " + j.table.name + "." + name)
		}
	}
	if delete(changes, ""); j.table.isTarget {
		changes[orphan{of: j, write: w}.key()] = true
	}
	if len(j.unwritten) < maxRemembered {
		if maps.Copy(j.unwritten, changes); len(j.unwritten) >= maxRemembered {
			j.Warn(fmt.Sprintf("a dry run remembers %d keys and unique values, so it may misjudge later rows", maxRemembered))
		}
	}
	return ""
}

// tryOrphans accepts rows that need each other if the real run would have written their other parents.
func (j *job) tryOrphans(ctx context.Context, rows []orphan) error {
	own := missing(rows)
	for _, o := range rows {
		_, t := o.rules()
		for _, name := range slices.Sorted(maps.Keys(t.References)) { // the order in which the target checks them
			r := t.References[name]
			parent, identity := j.targets[r.Table], o.identity(r.Table, r.Columns)
			key := link{parent, o.of.table.inSource(r.Columns)}.key(o.write.Values)
			if _, among := own[identity]; among || key == nil || j.unwritten[identity] {
				continue
			}
			found, err := (&tableJob{job: j, table: parent}).find(ctx, j.Target, []row{key}, "", client.QueryOptions{})
			if err != nil {
				j.orphans = append(j.orphans, rows...)
				return err
			}
			if len(found[0]) == 0 {
				j.keepOrphans(rows, o.lacksParent(name))
				return nil
			}
		}
	}
	for _, o := range rows {
		o.of.recordWritten(o.write)
	}
	return nil
}

// keepOrphans gives rows the reason that the real run would give. The target's own may name a parent that
// is missing only because a dry run writes nothing.
func (j *job) keepOrphans(rows []orphan, detail string) {
	if len(rows) > 1 {
		detail = inCycle(len(rows), detail)
	}
	for _, o := range rows {
		o.reason = program.CodeReferenceViolation + ": " + detail
		j.orphans = append(j.orphans, o)
	}
}

// lacksParent says that one of the row's references leads nowhere.
func (o orphan) lacksParent(reference string) string {
	name, t := o.rules()
	r := t.References[reference]
	var values []string
	for i, column := range o.of.table.inSource(r.Columns) {
		values = append(values, fmt.Sprintf("%s = %.100s", r.Columns[i], o.write.Values[column]))
	}
	return fmt.Sprintf("%s.%s refers to a row that is not in %s; the row has %s", name, reference, r.Table, strings.Join(values, ", "))
}
