package schema

import (
	"cmp"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/cmd/lockstep/cli"
	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/client"
	"lockstep/router/columntype"
	"lockstep/router/outline"
)

// shownValues keeps a one_of within a line. It may have 1,000 values.
const shownValues = 8

// overview has the parts of a schema that schema get shows as tables.
type overview struct {
	columns, params cli.Order

	Tables    map[string]outline.Table `json:"tables"` // as written; outline.Read would merge the two kinds of references
	Schedules map[string]struct {
		Cron     string `json:"cron"`
		TimeZone string `json:"time_zone"`
		Every    string `json:"every"`
		Call     string `json:"call"`
		Over     string `json:"over"`
	} `json:"schedules"`
	TimeZones []string `json:"time_zones"`
	Functions map[string]struct {
		Params []map[string]json.RawMessage `json:"params"` // each has one name with its type
	} `json:"functions"`
	Derived struct {
		Language    int                    `json:"language"`
		Dropped     []client.Drop          `json:"dropped"`
		Conversions []api.SchemaConversion `json:"conversions"`
		Runs        []engine.Run           `json:"runs"`
		Procedures  map[string]struct {
			Params    map[string]string `json:"params"`
			Result    string            `json:"result"`
			ReadsOnly bool              `json:"reads_only"`
			Private   bool              `json:"private"`
			Parts     *bool             `json:"parts"`
		} `json:"procedures"`
		Topics map[string]struct {
			Value string `json:"value"`
		} `json:"topics"`
	} `json:"derived"`
}

// schemaTable prints an overview. The document must include derived types.
func schemaTable(w io.Writer, s *client.Schema) error {
	var doc overview
	if err := cli.DecodeAnswer(s.Document, &doc); err != nil {
		return err
	}
	doc.columns, doc.params = cli.ColumnsIn(s.Document), cli.ParamsIn(s.Document)
	if s.ETag != "" {
		fmt.Fprintf(w, "version %s, language %d\n\n", strings.Trim(s.ETag, `"`), doc.Derived.Language)
	}
	for i, list := range []func(io.Writer) *cli.Table{
		doc.tables, doc.references, doc.topics, doc.schedules, doc.zones, doc.functions, doc.conversions, doc.runs,
	} {
		if t := list(w); i == 0 || t.Len() > 1 {
			if err := t.Write(w); err != nil {
				return err
			}
			fmt.Fprintln(w)
		}
	}
	if err := doc.procedures(w).Write(w); err != nil {
		return err
	}
	return dropsTable(w, doc.Derived.Dropped)
}

func sortedNames[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }

func (o *overview) tables(w io.Writer) *cli.Table {
	list := cli.NewTable(w, "TABLE", "KEY", "COLUMNS")
	for _, name := range sortedNames(o.Tables) {
		t := o.Tables[name]
		var columns []string
		for _, c := range o.columns[name] {
			columns = append(columns, c+" "+columnText(t.Columns[c], c == t.Expires))
		}
		list.Add(name, strings.Join(t.Key, ", "), strings.Join(columns, ", "))
	}
	return list
}

// columnText returns a column's type and rules.
func columnText(c outline.Column, expires bool) string {
	text := c.Type
	if c.Optional {
		text += "?"
	}
	if columntype.Of(c.Type).Scaled {
		text += " (scale " + strconv.Itoa(c.Scale) + ")"
	}
	if c.Sequence {
		text += " (sequence)"
	}
	if c.Computed != "" {
		text += " (computed)"
	}
	if expires {
		text += " (expires)"
	}
	if len(c.OneOf) == 0 {
		return text
	}
	var values []string
	for _, v := range c.OneOf[:min(len(c.OneOf), shownValues)] {
		values = append(values, string(v))
	}
	text += " (one of " + strings.Join(values, ", ")
	if more := len(c.OneOf) - len(values); more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return text + ")"
}

func (o *overview) references(w io.Writer) *cli.Table {
	list := cli.NewTable(w, "REFERENCE", "COLUMNS", "TARGET", "ON DELETE")
	for _, table := range sortedNames(o.Tables) {
		t := o.Tables[table]
		for _, name := range o.columns[table] {
			if c := t.Columns[name]; c.References != "" {
				list.Add(table+"."+name, name, c.References, cmp.Or(c.OnDelete, "restrict"))
			}
		}
		for _, name := range sortedNames(t.References) {
			r := t.References[name]
			list.Add(table+"."+name, strings.Join(r.Columns, ", "), r.Table, cmp.Or(r.OnDelete, "restrict"))
		}
	}
	return list
}

func (o *overview) topics(w io.Writer) *cli.Table {
	list := cli.NewTable(w, "TOPIC", "VALUE")
	for _, name := range sortedNames(o.Derived.Topics) {
		list.Add(name, o.Derived.Topics[name].Value)
	}
	return list
}

func (o *overview) schedules(w io.Writer) *cli.Table {
	list := cli.NewTable(w, "SCHEDULE", "WHEN", "CALLS")
	for _, name := range sortedNames(o.Schedules) {
		s := o.Schedules[name]
		when := "every " + s.Every
		if s.Cron != "" {
			when = s.Cron + " in " + cmp.Or(s.TimeZone, "UTC")
		}
		if s.Over != "" {
			s.Call += " over " + s.Over
		}
		list.Add(name, when, s.Call)
	}
	return list
}

func (o *overview) zones(w io.Writer) *cli.Table {
	list := cli.NewTable(w, "TIME ZONE")
	for _, name := range o.TimeZones {
		list.Add(name)
	}
	return list
}

// functions lists params in the order of the arguments, with types that look like those of procedures.
func (o *overview) functions(w io.Writer) *cli.Table {
	list, plain := cli.NewTable(w, "FUNCTION", "PARAMS"), strings.NewReplacer(`"`, "", " ", "", ":", ": ", ",", ", ")
	for _, name := range sortedNames(o.Functions) {
		var params []string
		for _, one := range o.Functions[name].Params {
			for param, written := range one {
				text := plain.Replace(string(written))
				if bare, optional := strings.CutSuffix(param, "?"); optional {
					param, text = bare, text+"?"
				}
				params = append(params, param+" "+text)
			}
		}
		list.Add(name, cmp.Or(strings.Join(params, ", "), "-"))
	}
	return list
}

func (o *overview) procedures(w io.Writer) *cli.Table {
	list := cli.NewTable(w, "PROCEDURE", "PARAMS", "RESULT", "WRITES")
	for _, name := range sortedNames(o.Derived.Procedures) {
		p := o.Derived.Procedures[name]
		var params []string
		for _, param := range o.params.Names(name, sortedNames(p.Params)) {
			params = append(params, param+" "+p.Params[param])
		}
		writes := "yes"
		if p.ReadsOnly {
			writes = "no"
		}
		if p.Private {
			name += " (private)"
		}
		if p.Parts != nil && !*p.Parts {
			name += " (no parts)"
		}
		list.Add(name, strings.Join(params, ", "), p.Result, writes)
	}
	return list
}

func (o *overview) conversions(w io.Writer) *cli.Table {
	list := cli.NewTable(w, "CONVERTED", "REVISION", "TIME", "WAS", "TYPE", "FROM")
	for _, c := range o.Derived.Conversions {
		revision, at := "-", "-"
		if c.Revision != 0 {
			revision, at = strconv.FormatUint(c.Revision, 10), c.Time.Format(time.RFC3339)
		}
		if c.Again > 0 {
			c.From += fmt.Sprintf(" (again: %d)", c.Again)
		}
		list.Add(c.Table+"."+c.Column, revision, at, cmp.Or(c.Was, "-"), c.Type, cmp.Or(cli.Plain(c.From), "-"))
	}
	return list
}

func (o *overview) runs(w io.Writer) *cli.Table {
	list := cli.NewTable(w, "RUN OF", "OVER", "NUMBER", "IS", "TIME")
	for _, r := range o.Derived.Runs {
		state := "unfinished"
		if r.Done {
			state = "finished"
		}
		if r.Dropped {
			r.Procedure += " (dropped)"
		}
		list.Add(r.Procedure, r.Table, strconv.FormatInt(r.Run, 10), state, r.Time)
	}
	return list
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
