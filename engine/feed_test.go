package engine_test

import (
	"strings"

	"github.com/cockroachdb/datadriven"

	"lockstep/engine/entry"
	"lockstep/engine/feed"
)

// feed adds row changes to the feed from here on.
func (s *scene) feed() string {
	f := entry.Feed{Origin: s.origin(), TimeMillis: s.millis}
	s.commit(entry.Encode(&f))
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
