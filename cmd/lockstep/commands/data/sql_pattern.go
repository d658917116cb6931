package data

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"slices"
	"strconv"

	"github.com/spf13/cobra"
	"golang.org/x/sync/errgroup"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/series"
	"lockstep/router/client"
)

// groupsAtOnce keeps several nodes busy, and leaves each one room for other statements.
const groupsAtOnce = 4

// groupColumn comes first in the result of a pattern. Like _revision, it can't be the name of a table's column.
var groupColumn = client.Column{Name: "_group", Type: "string"}

// patternResult has the rows of all groups, in the order of their names.
type patternResult struct {
	Revisions map[string]uint64   `json:"revisions"` // by group
	Columns   []client.Column     `json:"columns"`
	Rows      [][]json.RawMessage `json:"rows"`
	Warnings  []string            `json:"warnings,omitempty"`
}

// checkPatternFlags refuses what makes sense only in one group.
func checkPatternFlags(cmd *cobra.Command, group string) error {
	for _, flag := range []string{"write", "batches", "abandon", "watch", "at-revision", "min-revision"} {
		if series.IsPattern(group) && cmd.Flags().Changed(flag) {
			return cli.Usagef("--%s needs one group, because each group of a pattern has its own transactions and revisions", flag)
		}
	}
	return nil
}

func (s *sqlRunner) resolvePattern(cmd *cobra.Command, conn *cli.Connection) error {
	if !series.IsPattern(s.group) {
		return nil
	}
	ctx, cancel := conn.Context(cmd)
	defer cancel()
	match, err := series.Matching(ctx, s.client, s.group)
	if err != nil {
		return err
	}
	if match.Note != "" {
		fmt.Fprintln(s.Err, "note:", cli.Plain(match.Note))
	}
	s.pattern, s.matched = s.group, match.Names()
	s.group = s.matched[0]
	fmt.Fprintf(s.Err, "note: this is no snapshot of all %s; each one reads its own revision, and sums, sorts and limits only its own rows\n",
		cli.Counted(len(s.matched), "group"))
	return nil
}

// runInEach shows the rows of all groups, or fails. A part could pass for the whole.
func (s *sqlRunner) runInEach(ctx context.Context, statement client.Statement) error {
	if s.form == "csv" {
		return s.streamEach(ctx, statement)
	}
	stop := s.Waiting("waiting for " + cli.Counted(len(s.matched), "group"))
	results, err := s.askEach(ctx, statement)
	stop()
	if err != nil {
		return err // a node's document may not name the group
	}
	all := patternResult{Revisions: map[string]uint64{}, Rows: [][]json.RawMessage{}}
	var columns joinedColumns
	for i, r := range results {
		group := s.matched[i]
		if err := columns.add(group, r.Columns, r.Rows); err != nil {
			return err
		}
		all.Revisions[group] = r.Revision
		all.Warnings = append(all.Warnings, without(r.Warnings, all.Warnings)...)
		for _, row := range r.Rows {
			all.Rows = append(all.Rows, withGroup(group, row))
		}
	}
	all.Columns = withGroupColumn(columns.joined())
	s.warn(all.Warnings)
	return s.ShowValue(cli.Format(s.form), all, func(w io.Writer) error {
		err := sqlResultTable(w, &client.SQLResult{Columns: all.Columns, Rows: all.Rows})
		if err == nil && s.footer {
			_, err = fmt.Fprintf(w, "(%s from %s)\n", cli.Counted(len(all.Rows), "row"), cli.Counted(len(s.matched), "group"))
		}
		return err
	})
}

// askEach returns the error of the first group that fails, so that a mistake in the statement always reads the same.
func (s *sqlRunner) askEach(ctx context.Context, statement client.Statement) ([]*client.SQLResult, error) {
	results := make([]*client.SQLResult, len(s.matched))
	ask := func(ctx context.Context, i int) (err error) {
		results[i], err = s.client.SQL(ctx, s.matched[i], statement, s.options)
		if err != nil {
			return fmt.Errorf("%s: %w", s.matched[i], err)
		}
		return nil
	}
	if err := ask(ctx, 0); err != nil {
		return nil, err
	}
	others, ctx := errgroup.WithContext(ctx)
	others.SetLimit(groupsAtOnce)
	for i := 1; i < len(s.matched); i++ {
		others.Go(func() error { return ask(ctx, i) })
	}
	return results, others.Wait()
}

// joinedCSV is one CSV with the rows of several groups.
type joinedCSV struct {
	*sqlRunner
	w        *bufio.Writer
	hasBegun bool
	columns  joinedColumns
	warned   []string
}

func (s *sqlRunner) streamEach(ctx context.Context, statement client.Statement) error {
	out := joinedCSV{sqlRunner: s, w: bufio.NewWriterSize(s.Out, 64<<10)}
	for _, group := range s.matched {
		if err := out.add(ctx, group, statement); err != nil {
			err = fmt.Errorf("%s: %w", group, err)
			if out.hasBegun {
				return breakOffCSV(out.w, err)
			}
			return err
		}
		if err := out.w.Flush(); err != nil { // it repeats the error of a failed write
			return err
		}
	}
	return nil
}

// add writes one group's rows, and returns what went wrong in that group.
func (out *joinedCSV) add(ctx context.Context, group string, statement client.Statement) error {
	stop := out.Waiting("waiting for " + group)
	rows, err := out.client.StreamSQL(ctx, group, statement, out.options)
	stop()
	if err != nil {
		return err
	}
	defer rows.Close()
	warnings := without(rows.Warnings, out.warned)
	out.warn(warnings)
	out.warned = append(out.warned, warnings...)
	shown := withGroupColumn(rows.Columns)
	if !out.hasBegun {
		out.hasBegun = true
		_ = writeWhole(out.w, csvHead(shown, &out.guard))
	}
	if err := out.columns.add(group, rows.Columns, nil); err != nil {
		return err
	}
	for rows.Next() {
		if writeWhole(out.w, csvRow(shown, withGroup(group, rows.Values()), &out.guard)) != nil {
			break
		}
	}
	return rows.Err()
}

func without(texts, known []string) []string {
	return slices.DeleteFunc(slices.Clone(texts), func(text string) bool { return slices.Contains(known, text) })
}

func withGroupColumn(columns []client.Column) []client.Column {
	return append([]client.Column{groupColumn}, columns...)
}

func withGroup(group string, row []json.RawMessage) []json.RawMessage {
	return append([]json.RawMessage{[]byte(strconv.Quote(group))}, row...) // a group's name is ASCII
}
