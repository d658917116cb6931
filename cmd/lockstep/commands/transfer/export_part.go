package transfer

import (
	"context"
	"fmt"
	"strings"
	"sync/atomic"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/exporter"
	"lockstep/cmd/lockstep/internal/selection"
	"lockstep/router/client"
)

// exportPart selects a part of a group, such as one tenant's data.
type exportPart struct {
	tables                      []string
	where, callsText, filesText string

	calls  *selection.Calls // nil: none
	prefix selection.Prefix // empty: no files

	client *client.Client
	group  string

	callCount, fileCount atomic.Int64
	revision             uint64 // of the rows; 0 without any
	newer                int    // calls and files that were stored after it
	leftOut              []string
}

func (p *exportPart) addFlags(c *cobra.Command) {
	c.Flags().StringSliceVar(&p.tables, "tables", nil, "like --all, but only these `TABLES`")
	c.Flags().StringVar(&p.where, "where", "", "only rows for which this `EXPRESSION` over row is true")
	c.Flags().StringVar(&p.callsText, "calls", "", "also the delayed calls for which this `EXPRESSION` is true")
	c.Flags().StringVar(&p.filesText, "files", "", "also the files in the folder `PREFIX` and below it")
}

func (p *exportPart) hasMoreThanRows() bool { return p.calls != nil || p.prefix != "" }

func (p *exportPart) isGiven() bool { return len(p.tables) > 0 || p.where != "" || p.hasMoreThanRows() }

func (e *tableExport) hasRows() bool { return e.all || e.table != "" || len(e.part.tables) > 0 }

// choosePart checks the flags that say what to export. An empty one is refused, because a shell
// variable that isn't set would otherwise export every tenant.
func (e *tableExport) choosePart(cmd *cobra.Command) (err error) {
	p, given := &e.part, cmd.Flags().Changed
	if given("calls") {
		if p.calls, err = selection.ParseCalls(p.callsText); err != nil {
			return cli.Usagef("--calls: %w", err)
		}
	}
	if given("files") {
		if p.prefix, err = selection.ParsePrefix(p.filesText); err != nil {
			return cli.Usagef("--files: %w", err)
		}
	}
	needsRows := p.where != "" || !p.hasMoreThanRows()
	switch {
	case given("tables") && len(p.tables) == 0, given("where") && strings.TrimSpace(p.where) == "":
		return cli.Usagef("--tables and --where can't be empty; leave them out to choose everything")
	case len(p.tables) > 0 && (e.all || e.table != ""):
		return cli.Usagef("give only one of a table, --tables and --all")
	case e.all && e.table != "", needsRows && !e.hasRows():
		return cli.Usagef("give either a table or --all, or choose some with --tables")
	case e.revision != 0 && p.hasMoreThanRows():
		return cli.Usagef("calls and files have no history, so --at-revision can't read them: export a fork of that revision instead")
	}
	return nil
}

// narrow leaves out the tables and rows that aren't selected.
func (p *exportPart) narrow(ctx context.Context, source *exporter.Export) error {
	p.revision = source.Revision
	if len(p.tables) > 0 {
		if err := source.Choose(p.tables); err != nil {
			return err
		}
	}
	if p.where == "" {
		return nil
	}
	return source.Where(ctx, p.where)
}

// runWithoutRows writes a folder with only calls or files.
func (e *tableExport) runWithoutRows(ctx context.Context) error {
	folder, err := e.createFolder()
	if err != nil {
		return err
	}
	defer folder.Discard()
	stop := e.app.Progress(func() string { return "exported 0 rows" + e.part.counts() })
	err = e.part.write(ctx, folder)
	stop()
	if err != nil {
		return err
	}
	if err := folder.Commit(); err != nil {
		return err
	}
	return e.reportPart(nil)
}

// counts continues a text about rows. It is safe for concurrent use.
func (p *exportPart) counts() (text string) {
	if p.calls != nil {
		text += ", " + cli.Counted(p.callCount.Load(), "delayed call")
	}
	if p.prefix != "" {
		text += ", " + cli.Counted(p.fileCount.Load(), "file")
	}
	return text
}

// reportPart says what the export has and lacks. source is nil if it has no rows.
func (e *tableExport) reportPart(source *exporter.Export) error {
	p := &e.part
	if p.newer > 0 {
		fmt.Fprintf(e.app.Err, "lockstep: warning: the rows are from revision %d, but %d of the calls and files were stored later; "+
			"stop the tenant first, or export a fork\n", p.revision, p.newer)
	}
	for _, text := range e.leftOut(source) {
		fmt.Fprintln(e.app.Err, "left out:", cli.Plain(text))
	}
	if cli.IsOutput(e.out) {
		return nil
	}
	rows := "0 rows"
	if source != nil {
		var tables []string
		for _, t := range source.Tables {
			tables = append(tables, fmt.Sprintf("%s %d", t.Name, t.Written))
		}
		rows = fmt.Sprintf("%s at revision %d (%s)", cli.Counted(source.Rows(), "row"), source.Revision, strings.Join(tables, ", "))
	}
	_, err := fmt.Fprintf(e.app.Out, "exported %s%s to %s\n", rows, p.counts(), e.out)
	return err
}

func (e *tableExport) leftOut(source *exporter.Export) (texts []string) {
	switch {
	case source == nil:
		texts = append(texts, "all rows; --tables or --all adds them")
	case e.table != "":
		texts = append(texts, "all other tables")
	case len(source.Unchosen) > 0:
		texts = append(texts, "all rows of "+strings.Join(source.Unchosen, ", "))
	}
	if source != nil && source.Passed() > 0 {
		texts = append(texts, cli.Counted(source.Passed(), "row")+" for which --where is false")
	}
	if e.part.calls == nil {
		texts = append(texts, "all delayed calls; --calls selects some")
	}
	if e.part.prefix == "" {
		texts = append(texts, "all files; --files selects some")
	}
	texts = append(texts, e.part.leftOut...)
	return append(texts, "messages, consumers, pauses, dropped tables, history, and rows that your role hides")
}
