package engine_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/cockroachdb/datadriven"

	"lockstep/engine/access"
	"lockstep/engine/entry"
)

// access orders an access table: "on" or "off", a line for each caller (name: roles, and
// expiry in seconds from the beginning), and after --- the documents of roles. A caller's
// token is t-NAME.
func (s *scene) access(d *datadriven.TestData) string {
	parts := strings.Split(d.Input, "\n---\n")
	lines := strings.Split(parts[0], "\n")
	table := access.Table{On: lines[0] == "on"}
	for _, line := range lines[1:] {
		name, rest, _ := strings.Cut(line, ": ")
		c := access.Caller{ID: "t-" + name, Name: name}
		for _, word := range strings.Fields(rest) {
			if until, ok := strings.CutPrefix(word, "until="); ok {
				seconds, err := strconv.ParseInt(until, 10, 64)
				if err != nil {
					s.t.Fatal(err)
				}
				c.ExpiresMillis = 1_700_000_000_000 + 1000*seconds
				continue
			}
			c.Roles = append(c.Roles, word)
		}
		table.Callers = append(table.Callers, c)
	}
	slices.SortFunc(table.Callers, func(a, b access.Caller) int { return strings.Compare(a.ID, b.ID) })
	for _, doc := range parts[1:] {
		r, problems := access.Parse([]byte(doc))
		if problems == nil {
			problems = r.Check(s.machine.Compiled(), s.env)
		}
		if problems != nil {
			var out strings.Builder
			for _, p := range problems {
				fmt.Fprintln(&out, p.Pointer+": "+p.Shown("    "))
			}
			return out.String()
		}
		text, err := json.Marshal(r)
		if err != nil {
			s.t.Fatal(err)
		}
		table.Roles = append(table.Roles, string(text))
	}
	e := entry.Access{Origin: s.origin(), TimeMillis: s.millis, Table: table.Append(nil)}
	d.ScanArgs(s.t, "version", &e.Version)
	done := s.commit(entry.Encode(&e))
	return fmt.Sprintf("followed: %t, version %d", done[0].Replies[0].Outcome.Committed, s.machine.Position().Access)
}

// calledBy sets the caller of an item: by=NAME.
func calledBy(d *datadriven.TestData, it *entry.Item) {
	for _, a := range d.CmdArgs {
		if a.Key == "by" {
			it.ID.Caller, it.Token = a.Vals[0], "t-"+a.Vals[0]
		}
	}
}

func (s *scene) language(d *datadriven.TestData) string {
	l := entry.Language{Origin: s.origin(), TimeMillis: s.millis}
	d.ScanArgs(s.t, "version", &l.Version)
	return s.apply(entry.Encode(&l))
}
