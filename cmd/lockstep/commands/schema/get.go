package schema

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

func schemaGet(a *cli.App) *cobra.Command {
	var (
		conn  cli.Connection
		form  cli.Format
		types bool
	)
	c := &cobra.Command{
		Use:     "get GROUP",
		Aliases: []string{"show"},
		Short:   "Show a group's schema",
		Long: `Show a group's tables, and its procedures with their param and result types. -o yaml or
json prints the document, ready to edit and apply. --types adds the types in the field
"derived", which is ignored when the document is applied. JSON has sorted keys; the other
forms keep the order of the schema's files.

The default output and "derived" also list the drops that "schema restore" can undo.`,
		Example: "  lockstep schema get bank -o yaml > schema.yaml",
		Args:    cobra.ExactArgs(1),
		RunE: a.Runs(func(cmd *cobra.Command, args []string) error {
			ctx, cl, release, err := conn.Open(cmd)
			if err != nil {
				return err
			}
			defer release()
			read := cl.Schema
			if form != cli.FormatJSON { // programs may compare the canonical text
				read = func(ctx context.Context, group string) (*client.Schema, error) {
					return cl.SchemaAsWritten(ctx, group, types || form == cli.FormatTable)
				}
			} else if types {
				read = cl.TypedSchema
			}
			stop := a.Waiting("asking for the schema")
			s, err := read(ctx, args[0])
			stop()
			if err != nil {
				return err
			}
			return a.Show(form, s.Document, func(w io.Writer) error { return schemaTable(w, s) })
		}),
	}
	conn.AddFlags(c)
	form.AddFlag(c)
	c.Flags().BoolVar(&types, "types", false, "with -o yaml or json: add the types of procedures")
	return c
}

// schemaTable lists tables, topics, schedules and procedures. The document must include derived types.
func schemaTable(w io.Writer, s *client.Schema) error {
	var doc struct {
		Tables map[string]struct {
			Columns map[string]struct {
				Type     string `json:"type"`
				Optional bool   `json:"optional"`
			} `json:"columns"`
			Key     []string `json:"key"`
			Expires string   `json:"expires"`
		} `json:"tables"`
		Schedules map[string]struct {
			Cron     string `json:"cron"`
			TimeZone string `json:"time_zone"`
			Every    string `json:"every"`
			Call     string `json:"call"`
			Over     string `json:"over"`
		} `json:"schedules"`
		Derived struct {
			Language   int           `json:"language"`
			Dropped    []client.Drop `json:"dropped"`
			Procedures map[string]struct {
				Params    map[string]string `json:"params"`
				Result    string            `json:"result"`
				ReadsOnly bool              `json:"reads_only"`
				Private   bool              `json:"private"`
			} `json:"procedures"`
			Topics map[string]struct {
				Value string `json:"value"`
			} `json:"topics"`
		} `json:"derived"`
	}
	if err := cli.DecodeAnswer(s.Document, &doc); err != nil {
		return err
	}
	if s.ETag != "" {
		fmt.Fprintf(w, "version %s, language %d\n\n", strings.Trim(s.ETag, `"`), doc.Derived.Language)
	}
	tables := cli.NewTable(w, "TABLE", "KEY", "COLUMNS")
	var written struct{ Tables map[string]json.RawMessage }
	if err := cli.DecodeAnswer(s.Document, &written); err != nil {
		return err
	}
	for _, name := range slices.Sorted(maps.Keys(doc.Tables)) {
		t := doc.Tables[name]
		var columns []string
		for _, c := range cli.Keys(written.Tables[name], "columns") {
			text := c + " " + t.Columns[c].Type
			if t.Columns[c].Optional {
				text += "?"
			}
			if c == t.Expires {
				text += " (expires)"
			}
			columns = append(columns, text)
		}
		tables.Add(name, strings.Join(t.Key, ", "), strings.Join(columns, ", "))
	}
	if err := tables.Write(w); err != nil {
		return err
	}
	fmt.Fprintln(w)
	if len(doc.Derived.Topics) > 0 {
		topics := cli.NewTable(w, "TOPIC", "VALUE")
		for _, name := range slices.Sorted(maps.Keys(doc.Derived.Topics)) {
			topics.Add(name, doc.Derived.Topics[name].Value)
		}
		if err := topics.Write(w); err != nil {
			return err
		}
		fmt.Fprintln(w)
	}
	if len(doc.Schedules) > 0 {
		schedules := cli.NewTable(w, "SCHEDULE", "WHEN", "CALLS")
		for _, name := range slices.Sorted(maps.Keys(doc.Schedules)) {
			s := doc.Schedules[name]
			when := "every " + s.Every
			if s.Cron != "" {
				when = s.Cron + " in " + cmp.Or(s.TimeZone, "UTC")
			}
			if s.Over != "" {
				s.Call += " over " + s.Over
			}
			schedules.Add(name, when, s.Call)
		}
		if err := schedules.Write(w); err != nil {
			return err
		}
		fmt.Fprintln(w)
	}
	procedures := cli.NewTable(w, "PROCEDURE", "PARAMS", "RESULT", "WRITES")
	for _, name := range slices.Sorted(maps.Keys(doc.Derived.Procedures)) {
		p := doc.Derived.Procedures[name]
		var params []string
		for _, param := range slices.Sorted(maps.Keys(p.Params)) {
			params = append(params, param+" "+p.Params[param])
		}
		writes := "yes"
		if p.ReadsOnly {
			writes = "no"
		}
		if p.Private {
			name += " (private)"
		}
		procedures.Add(name, strings.Join(params, ", "), p.Result, writes)
	}
	if err := procedures.Write(w); err != nil {
		return err
	}
	return dropsTable(w, doc.Derived.Dropped)
}

// dropsTable lists what can be restored, if there is anything.
func dropsTable(w io.Writer, drops []client.Drop) error {
	if len(drops) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := cli.NewTable(w, "DROPPED", "REVISION", "TIME", "KEPT AT LEAST UNTIL")
	for _, d := range drops {
		t.Add(d.Name, strconv.FormatUint(d.Revision, 10), d.Time.Format(time.RFC3339), d.KeptUntil.Format(time.RFC3339))
	}
	return t.Write(w)
}
