package transfer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/importer"
	"lockstep/router/client"
	"lockstep/router/outline"
)

// fill applies the schema and copies tables, parents first. No order satisfies a reference that closes
// a cycle, so that is added after the rows.
func (s *growingSchema) fill(ctx context.Context, tables []string, copyTable func(i int) error) error {
	doc, err := outline.Read(s.document)
	if err != nil {
		return err
	}
	order, cyclic := doc.Order(tables)
	changed := s.added != nil
	s.run.postponed, s.run.inputTables = map[string][]string{}, tables
	for _, table := range order {
		switch name := doc.Name(table); {
		case s.run.dryRun && len(cyclic[table]) > 0:
			// The schema stays as it is, so the run must pass over these rejections itself.
			trial := *s
			if postponed, err := trial.postpone(ctx, name, cyclic[table]); err != nil {
				return err
			} else if postponed {
				s.run.postponed[table] = cyclic[table]
			}
		case !s.run.dryRun && len(cyclic[table]) > 0:
			postponed, err := s.postpone(ctx, name, cyclic[table])
			if err != nil {
				return err
			}
			changed = changed || postponed
		}
	}
	if changed {
		if err := s.put(ctx, s.document, s.run.dryRun); err != nil {
			return err
		}
	}
	for _, table := range order {
		if err := copyTable(slices.Index(tables, table)); err != nil {
			return err
		}
	}
	if s.run.dryRun {
		return s.run.unwritten.Dangling()
	}
	for i, table := range order {
		order[i] = doc.Name(table)
	}
	return s.addPostponed(ctx, order)
}

// postpone never takes references from a table that has rows, or if the group refuses that.
func (s *growingSchema) postpone(ctx context.Context, table string, references []string) (bool, error) {
	r, what := s.run, fmt.Sprintf("the references of %s that form a cycle (%s)", table, strings.Join(references, ", "))
	var parts importer.Parts
	if err := cli.DecodeAnswer(s.document, &parts); err != nil || parts.IsPostponed(table) {
		return false, err
	}
	if err := parts.Postpone(table, references); err != nil {
		return false, err
	}
	document, err := json.Marshal(parts)
	if err != nil {
		return false, err
	}
	if s.known[table] {
		if may, err := s.mayLoosen(ctx, table, document); err != nil {
			return false, err
		} else if !may {
			r.note(what + " stay in force, so a row that refers to a new row of a later table may be rejected")
			return false, nil
		}
	}
	r.note(what + " are added after the rows; until then, the procedure " + importer.MarkOf(table) + " holds them")
	s.document = document
	return true, nil
}

func (s *growingSchema) mayLoosen(ctx context.Context, table string, document []byte) (bool, error) {
	if accepted, err := s.accepts(ctx, document); !accepted {
		return false, err
	}
	page, err := s.run.cl.Rows(ctx, s.run.group, table, client.PageOptions{Limit: 1})
	return err == nil && len(page.Rows) == 0, err
}

// accepts reports whether this caller could apply a document.
func (s *growingSchema) accepts(ctx context.Context, document []byte) (bool, error) {
	if s.partial {
		return false, nil
	}
	err := s.put(ctx, document, true)
	if p, ok := errors.AsType[*client.Problem](err); ok && !p.Retryable && p.Code != "changed" {
		return false, nil
	}
	return err == nil, err
}

// addPostponed adds the references that this run or an earlier one has postponed. If the group
// refuses them together, it gets them one by one, so that a wrong row keeps only its own reference off.
func (s *growingSchema) addPostponed(ctx context.Context, tables []string) error {
	var parts importer.Parts
	if err := cli.DecodeAnswer(s.document, &parts); err != nil {
		return err
	}
	own := slices.DeleteFunc(parts.Postponed(), func(p importer.Postponed) bool { return !slices.Contains(tables, p.Table) })
	if len(own) == 0 {
		return nil
	}
	defer s.run.Waiting("checking the references")()
	if err := s.run.restore(ctx, own...); err == nil {
		return nil
	} else if p, ok := errors.AsType[*client.Problem](err); ctx.Err() != nil || cli.ExitCode(err) == cli.ExitUnavailable || ok && p.Retryable {
		return fmt.Errorf("the rows are imported, but not the references that form a cycle: %w", err)
	}
	var failures error
	for _, p := range own {
		if err := s.run.restore(ctx, p); err != nil {
			failures = errors.Join(failures, fmt.Errorf("the rows are imported, but not the reference %s.%s: %w", p.Table, p.Name, err))
		}
	}
	return failures
}

// restore adds references in one change of the schema.
func (r *importRun) restore(ctx context.Context, references ...importer.Postponed) error {
	now, err := r.readSchema(ctx)
	if err != nil {
		return err
	}
	var parts importer.Parts
	if err := cli.DecodeAnswer(now.document, &parts); err != nil {
		return err
	}
	if err := parts.Restore(references...); err != nil {
		return err
	}
	document, err := json.Marshal(parts)
	if err != nil {
		return err
	}
	return now.put(ctx, document, false)
}

// warnOfPostponed names the references that were not in force in the last schema that the run saw.
func (r *importRun) warnOfPostponed() {
	var parts importer.Parts
	if json.Unmarshal(r.lastSchema, &parts) == nil {
		r.warn(parts.Warnings()...)
	}
}
