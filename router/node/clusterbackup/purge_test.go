package clusterbackup

import (
	"cmp"
	"errors"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/txlog/testkit/wait"
)

// during takes rounds while a call waits for them.
func (f *fake) during(w *Writer, call func() error) {
	f.t.Helper()
	done := make(chan error, 1)
	go func() { done <- call() }()
	var err error
	wait.Until(f.t, "the call ends", func() (error, bool) {
		f.pass(time.Millisecond)
		failed := w.Round(f.t.Context())
		select {
		case err = <-done:
			return nil, true
		default:
			return failed, false
		}
	})
	if err != nil {
		f.t.Fatal(err)
	}
}

func (f *fake) purge(w *Writer, group string) {
	f.t.Helper()
	f.during(w, func() error {
		_, err := w.Purge(f.t.Context(), group)
		return err
	})
}

// filesOf returns a group's recordings, also those in packs.
func (f *fake) filesOf(w *Writer, group string) (files []file) {
	f.t.Helper()
	set := &Set{store: w.store}
	if err := cmp.Or(set.listFiles(f.t.Context()), set.readPacks(f.t.Context(), anyFile)); err != nil {
		f.t.Fatal(err)
	}
	for of, own := range set.files {
		if of.group == group {
			files = append(files, own...)
		}
	}
	return files
}

// sharingPacks returns a backup whose groups have their logs in the same packs, and a time in their middle.
func sharingPacks(t *testing.T) (f *fake, w *Writer, middle time.Time) {
	f = newFake(t, "other", "tenant")
	f.packs = true
	w = f.writer(0)
	f.settle(w)
	for i := range 4 {
		f.pass(time.Second)
		f.write("tenant")
		f.write("other")
		if f.settle(w); i == 1 {
			middle = f.now
		}
	}
	f.pass(time.Second)
	return f, w, middle
}

func TestAPurgeLeavesALivingGroupOnlyAFreshState(t *testing.T) {
	f, w, middle := sharingPacks(t)
	f.purge(w, "tenant")
	f.pass(time.Second)
	f.purge(w, "tenant")       // its second state has the same index
	for range mergeFiles + 1 { // a merge must bring nothing back
		f.write("other")
		f.round(w)
	}
	f.look(w)
	if files := f.filesOf(w, "tenant"); len(files) != 1 || files[0].Log || files[0].to != 5 {
		t.Errorf("its files are %+v", files)
	}
	if reach := f.newest(); reach["tenant"] != 5 || reach["other"] != 6+mergeFiles || w.losses > 0 {
		t.Errorf("the newest point has %v, after %d losses", reach, w.losses)
	}
	if reach, err := f.restorable(middle); err != nil || reach["other"] != 3 || reach["tenant"] != 0 {
		t.Errorf("the earlier point has %v, %v", reach, err)
	}
}

func TestAPurgeRemovesADeletedGroupEntirely(t *testing.T) {
	f, w, middle := sharingPacks(t)
	delete(f.logs, "tenant")
	f.purge(w, "tenant")
	if files, names := f.filesOf(w, "tenant"), f.names("tenant*"); len(files)+len(names) > 0 {
		t.Errorf("%+v and %v are left", files, names)
	}
	if reach, err := f.restorable(middle); err != nil || reach["other"] != 3 {
		t.Errorf("the earlier point has %v, %v", reach, err)
	}
	w.Close()
	next := f.writer(0)
	if f.settle(next); next.Health().Note != "" || f.newest()["other"] != 5 {
		t.Errorf("the next writer says %q", next.Health().Note)
	}
}

func TestAPurgeEmptiesAFormerFolder(t *testing.T) {
	f, w, _ := sharingPacks(t)
	former := w.cfg.Place.Within(FolderName(w.cluster, 7)).Place()
	if err := os.CopyFS(former, os.DirFS(w.Place())); err != nil {
		t.Fatal(err)
	}
	f.purge(w, "tenant")
	ofTenant, _ := filepath.Glob(filepath.Join(former, "tenant*"))
	ofOther, _ := filepath.Glob(filepath.Join(former, "other*"))
	if len(ofTenant) > 0 || len(ofOther) == 0 {
		t.Errorf("the former folder has %v and %v", ofTenant, ofOther)
	}
	if err := os.RemoveAll(former); err != nil { // a restore doesn't choose between folders that overlap in time
		t.Fatal(err)
	}
	f.look(w)
	if f.newest()["tenant"] != 5 || w.losses > 0 {
		t.Errorf("the newest point has %v, after %d losses", f.newest(), w.losses)
	}
}

func TestAPurgeDoubtsAPlaceThatIsNotMounted(t *testing.T) {
	f, w, _ := sharingPacks(t)
	delete(f.logs, "tenant")
	f.settle(w)
	away := filepath.Join(t.TempDir(), "away")
	if err := os.Rename(w.Place(), away); err != nil {
		t.Fatal(err)
	}
	for range 2 { // the backup has begun anew by the second
		f.during(w, func() error {
			if _, err := w.Purge(t.Context(), "tenant"); !errors.Is(err, ErrMayBeElsewhere) {
				t.Errorf("the purge ends with %v", err)
			}
			return nil
		})
	}

	if err := errors.Join(os.RemoveAll(w.Place()), os.Rename(away, w.Place())); err != nil {
		t.Fatal(err)
	}
	f.during(w, func() error { // the files that were written meanwhile are lost now
		if _, err := w.Purge(t.Context(), "tenant"); !errors.Is(err, ErrMayBeElsewhere) {
			return err
		}
		return nil
	})
	f.purge(w, "tenant")
	if names := f.names("tenant*"); len(names) > 0 {
		t.Errorf("%v are left", names)
	}
}

func (f *fake) expire(w *Writer) {
	f.t.Helper()
	set, err := w.lookAtAll(f.t.Context())
	if err != nil {
		f.t.Fatal(err)
	}
	f.during(w, func() error { return w.expireDeleted(f.t.Context(), set) })
}

func TestTheNextWriterFinishesAnInterruptedPurge(t *testing.T) {
	f, w, middle := sharingPacks(t)
	shard := f.logs["tenant"].shard
	delete(f.logs, "tenant")
	f.settle(w)
	w.Close()
	if err := (&Set{store: w.store}).markPurged(t.Context(), shard, wholeLog, f.now); err != nil {
		t.Fatal(err)
	}
	if reach, err := f.restorable(middle); err != nil || reach["other"] != 3 || reach["tenant"] != 0 {
		t.Errorf("the earlier point has %v, %v", reach, err)
	}
	w = f.writer(0)
	f.settle(w)
	if f.expire(w); len(f.filesOf(w, "tenant")) > 0 || f.newest()["other"] != 5 {
		t.Errorf("%+v are left", f.filesOf(w, "tenant"))
	}
}

func TestWhenADeletedGroupExpires(t *testing.T) {
	for name, test := range map[string]struct {
		maxAge        time.Duration
		isNoted, goes bool
	}{
		"by default":         {0, true, false},
		"before its time":    {time.Hour, true, false},
		"after its time":     {time.Second, true, true},
		"before the upgrade": {time.Second, false, false},
	} {
		f, w, _ := sharingPacks(t)
		deleted := f.now
		delete(f.logs, "tenant")
		f.pass(2 * time.Second)
		f.settle(w)
		w.cfg.MaxAge = test.maxAge
		w.cfg.DeletedAt = func(group string, _ uint64) (at time.Time) {
			if group == "tenant" && test.isNoted {
				return deleted
			}
			return at
		}
		f.expire(w)
		if files := f.filesOf(w, "tenant"); (len(files) == 0) != test.goes || f.newest()["other"] != 5 {
			t.Errorf("%s: %d files are left", name, len(files))
		}
	}
}

func TestARestoreGoesAroundADamagedState(t *testing.T) {
	f, w, _ := sharingPacks(t)
	older := f.names("tenant-2*")[0]
	w.Renew(f.now)
	f.round(w)
	f.write("tenant")
	f.settle(w)
	newer := slices.Max(f.names("tenant-2*"))
	for _, damaged := range []string{newer, older} {
		content, err := os.ReadFile(damaged)
		content[len(content)-5] ^= 0xff
		if err = errors.Join(err, os.WriteFile(damaged, content, 0o600)); err != nil {
			t.Fatal(err)
		}
		past, err := FindPast(t.Context(), w.store, "tenant", 0, time.Time{})
		if err != nil {
			t.Fatal(err)
		}
		err = past.Check(t.Context(), func(r io.Reader) error {
			_, err := io.Copy(io.Discard, r)
			return err
		})
		if damaged == newer && (err != nil || past.files[len(past.files)-1].to != 6) || damaged == older && !IsDamaged(err) {
			t.Errorf("with %s damaged: %v", damaged, err)
		}
		if damage := past.Damage(); len(damage) == 0 || !strings.Contains(damage[0].Error(), filepath.Base(newer)) {
			t.Errorf("the damage is %v", damage)
		}
	}
}

func TestNoEarlierPointIsProposedForAGroupsOnlyState(t *testing.T) {
	f, w, _ := sharingPacks(t)
	f.create("late")
	f.settle(w)
	if err := os.Truncate(f.names("late-2*")[0], 50); err != nil {
		t.Fatal(err)
	}
	_, err := f.restorable(time.Time{})
	if !IsDamaged(err) || strings.Contains(err.Error(), "--at") {
		t.Errorf("the error is %v", err)
	}
}

func TestWhenALivingGroupsStateEnds(t *testing.T) {
	const day = 24 * time.Hour
	at := time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)
	atOnce := func(t time.Time) time.Time { return t }
	const slack = 7 * time.Hour // a quarter of whole, and an hour
	for name, test := range map[string]struct {
		cfg    Config
		states []time.Time
		want   time.Time
	}{
		"no limit":          {Config{}, []time.Time{at}, time.Time{}},
		"a quiet group":     {Config{Keep: 4}, []time.Time{at}, at.Add(8*day + slack)},
		"its logs in packs": {Config{Keep: 7, MaxAge: 2 * day}, []time.Time{at, at.Add(day)}, at.Add(3*day + time.Hour + slack)},
	} {
		if got := test.cfg.LivingEnd(test.states, atOnce); !got.Equal(test.want) {
			t.Errorf("%s: got %s, want %s", name, got, test.want)
		}
	}
}

func TestAnIdleGroupIsNotSavedInAPlaceThatFails(t *testing.T) {
	f, w, _ := sharingPacks(t)
	if err := errors.Join(os.RemoveAll(w.Place()), os.WriteFile(w.Place(), nil, 0o600)); err != nil {
		t.Fatal(err)
	}
	f.during(w, func() error {
		if w.AwaitSaved(t.Context(), "tenant", f.logs["tenant"].shard, 5) == nil {
			return errors.New("it passes for saved")
		}
		return nil
	})
}
