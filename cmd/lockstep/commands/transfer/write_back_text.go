package transfer

import (
	"fmt"
	"io"
	"slices"
	"strings"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/writeback"
)

// reportsOf returns those of the tables, and then those of the delayed calls and files.
func reportsOf(s *writeback.Summary) []*writeback.Report {
	all := append(slices.Clone(s.Tables), s.Calls, s.Files)
	return slices.DeleteFunc(all, func(r *writeback.Report) bool { return r == nil })
}

// labelOf keeps calls and files apart from tables with these names.
func labelOf(s *writeback.Summary, r *writeback.Report) string {
	if r == s.Calls || r == s.Files {
		return "(" + r.Table + ")"
	}
	return r.Table
}

func writeSummary(w io.Writer, s *writeback.Summary, o writeback.Options) error {
	if o.DryRun {
		fmt.Fprint(w, "Dry run: nothing was written.\n\n")
	}
	if err := writeCounts(w, s, o.DeleteExtra); err != nil {
		return err
	}
	if err := writeCascades(w, s); err != nil {
		return err
	}
	if err := writeResults(w, s); err != nil || len(s.LeftOut) == 0 {
		return err
	}
	_, err := fmt.Fprintf(w, "\nLeft out:\n  %s\n", strings.Join(s.LeftOut, "\n  "))
	return err
}

func writeCounts(w io.Writer, s *writeback.Summary, deletes bool) error {
	results := []writeback.Result{writeback.Equal, writeback.Inserted, writeback.Overwritten, writeback.Kept, writeback.Refused}
	if deletes {
		results = append(results, writeback.Deleted)
	}
	if s.Calls != nil || s.Files != nil {
		results = append(results, writeback.Skipped)
	}
	headings := []string{"TABLE"}
	for _, result := range results {
		headings = append(headings, strings.ToUpper(string(result)))
	}
	counts := cli.NewTable(w, headings...)
	for _, r := range reportsOf(s) {
		cells := []any{labelOf(s, r)}
		for _, result := range results {
			cells = append(cells, r.Counts[result])
		}
		counts.Add(cells...)
	}
	return counts.Write(w)
}

func writeCascades(w io.Writer, s *writeback.Summary) error {
	cascades := cli.NewTable(w, "EXTRA ROWS OF", "HAVE CHILDREN IN", "BY", "ON DELETE", "DELETED FIRST", "STAYING")
	for _, r := range s.Tables {
		for _, c := range r.Cascades {
			cascades.Add(r.Table, c.Table, c.Reference, c.OnDelete, c.Deleted, c.Staying)
		}
	}
	if cascades.Len() == 1 {
		return nil
	}
	fmt.Fprintln(w)
	return cascades.Write(w)
}

func writeResults(w io.Writer, s *writeback.Summary) error {
	rows := cli.NewTable(w, "TABLE", "KEY", "RESULT")
	unlisted := 0
	for _, r := range reportsOf(s) {
		for result, n := range r.Counts {
			if result != writeback.Equal {
				unlisted += n
			}
		}
		unlisted -= len(r.Rows)
		for _, row := range r.Rows {
			result := string(row.Result)
			if row.Detail != "" {
				result += ": " + row.Detail
			}
			rows.Add(labelOf(s, r), fmt.Sprintf("%s", row.Key), result)
		}
	}
	if rows.Len() == 1 {
		return nil
	}
	fmt.Fprintln(w)
	if err := rows.Write(w); err != nil || unlisted == 0 {
		return err
	}
	_, err := fmt.Fprintf(w, "and %d more; raise --show to list them\n", unlisted)
	return err
}
