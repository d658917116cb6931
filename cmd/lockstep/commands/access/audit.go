package access

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/api"
	"lockstep/router/client"
)

func auditCommand(a *cli.App) *cobra.Command {
	var (
		last   int
		export bool
	)
	c := a.RequestCommand(&cobra.Command{
		Use:   "audit",
		Short: "Show the audit log",
		Long: `Show the audit log: changes to schemas, policies, settings, roles, tokens, nodes and
copies, and handovers and recoveries. While authentication is on, each action is
recorded before it runs. The last 10,000 are kept. Denied requests are only counted
(metric lockstep_http_refusals), so that they can't fill the log.`,
		Example: `  lockstep audit --last 20
  lockstep audit --export > audit.ndjson`,
		Args: cobra.NoArgs,
	}, cli.Request{
		What: cli.FixedText("reading the audit log"),
		Do: func(ctx context.Context, cl *client.Client, _ []string) (json.RawMessage, error) {
			if !export {
				return cl.Audit(ctx, last)
			}
			lines, err := cl.AuditLines(ctx)
			if err != nil {
				return nil, err
			}
			_, err = a.Out.Write(lines)
			return nil, err
		},
		Table:   auditTable,
		Written: &export,
	})
	c.PreRunE = func(cmd *cobra.Command, _ []string) error {
		if export && cmd.Flag("output").Value.String() == string(cli.FormatYAML) {
			return cli.Usagef("--export writes JSON lines: leave out -o yaml")
		}
		return nil
	}
	c.Flags().IntVar(&last, "last", 50, "number of records to show")
	c.Flags().BoolVar(&export, "export", false, "write all records, one JSON document per line")
	return c
}

func auditTable(w io.Writer, doc json.RawMessage) error {
	var list struct {
		Actions   []api.Action
		Truncated []string
	}
	if err := cli.DecodeAnswer(doc, &list); err != nil {
		return err
	}
	t := cli.NewTable(w, "TIME", "CALLER", "FROM", "AT", "ACTION", "GROUP", "TARGET", "STATUS").
		Prefer("ACTION", "CALLER", "STATUS", "TIME", "TARGET")
	for i := range list.Actions {
		a := &list.Actions[i]
		status := fmt.Sprint(a.Status)
		switch {
		case a.Status == 0:
			status = "not known"
		case a.Detail != "":
			status += " " + a.Detail
		}
		t.Add(a.Time.Format(time.RFC3339), cmp.Or(a.Caller, "(not known)"), a.From, a.Node, a.Action, a.Group, a.Target, status)
	}
	if err := t.Write(w); err != nil || len(list.Truncated) == 0 {
		return err
	}
	_, err := fmt.Fprintln(w, "\nthere are older records: raise --last, or write all with --export")
	return err
}
