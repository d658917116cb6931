package engine_test

import (
	"fmt"
	"strings"

	"github.com/cockroachdb/datadriven"

	"lockstep/engine/entry"
)

// format raises the group's format.
func (s *scene) format(d *datadriven.TestData) string {
	f := entry.Format{Origin: s.origin(), TimeMillis: s.millis}
	d.ScanArgs(s.t, "version", &f.Version)
	if told := s.apply(entry.Encode(&f)); strings.HasPrefix(told, "the copy stops") {
		return told
	}
	return fmt.Sprintf("format %d", s.machine.Position().Format)
}

// stamps orders entries that only move the time, each some milliseconds after the
// previous one.
func (s *scene) stamps(d *datadriven.TestData) string {
	var every, count int64
	d.ScanArgs(s.t, "every", &every)
	d.ScanArgs(s.t, "count", &count)
	from := s.machine.Position().NowMillis
	for range count {
		s.millis += every
		s.apply(entry.Encode(&entry.Feed{Origin: s.origin(), TimeMillis: s.millis}))
	}
	return fmt.Sprintf("tx.now moved by %d ms", s.machine.Position().NowMillis-from)
}
