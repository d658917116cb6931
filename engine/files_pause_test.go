package engine_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/cockroachdb/datadriven"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/file"
	"lockstep/engine/program"
	"lockstep/engine/timer"
)

// fileScene is a group without tables, whose primary follows FilesDueMillis.
type fileScene struct{ *scene }

func newFileScene(t *testing.T, format uint32) fileScene {
	s := fileScene{newScene(t)}
	s.raise(format)
	s.schema(&datadriven.TestData{Input: "{}"})
	return s
}

func (s fileScene) raise(format uint32) {
	s.apply(entry.Encode(&entry.Format{Origin: s.origin(), TimeMillis: s.millis, Version: format}))
}

func (s fileScene) operate(op program.Typed) {
	s.t.Helper()
	it, _ := s.id("")
	it.Proc, it.Params, it.Source = int32(op.Proc), op.Params, op.Source
	b := entry.Batch{Origin: s.origin(), TimeMillis: s.millis, SchemaVersion: s.machine.Compiled().Version, Items: []entry.Item{it}}
	if got := s.apply(entry.AppendBatch(nil, &b)); !strings.Contains(got, `"committed"`) {
		s.t.Fatal(got)
	}
}

func (s fileScene) put(path string, retain time.Duration) {
	s.t.Helper()
	step := file.Step{Begin: true, Finish: true, Terms: file.Terms{RetainMillis: retain.Milliseconds()}, Quotas: file.Quotas{Folder: 10}}
	s.operate((&file.Write{Path: path, Step: step, Data: []byte("evidence")}).Operation())
}

func (s fileScene) fork() {
	if err := s.machine.MoveTo(engine.Home{Fork: true}); err != nil {
		s.t.Fatal(err)
	}
	if _, err := s.machine.Commit(); err != nil {
		s.t.Fatal(err)
	}
}

// after lets time pass, does the work that is due, and checks what the group stores.
func (s fileScene) after(d time.Duration, files, retiredBytes int64) {
	s.t.Helper()
	s.millis += d.Milliseconds()
	isDue := func() bool { at := s.machine.Position().FilesDueMillis; return at != 0 && at <= s.millis }
	if isDue() {
		s.operate(file.Housekeep())
	}
	if got := s.view().Files().Summary(); got.Files != files || got.RetiredBytes != retiredBytes || isDue() {
		s.t.Fatalf("want %d files, %d retired bytes and no work, got %+v with work: %t", files, retiredBytes, got, isDue())
	}
}

func TestARestoredGroupKeepsExpiredFilesUntilItIsResumed(t *testing.T) {
	for _, format := range []uint32{engine.FormatFiles, engine.FormatGuards} {
		t.Run(fmt.Sprint("format ", format), func(t *testing.T) {
			s := newFileScene(t, format)
			s.put("logs/a", time.Second)
			s.put("logs/a", time.Second)
			s.fork()
			if format < engine.FormatGuards {
				s.after(2*time.Hour, 1, 8)
				s.raise(engine.FormatGuards)
			}
			s.after(2*time.Hour, 1, 0)
			s.operate(timer.Resume("", false))
			s.after(0, 0, 8)
		})
	}
}

func TestARestoredGroupWithoutRetentionIsNotPaused(t *testing.T) {
	s := newFileScene(t, engine.FormatGuards)
	s.put("logs/a", time.Second)
	s.put("logs/a", 0)
	if s.fork(); s.view().Timers().Summary().Paused {
		t.Error("the timers are paused")
	}
}

func TestAFoldersQuotaBoundsReplacedContentFromFormat7On(t *testing.T) {
	for format, retired := range map[uint32]int64{engine.FormatFiles: 11 * 8, engine.FormatGuards: 8} {
		s := newFileScene(t, format)
		for range 12 {
			s.put("logs/a", 0)
		}
		s.after(0, 1, retired)
	}
}

func TestAPauseAtOnceTakesExpiryOutOfTheWorkOfFiles(t *testing.T) {
	for _, format := range []uint32{engine.FormatFiles, engine.FormatGuards} {
		s := newFileScene(t, format)
		s.put("logs/a", time.Second)
		s.operate(timer.Pause(""))
		if due := s.machine.Position().FilesDueMillis; due != 0 {
			t.Fatalf("format %d: work is due at %d", format, due)
		}
		s.crash(true)
		s.after(time.Hour, 1, 0)
		s.operate(timer.Resume("", false))
		s.after(0, 0, 8)
	}
}

// The summary still has the time of the first file's retention.
func TestAPausedGroupWithoutRetentionRemovesReplacedContent(t *testing.T) {
	for _, format := range []uint32{engine.FormatFiles, engine.FormatGuards} {
		s := newFileScene(t, format)
		s.put("logs/a", time.Second)
		s.put("logs/a", 0)
		s.operate(timer.Pause(""))
		s.after(2*time.Hour, 1, 0)
	}
}
