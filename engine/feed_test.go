package engine_test

import (
	"strings"

	"github.com/cockroachdb/datadriven"

	"lockstep/engine/entry"
	"lockstep/engine/feed"
)

// feed adds row changes to the feed from here on.
func (s *scene) feed() string {
	s.index++
	f := entry.Feed{Origin: s.origin(), TimeMillis: s.millis}
	if err := s.machine.Apply(entry.Raw{Index: s.index, Cmd: entry.Encode(&f)}); err != nil {
		s.t.Fatal(err)
	}
	if _, err := s.machine.Commit(); err != nil {
		s.t.Fatal(err)
	}
	return "the feed tells of rows"
}

// events shows the change feed after a revision.
func (s *scene) events(d *datadriven.TestData) string {
	var after uint64
	d.ScanArgs(s.t, "since", &after)
	var out strings.Builder
	err := s.view().Events(after, func(e *feed.Event) bool {
		out.Write(append(e.AppendJSON(nil), '\n'))
		return true
	})
	if err != nil {
		out.WriteString(err.Error())
	}
	return out.String()
}
