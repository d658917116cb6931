package transfer

import (
	"errors"
	"fmt"
	"io"
	"strings"
	"sync"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/importer"
	"lockstep/cmd/lockstep/tabular"
	"lockstep/engine/prose"
	"lockstep/router/client"
)

// importReport is the output for one table.
type importReport struct {
	*importer.Report
	Rate    int64            `json:"rows_per_second"`
	Rejects string           `json:"rejects_file,omitempty"`
	Columns []importer.Match `json:"columns,omitempty"`
	Notes   []string         `json:"notes,omitempty"`
}

// showReports prints one document for each table. A dry run fails if the import would.
func (r *importRun) showReports() (failure error) {
	for i, report := range r.reports {
		if i > 0 && r.form == cli.FormatYAML {
			fmt.Fprintln(r.Out, "---")
		}
		if err := r.ShowValue(r.form, report, report.write); err != nil {
			return err
		}
		if r.dryRun && len(report.Rejections) > 0 && report.Rejects == "" {
			failure = errors.New("the import would stop at the first rejected row: fix the rows, or add --rejects FILE")
		}
	}
	if r.dryRun && len(r.reports) > 0 {
		r.say("Nothing was written.")
	}
	return failure
}

func (r importReport) write(w io.Writer) error {
	if r.DryRun {
		if err := r.writePreview(w); err != nil {
			return err
		}
	}
	for _, rejection := range r.Rejections {
		fmt.Fprintln(w, cli.Plain(rejection.Error()))
	}
	if shown := int64(len(r.Rejections)); shown > 0 && r.Rejected > shown {
		fmt.Fprintf(w, "and %d more\n", r.Rejected-shown)
	}
	title := r.Table
	if r.DryRun {
		title += " (dry run)"
	}
	if !r.Done {
		title += " so far"
	}
	_, err := fmt.Fprintf(w, "%s: %d inserted, %d updated, %d skipped, %d rejected\n", title, r.Inserted, r.Updated, r.Skipped, r.Rejected)
	if r.Rejected > 0 && r.Rejects != "" && !r.DryRun {
		_, err = fmt.Fprintf(w, "The rejected rows are in %s, and the reasons in %[1]s%s.\n", r.Rejects, importer.ReasonsSuffix)
	}
	return err
}

func (r importReport) writePreview(w io.Writer) error {
	if len(r.Columns) > 0 {
		t := cli.NewTable(w, "INPUT", "COLUMN", "TYPE")
		for _, m := range r.Columns {
			if m.Column != "" {
				t.Add(m.Name, m.Column, m.Type)
			} else if m.Name != "" {
				t.Add(m.Name, "-", "ignored")
			}
		}
		if err := t.Write(w); err != nil {
			return err
		}
	}
	if len(r.Rows) > 0 {
		fmt.Fprintln(w, "First rows:")
	}
	for _, row := range r.Rows {
		fmt.Fprintln(w, " ", cli.Plain(string(row)))
	}
	return nil
}

func resumeAdvice(err error) string {
	if r, ok := errors.AsType[*importer.Rejection](err); ok {
		flags := "--rejects FILE"
		if r.Keyless {
			return "The rows before it are imported. The row has no key of its own, so --upsert and --skip-existing would lose rows. " +
				"Give each row a key in the input, and continue with:"
		} else if r.Code == "reference_violation" {
			return "The rows before it are imported. Rows that refer to each other must be in one table and one batch, and need cluster format 8; " +
				"for other cycles, import the table with --upsert --ignore COLUMN, and at the end again with only --upsert. " +
				"Otherwise import the row that it refers to, or add " + flags + ", and continue with:"
		} else if prose.RefusesComputed(r.Reason) {
			flags = "--ignore " + r.Column + " or " + flags
		} else if r.Code == "already_exists" {
			flags = "--upsert (it replaces the other row), --skip-existing or " + flags
		}
		return "The rows before it are imported. Fix the row or add " + flags + ", and continue with:"
	}
	if _, ok := errors.AsType[*tabular.AmbiguousError](err); ok {
		return "The rows before it are imported. To continue, add one of these flags to:"
	}
	return "Continue with:"
}

// commandWords returns the command line without --resume. It hides the token.
func commandWords(cmd *cobra.Command) []string {
	words := append(strings.Fields(cmd.CommandPath()), cmd.Flags().Args()...)
	cmd.Flags().Visit(func(f *pflag.Flag) {
		switch list, repeated := f.Value.(pflag.SliceValue); {
		case f.Name == "resume":
		case f.Name == "token":
			words = append(words, "--token", "TOKEN")
		case repeated:
			for _, v := range list.GetSlice() {
				words = append(words, "--"+f.Name, v)
			}
		case f.Value.Type() == "bool":
			words = append(words, strings.TrimSuffix("--"+f.Name+"="+f.Value.String(), "=true"))
		default:
			words = append(words, "--"+f.Name, f.Value.String())
		}
	})
	return words
}

func (r *importRun) showImports(cmd *cobra.Command, args []string) error {
	if len(args) != 2 || r.resume+r.rejects != "" || r.upsert || r.skip || r.dryRun || r.create || r.printSchema || len(r.mapped)+len(r.ignored) > 0 {
		return cli.Usagef("--list imports nothing: give only a group and a table")
	}
	ctx, cl, release, err := r.conn.Open(cmd)
	if err != nil {
		return err
	}
	defer release()
	list, err := cl.Imports(ctx, args[0], args[1])
	if err != nil {
		return err
	}
	return r.ShowValue(r.form, map[string][]client.ImportProgress{"imports": list}, func(w io.Writer) error {
		t := cli.NewTable(w, "ID", "STATUS", "INSERTED", "UPDATED", "SKIPPED", "REJECTED", "LAST BATCH")
		for _, p := range list {
			status := "unfinished"
			if p.Done {
				status = "finished"
			}
			t.Add(p.ID, status, p.Inserted, p.Updated, p.Skipped, importer.Rejected(p), p.Time.Format(time.RFC3339))
		}
		return t.Write(w)
	})
}

// importMeter measures an import. Rows of earlier runs don't count towards the rate.
type importMeter struct {
	table string

	mu         sync.Mutex
	began      time.Time
	start, now importer.Progress
}

func newImportMeter(table string) *importMeter { return &importMeter{table: table, began: time.Now()} }

func (m *importMeter) set(p importer.Progress) {
	m.mu.Lock()
	defer m.mu.Unlock()
	if m.now = p; p.Comparing {
		m.start, m.began = p, time.Now()
	}
}

func (m *importMeter) rate() int64 {
	m.mu.Lock()
	defer m.mu.Unlock()
	return (m.now.Records - m.start.Records) * 1000 / max(time.Since(m.began).Milliseconds(), 1)
}

func (m *importMeter) text() string {
	rate := m.rate()
	m.mu.Lock()
	defer m.mu.Unlock()
	text := m.table + ": " + cli.Counted(m.now.Records, "row")
	if m.now.Comparing {
		return text + " compared with the earlier run"
	}
	text += fmt.Sprintf(", %d rows/s", rate)
	if m.now.WaitsFor != "" {
		return text + ", waiting for the copy on " + m.now.WaitsFor
	}
	if gained := m.now.Share - m.start.Share; gained > 0 {
		left := time.Duration(float64(time.Since(m.began)) * (1 - m.now.Share) / gained)
		text += fmt.Sprintf(", %d%%, %s left", int(100*m.now.Share), left.Round(time.Second))
	}
	return text
}

// say prints a line on standard error. On a terminal it replaces the progress line.
func (r *importRun) say(text string) {
	r.mu.Lock()
	defer r.mu.Unlock()
	if text = cli.Plain(text); cli.IsTerminal(r.Err) {
		text = "\r\x1b[K" + text
	}
	fmt.Fprintln(cli.Unescaped(r.Err), text)
}

// note prints a remark and keeps it for the report.
func (r *importRun) note(text string) {
	r.say("note: " + text)
	r.mu.Lock()
	defer r.mu.Unlock()
	r.notes = append(r.notes, text)
}
