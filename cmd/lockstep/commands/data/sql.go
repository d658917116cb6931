package data

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
	"lockstep/router/columntype"
	"lockstep/router/csvfield"
	"lockstep/router/outline"
)

// sqlRunner runs statements on one group and prints their results.
type sqlRunner struct {
	*cli.App
	client  *client.Client
	group   string   // with a pattern, the first; it has the tables that the shell lists
	pattern string   // empty for a single group
	matched []string // the groups of a pattern
	form    string
	guard   csvfield.Guard
	params  client.Statement // without SQL
	options client.SQLOptions
	timeout time.Duration // of each statement; 0: the client's default, or none for a stream
	footer  bool          // print the number of rows below a table
	tables  map[string]outline.Table
	writes  sqlWrites
	line    int // of a script, where the present statement ends
}

func sqlCommand(a *cli.App) *cobra.Command {
	var (
		conn          cli.Connection
		file, history string
		watch         bool
		s             = &sqlRunner{App: a}
		large         = &sqlBatches{sqlRunner: s, conn: &conn}
	)
	c := &cobra.Command{
		Use:   "sql GROUP [STATEMENT] [NAME=TEXT | NAME:=JSON]…",
		Short: "Read and write with SQL, or start an SQL shell",
		Long: `Run a SELECT statement in SQLite's dialect at one revision of a group.
NAME=TEXT and NAME:=JSON set the parameter :NAME. Use the names 1, 2, … for ? and $1.

Without a statement, start a shell with history and completion; .help lists its
commands. With --file or piped input, run the statements, which are separated by
semicolons, until one fails. Each statement reads its own revision.

--write allows INSERT, UPDATE and DELETE. Each is a transaction of its own, unless it
stands between BEGIN and COMMIT. Those statements take effect together at COMMIT, and
ROLLBACK discards them. The shell shows their results at once. --id, --dry-run and the
exit codes work as for lockstep tx. In a file, the transactions after the first get the
ids ID.2, ID.3, …

--write --batches runs one UPDATE or DELETE of any size in small transactions, and
changes each row exactly once. It shows the count and a sample, and asks first. The run
isn't atomic. Repeat the command to continue it after an interruption. After a
finished run it changes nothing, and exits with 1 if rows match. So a job that repeats
needs --again. --abandon gives up a run that can't finish.

-o csv streams a result of any length, and has no deadline unless you give --timeout.
If the stream fails, the exit code is not 0 and the last line is not valid CSV.
--consistency works as for lockstep query.

A GROUP with * is a pattern. Each of its groups runs the SELECT alone, at its own revision,
and the column _group says which one returned a row.

` + watchHelp,
		Example: `  lockstep sql bank "select owner, sum(balance) from accounts group by owner"
  lockstep sql bank "select * from accounts where balance > :least" least:=100
  lockstep sql bank "select * from accounts" -o csv > accounts.csv
  lockstep sql bank "select sum(balance) from accounts" --watch
  lockstep sql 'shop-*' "select count(*) from orders"
  lockstep sql bank --write "update accounts set owner = :to where id = 'a1'" to=Ann
  lockstep sql bank --write --file correction.sql --dry-run
  lockstep sql bank --write --batches "delete from accounts where balance = 0"
  lockstep sql bank`,
		Args: cobra.MinimumNArgs(1),
		RunE: a.Runs(func(cmd *cobra.Command, args []string) (err error) {
			if !slices.Contains([]string{"table", "json", "csv"}, s.form) {
				return cli.Usagef("--output: must be table, json or csv")
			}
			s.guard.Notify = func(text string) { s.warn([]string{text}) }
			if s.guard.Raw && s.form != "csv" {
				return cli.Usagef("--raw is for -o csv")
			}
			if strings.ContainsAny(args[0], " \t\n") {
				return cli.Usagef("name the group before the statement: lockstep sql GROUP STATEMENT")
			}
			if lag := s.options.MaxLag; lag < 0 || lag%time.Millisecond != 0 {
				return cli.Usagef("--max-lag: must be whole milliseconds, for example 500ms")
			}
			interactive := len(args) == 1 && file == "" && !large.wanted && cli.IsInteractive(a.In)
			if err := cmp.Or(checkPatternFlags(cmd, args[0]), s.checkWriteFlags(cmd, interactive), large.checkFlags(cmd, args)); err != nil {
				return err
			}
			if cmd.Flags().Changed("timeout") {
				s.timeout = conn.Timeout
			}
			s.group, s.options.SchemaOrder = args[0], s.form == "table" && a.ArrangesData()
			if watch {
				return s.watch(cmd, &conn, args[1:])
			}
			if s.client, err = conn.Client(); err != nil {
				return err
			}
			defer s.client.Close()
			if err := s.resolvePattern(cmd, &conn); err != nil {
				return err
			}
			switch {
			case large.next.Abandon != "":
				return large.abandon(cmd.Context())
			case large.wanted:
				return large.command(cmd.Context(), args[1], args[2:])
			case interactive:
				return s.shell(cmd.Context(), history)
			}
			return s.batch(cmd.Context(), args[1:], file)
		}),
	}
	conn.AddFlags(c)
	c.Flags().StringVarP(&s.form, "output", "o", "table", "output format: `table|json|csv`")
	cli.AddWideFlag(c)
	c.Flags().BoolVar(&s.guard.Raw, "raw", false, "with -o csv: don't put ' before text that a spreadsheet would run as a formula")
	c.Flags().StringVarP(&file, "file", "f", "", "read statements from `FILE`; - is standard input")
	c.Flags().StringVar(&history, "history", "~/.lockstep_sql_history", "the shell's history `FILE`; empty saves none")
	c.Flags().StringVar(&s.options.Consistency, "consistency", "", "linearizable, session, bounded or local")
	c.Flags().Var((*cli.RevisionFlag)(&s.options.AtRevision), "at-revision", "read the state at this `REVISION`")
	c.Flags().Uint64Var(&s.options.MinRevision, "min-revision", 0, "with session: the `REVISION` to wait for")
	c.Flags().DurationVar(&s.options.MaxLag, "max-lag", 0, "with bounded: how old the answer may be")
	c.Flags().BoolVar(&s.options.Explain, "explain", false, "show the plan instead of running the statement")
	c.Flags().BoolVar(&conn.TypedExpressions, "typed-expressions", false, "keep the types of expressions also in a group with an older language")
	c.Flags().BoolVar(&s.writes.allowed, "write", false, "allow INSERT, UPDATE, DELETE and BEGIN … COMMIT")
	c.Flags().BoolVar(&s.writes.dryRun, "dry-run", false, "with --write: write nothing, and show the rows that would change")
	c.Flags().StringVar(&s.writes.id, "id", "", "with --write: the transaction's id, 1 to 255 printable characters (default: a new one)")
	c.Flags().BoolVar(&watch, "watch", false, watchUsage)
	large.addFlags(c)
	return c
}

// batch runs the statement in args, or else those in a file or on standard input.
func (s *sqlRunner) batch(ctx context.Context, args []string, file string) (err error) {
	text := "-"
	if file == "" {
		file = "-"
		if len(args) > 0 {
			text, args = args[0], args[1:]
		}
	}
	if s.params, err = sqlParams(args); err != nil {
		return err
	}
	if text != "-" && s.writes.allowed {
		return s.argument(ctx, text)
	}
	if text != "-" {
		return s.run(ctx, text)
	}
	in, err := s.OpenScript(file)
	if err != nil {
		return err
	}
	defer in.Close()
	return s.writes.withCommitted(s.script(ctx, in))
}

// sqlParams reads parameters. They are positional if their names are 1, 2 and so on.
func sqlParams(args []string) (s client.Statement, err error) {
	named, err := cli.ParseParams(args)
	for i := range len(named) {
		v, ok := named[strconv.Itoa(i+1)]
		if !ok {
			return client.Statement{Named: named}, nil
		}
		s.Params = append(s.Params, v)
	}
	return s, err
}

// run executes a statement or a dot command.
func (s *sqlRunner) run(ctx context.Context, text string) error {
	if s.timeout > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, s.timeout)
		defer cancel()
	}
	if isDotCommand(text) {
		return s.dotCommand(ctx, text)
	}
	if taken, err := s.write(ctx, text); taken {
		return err
	}
	statement := s.params
	statement.SQL = text
	if s.matched != nil {
		return s.runInEach(ctx, statement)
	}
	stop := s.Waiting("waiting for the answer")
	if s.form == "csv" {
		rows, err := s.client.StreamSQL(ctx, s.group, statement, s.options)
		stop()
		if err != nil {
			return err
		}
		defer rows.Close()
		s.warn(rows.Warnings)
		return sqlCSV(s.Out, rows, &s.guard)
	}
	began := time.Now()
	r, err := s.client.SQL(ctx, s.group, statement, s.options)
	took := time.Since(began)
	stop()
	if err != nil {
		return showAbort(s.App, cli.Format(s.form), err)
	}
	s.warn(r.Warnings)
	return s.Show(cli.Format(s.form), r.Raw, func(w io.Writer) error {
		err := sqlResultTable(w, r)
		if err == nil && s.footer {
			_, err = fmt.Fprintf(w, "(%s at revision %d, %d ms)\n", cli.Counted(len(r.Rows), "row"), r.Revision, took.Milliseconds())
		}
		return err
	})
}

func (s *sqlRunner) warn(warnings []string) {
	for _, text := range warnings {
		fmt.Fprintln(s.Err, "warning:", cli.Plain(text))
	}
}

func sqlResultTable(w io.Writer, r *client.SQLResult) error {
	var names []string
	for _, c := range r.Columns {
		names = append(names, strings.ToUpper(cli.Plain(strings.Join(strings.Fields(c.Name), " "))))
	}
	t := cli.NewDataTable(names...)
	for _, row := range r.Rows {
		cells := make([]any, len(row))
		for i, v := range row {
			if is := columntype.Of(r.Columns[i].Type); is.Number && is.Quoted {
				v = []byte(strings.Trim(string(v), `"`))
			}
			cells[i] = cli.Cell(v)
		}
		t.Add(cells...)
	}
	return t.Write(w)
}

// sqlCSV writes the same CSV as the server. It converts a stream of JSON rows, because only that
// has the code of a late error. encoding/csv can't write null and empty text differently.
func sqlCSV(to io.Writer, rows *client.SQLRows, guard *csvfield.Guard) error {
	w := bufio.NewWriterSize(to, 64<<10)
	err := writeWhole(w, csvHead(rows.Columns, guard))
	for err == nil && rows.Next() {
		err = writeWhole(w, csvRow(rows.Columns, rows.Values(), guard))
	}
	if rows.Err() == nil {
		return w.Flush() // it repeats the error of a failed write
	}
	return breakOffCSV(w, rows.Err())
}

// breakOffCSV ends a result that is incomplete.
func breakOffCSV(w *bufio.Writer, cause error) error {
	// The unclosed quote stops a reader in a pipeline, which doesn't see the exit code.
	_ = writeWhole(w, "\"error: the result is incomplete\r\n")
	err := errors.Join(cause, w.Flush())
	if _, reported := errors.AsType[*client.Problem](err); !reported {
		return cli.Exit(cli.ExitUnavailable, err)
	}
	return err
}

func csvHead(columns []client.Column, guard *csvfield.Guard) string {
	fields := make([]string, len(columns))
	for i, c := range columns {
		fields[i] = string(guard.Finish([]byte(c.Name), 0, true))
	}
	return strings.Join(fields, ",") + "\r\n"
}

func csvRow(columns []client.Column, values []json.RawMessage, guard *csvfield.Guard) string {
	fields := make([]string, len(values))
	for i, v := range values {
		fields[i] = csvValue(v, columns[i].Type, guard)
	}
	return strings.Join(fields, ",") + "\r\n"
}

// writeWhole never splits a line, because an escaper looks at each write separately.
func writeWhole(w *bufio.Writer, line string) error {
	if len(line) > w.Available() {
		_ = w.Flush() // Write repeats its error
	}
	_, err := w.Write([]byte(line))
	return err
}

func csvValue(v json.RawMessage, columnType string, guard *csvfield.Guard) string {
	text := string(v)
	if text == "null" {
		return ""
	}
	if v[0] == '"' && columnType != "json" {
		_ = json.Unmarshal(v, &text) // the client has checked it
	}
	isText := columntype.Of(columnType).Text || columnType == "any" && !negativeNumber.MatchString(text)
	return string(guard.Finish([]byte(text), 0, isText))
}

// negativeNumber also matches the large integers and durations that JSON has as strings.
var negativeNumber = regexp.MustCompile(`^-[0-9.]+(e[-+][0-9]+|s)?$`)
