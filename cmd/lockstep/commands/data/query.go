package data

import (
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/client"
)

func queryCommand(a *cli.App) *cobra.Command {
	var (
		file  string
		watch bool
		o     client.QueryOptions
		fresh = &o.ReadOptions
	)
	c := command.Remote(a, &cobra.Command{
		Use:   "query GROUP [DOCUMENT | PROCEDURE [NAME=TEXT | NAME:=JSON]…]",
		Short: "Read at one consistent revision",
		Long: `Run read-only steps on a group's state at one revision and show what they return.
The document is a transaction's without an id; a procedure that only reads may be
called by name. Tables show text in quotes if it could be mistaken for another value:
null is no value, "null" and "" are text.

--consistency says how fresh the answer is: linearizable (the default) reflects
everything acknowledged before; session has at least --min-revision; bounded is no
older than --max-lag; local is whatever the nearest copy has, at once.

--limit returns one page of the query's scan. For the next page, repeat the query and
pass the answer's "next" to --after. --explain shows how the query ran:
what each step read, by which key or index, and what it cost.

` + watchHelp,
		Example: `  lockstep query bank '{"body": "get accounts[params.id] as a\nreturn a.balance", "params": {"id": "alice"}}'
  lockstep query bank balance id=alice
  lockstep query bank balance id=alice --watch
  lockstep query bank --file report.json --consistency local -o json
  lockstep query bank --file report.json --explain`,
		Args: cobra.MinimumNArgs(1),
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, args []string) error {
		doc, err := transactionOf(a, args[1:], file)
		if err != nil {
			return err
		}
		if watch {
			return watchQuery(a, cmd, conn, form, args[0], doc)
		}
		return runQuery(a, cmd, conn, form, args[0], doc, o)
	})
	c.Flags().StringVarP(&file, "file", "f", "", "read the document from `FILE`; - is standard input")
	c.Flags().StringVar(&fresh.Consistency, "consistency", "", "linearizable, session, bounded or local")
	c.Flags().Var((*cli.RevisionFlag)(&fresh.AtRevision), "at-revision", "read the state at this `REVISION`")
	c.Flags().Uint64Var(&fresh.MinRevision, "min-revision", 0, "with session: the `REVISION` to wait for")
	c.Flags().DurationVar(&fresh.MaxLag, "max-lag", 0, "with bounded: how old the answer may be")
	c.Flags().IntVar(&o.Limit, "limit", 0, "return at most this many `ROWS` of the query's scan")
	c.Flags().StringVar(&o.After, "after", "", "continue after the page that returned this `NEXT`")
	c.Flags().BoolVar(&o.Explain, "explain", false, "show how the query ran")
	c.Flags().BoolVar(&watch, "watch", false, watchUsage)
	return c
}

func runQuery(a *cli.App, cmd *cobra.Command, conn *cli.Connection, form cli.Format, group string, doc []byte, o client.QueryOptions) error {
	if o.MaxLag < 0 || o.MaxLag%time.Millisecond != 0 {
		return cli.Usagef("--max-lag: must be whole milliseconds, for example 500ms")
	}
	if o.Limit < 0 || o.After != "" && o.Limit == 0 {
		return cli.Usagef("--limit: must be above 0, and is needed with --after")
	}
	ctx, cl, release, err := conn.Open(cmd)
	if err != nil {
		return err
	}
	defer release()
	stop := a.Waiting("waiting for the answer")
	r, err := cl.QueryWith(ctx, group, doc, o)
	stop()
	if err != nil {
		return showAbort(a, form, err)
	}
	return a.Show(form, r.Raw, func(w io.Writer) error {
		if a.ArrangesData() {
			r.Result = orderRows(ctx, cl, group, o.ReadOptions, r.Result)
		}
		return queryTable(w, r)
	})
}

// queryTable prints a query's result, the cursor of the next page, and the explanation.
func queryTable(w io.Writer, r *client.Result) error {
	if err := cli.JSONTable(w, r.Result); err != nil {
		return err
	}
	if len(r.Truncated) > 0 {
		if _, err := fmt.Fprintf(w, "\nthere are more rows: the limit ended %s\n", cli.Plain(strings.Join(r.Truncated, ", "))); err != nil {
			return err
		}
	}
	if r.Next != "" {
		if _, err := fmt.Fprintf(w, "\nthere is more: --after %s\n", cli.Plain(r.Next)); err != nil {
			return err
		}
	}
	if r.Explain == nil {
		return nil
	}
	if _, err := fmt.Fprintln(w); err != nil {
		return err
	}
	return explainTable(w, r.Explain)
}

// explainTable prints a line for each step of a query, then totals and hints.
func explainTable(w io.Writer, e *client.Explanation) error {
	t := cli.NewTable(w, "STEP", "DOES", "FINDS ROWS BY", "RUNS", "READ", "GAVE", "COST")
	var hints []string
	for _, s := range e.Steps {
		gave := ""
		if s.Returned != nil {
			gave = fmt.Sprint(*s.Returned)
		}
		t.Add(s.Step, strings.TrimSpace(s.Kind+" "+s.Table), foundBy(&s), s.Runs, s.RowsRead, gave, s.Cost)
		if s.Hint != "" {
			hints = append(hints, "hint  "+cli.Plain(s.Step+": "+s.Hint))
		}
	}
	if err := t.Write(w); err != nil {
		return err
	}
	_, err := fmt.Fprintf(w, "\n%d of %d rows, cost %d of %d, %d steps, %.3f ms\n", e.RowsRead, e.RowsLimit, e.Cost, e.CostLimit, e.Executed, e.Millis)
	for _, h := range hints {
		if err == nil {
			_, err = fmt.Fprintln(w, h)
		}
	}
	return err
}

// foundBy describes a step's access path.
func foundBy(s *client.ExplainedStep) string {
	columns := "(" + strings.Join(s.By, ", ") + ")"
	var by string
	switch {
	case s.Access == "":
		return ""
	case s.Access == "full" && s.Index != "":
		by = "all of index " + s.Index
	case s.Access == "full":
		by = "all rows"
	case s.Index != "":
		by = "index " + s.Index + " " + columns
	default:
		by = s.Access + " " + columns
	}
	if s.Where != "" {
		by += ", where " + s.Where
	}
	return by
}
