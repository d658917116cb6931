package main

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"

	"lockstep/router/client"
)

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
		} `json:"schedules"`
		Derived struct {
			Language   int           `json:"language"`
			Dropped    []client.Drop `json:"dropped"`
			Procedures map[string]struct {
				Params    map[string]string `json:"params"`
				Result    string            `json:"result"`
				ReadsOnly bool              `json:"reads_only"`
			} `json:"procedures"`
			Topics map[string]struct {
				Value string `json:"value"`
			} `json:"topics"`
		} `json:"derived"`
	}
	if err := decodeAnswer(s.Document, &doc); err != nil {
		return err
	}
	if s.ETag != "" {
		fmt.Fprintf(w, "version %s, language %d\n\n", strings.Trim(s.ETag, `"`), doc.Derived.Language)
	}
	tables := newTable(w, "TABLE", "KEY", "COLUMNS")
	for _, name := range slices.Sorted(maps.Keys(doc.Tables)) {
		t := doc.Tables[name]
		var columns []string
		for _, c := range slices.Sorted(maps.Keys(t.Columns)) {
			text := c + " " + t.Columns[c].Type
			if t.Columns[c].Optional {
				text += "?"
			}
			if c == t.Expires {
				text += " (expires)"
			}
			columns = append(columns, text)
		}
		tables.add(name, strings.Join(t.Key, ", "), strings.Join(columns, ", "))
	}
	if err := tables.write(w); err != nil {
		return err
	}
	fmt.Fprintln(w)
	if len(doc.Derived.Topics) > 0 {
		topics := newTable(w, "TOPIC", "VALUE")
		for _, name := range slices.Sorted(maps.Keys(doc.Derived.Topics)) {
			topics.add(name, doc.Derived.Topics[name].Value)
		}
		if err := topics.write(w); err != nil {
			return err
		}
		fmt.Fprintln(w)
	}
	if len(doc.Schedules) > 0 {
		schedules := newTable(w, "SCHEDULE", "WHEN", "CALLS")
		for _, name := range slices.Sorted(maps.Keys(doc.Schedules)) {
			s := doc.Schedules[name]
			when := "every " + s.Every
			if s.Cron != "" {
				when = s.Cron + " in " + cmp.Or(s.TimeZone, "UTC")
			}
			schedules.add(name, when, s.Call)
		}
		if err := schedules.write(w); err != nil {
			return err
		}
		fmt.Fprintln(w)
	}
	procedures := newTable(w, "PROCEDURE", "PARAMS", "RESULT", "WRITES")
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
		procedures.add(name, strings.Join(params, ", "), p.Result, writes)
	}
	if err := procedures.write(w); err != nil {
		return err
	}
	return dropsTable(w, doc.Derived.Dropped)
}
