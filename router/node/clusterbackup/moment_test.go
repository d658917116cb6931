package clusterbackup

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"slices"
	"strings"
	"testing"
	"time"
)

func (f *fake) save() {
	f.t.Helper()
	w := f.writer(0)
	w.cfg.Interval = time.Millisecond
	if _, err := w.Save(f.t.Context()); err != nil {
		f.t.Fatal(err)
	}
	f.pass(time.Minute)
}

func (f *fake) lengths() map[string]uint64 {
	all := map[string]uint64{}
	for name, l := range f.logs {
		all[name] = uint64(len(l.entries))
	}
	return all
}

// With right clocks, each moment between two points comes back exactly. With wrong ones, none has half a transaction.
func TestEveryMomentBetweenTwoPoints(t *testing.T) {
	for seed := range uint64(4) {
		groups, random := []string{"a", "b", "c"}, rand.New(rand.NewPCG(seed, 2))
		f := newFake(t, "a", "b", "c", "quiet")
		f.packs = seed%2 == 0
		skewed := seed >= 2
		f.save()
		want := map[time.Time]map[string]uint64{}
		var all []*attempt
		for i := range 8 {
			random.Shuffle(3, func(i, j int) { groups[i], groups[j] = groups[j], groups[i] })
			all = append(all, f.begin(fmt.Sprint("t", i), i%2 == 0, groups...))
			for _, step := range all[i].steps {
				var skew time.Duration
				if skewed {
					skew = time.Duration(random.IntN(10)) * time.Second
				}
				f.pass(skew)
				step()
				f.pass(-skew)
				want[f.now] = f.lengths()
				f.pass(time.Second)
			}
		}
		f.pass(time.Minute)
		f.save()
		for at, lengths := range want {
			reach, err := f.restorable(at)
			if err != nil || !skewed && !maps.Equal(reach, lengths) {
				t.Fatalf("seed %d at %s: want %v, got %v, %v", seed, at, lengths, reach, err)
			}
			for _, a := range all {
				for in, commit := range a.committed {
					for of, prepare := range a.prepared {
						if commit <= reach[in] && prepare > reach[of] {
							t.Fatalf("seed %d at %s has the commit of %s in %s, but not its part in %s", seed, at, a.record.Attempt, in, of)
						}
					}
				}
			}
		}
	}
}

// A later state serves if the group didn't change after the moment. Otherwise all groups end where its log does.
func TestAMomentBesideAGapAndANewGroup(t *testing.T) {
	f := newFake(t, "bank", "busy")
	f.save()
	first := f.lengths()
	f.write("bank")
	f.write("busy")
	inTheGap := f.now
	f.pass(time.Second)
	f.logs["busy"].compacted = f.write("busy")
	f.create("new")
	afterIt, want := f.now, f.lengths()
	f.pass(time.Second)
	f.write("bank")
	f.create("later")
	f.save()
	if reach, err := f.restorable(afterIt); err != nil || !maps.Equal(reach, want) {
		t.Errorf("want %v, got %v, %v", want, reach, err)
	}
	set, _ := Find(t.Context(), f.place())
	p, _ := set.Moment(t.Context(), inTheGap)
	if reach, err := f.restorable(inTheGap); err != nil || !maps.Equal(reach, first) || !strings.Contains(p.Short, "the log of group busy") {
		t.Errorf("want %v, got %v, %v, %q", first, reach, err, p.Short)
	}
}

// tick takes a round a minute later, so that its point stays. A group may be down, or be saving its state.
func (f *fake) tick(w *Writer) {
	f.pass(time.Minute)
	_ = w.Round(f.t.Context())
	f.pass(time.Second)
}

func (f *fake) transfer(name string, groups ...string) *attempt {
	a := f.begin(name, true, groups...)
	for _, step := range a.steps {
		step()
	}
	return a
}

func (f *fake) wantMoment(at time.Time, want map[string]uint64) {
	f.t.Helper()
	if reach, err := f.restorable(at); err != nil || !maps.Equal(reach, want) {
		f.t.Errorf("want %v, got %v, %v", want, reach, err)
	}
}

// spoil cuts off the last file that matches a pattern.
func (f *fake) spoil(pattern string) {
	f.t.Helper()
	if err := os.Truncate(slices.Max(f.names(pattern)), 40); err != nil {
		f.t.Fatal(err)
	}
}

func TestAMomentHasNoTransactionWithAGroupThatItLacks(t *testing.T) {
	for _, name := range []string{"new", "reused"} {
		for _, slow := range []bool{false, true} {
			f := newFake(t, "bank", "reused")
			w := f.writer(0)
			f.settle(w)
			f.pass(time.Second)
			l := f.create(name)
			a := f.transfer("t", "bank", name)
			at := f.now
			f.pass(time.Second)
			f.write(name)
			if slow {
				l.gate = make(chan struct{})
				f.tick(w)
			} else {
				w.Close()
				f.save()
			}
			set, _ := Find(t.Context(), f.place())
			p, err := set.Moment(t.Context(), at)
			if err != nil {
				t.Fatal(err)
			}
			if bank, _ := p.Group("bank"); bank.Index >= a.committed["bank"] || bank.WaitsFor != name {
				t.Errorf("%s, slow %v: the moment has %+v", name, slow, bank)
			}
		}
	}
}

func TestAMomentInAnOutageHasWhatWasSavedAfterIt(t *testing.T) {
	f := newFake(t, "a", "b")
	w := f.writer(0)
	f.settle(w)
	f.transfer("t", "a", "b")
	f.logs["b"].down = true
	f.tick(w)
	f.write("a")
	at, want := f.now, f.lengths()
	for range 4 {
		f.tick(w)
	}
	f.logs["b"].down = false
	f.write("b")
	f.tick(w)
	f.wantMoment(at, want)
}

func TestAMomentBeforeADamagedLogHasItsTransactionsAcrossGroups(t *testing.T) {
	f := newFake(t, "a", "b")
	f.save()
	f.transfer("t", "a", "b")
	at, want := f.now, f.lengths()
	f.pass(time.Second)
	f.write("b")
	f.save()
	f.spoil("point-*")
	set, _ := Find(t.Context(), f.place())
	if p, err := set.Moment(t.Context(), at); err != nil || !strings.Contains(p.Short, "damaged") {
		t.Errorf("the moment doesn't say why it is early: %+v, %v", p, err)
	}

	f = newFake(t, "a", "b")
	f.save()
	f.transfer("t", "a", "b")
	f.pass(time.Second)
	f.write("b")
	f.save()
	thinned := slices.Max(f.names("point-*"))
	f.write("b")
	f.save()
	if err := os.Remove(thinned); err != nil {
		t.Fatal(err)
	}
	f.spoil("b-*-log.lockstep")
	f.wantMoment(at, want)
}

func TestAGroupRestoresUpToADamagedLog(t *testing.T) {
	f := newFake(t, "bank")
	w := f.writer(0)
	f.settle(w)
	want := f.write("bank")
	f.tick(w)
	f.tick(w)
	advised := w.last.Time
	f.write("bank")
	f.tick(w)
	f.spoil("bank-*-log.lockstep")
	if got := f.past(w, "bank", advised); got.To.Index != want {
		t.Errorf("it ends with %+v", got.To)
	}
	for revision, damaged := range map[uint64]bool{want: false, want + 1: true} {
		if _, err := FindPast(t.Context(), w.store, "bank", revision, time.Time{}); IsDamaged(err) != damaged {
			t.Errorf("revision %d: %v", revision, err)
		}
	}
}

func TestADeletedGroupMissesItsLastLog(t *testing.T) {
	f := newFake(t, "bank")
	f.packs = true
	w := f.writer(0)
	f.settle(w)
	f.write("bank")
	f.tick(w)
	w.work.Wait()
	delete(f.logs, "bank")
	f.tick(w)
	f.spoil("pack-*")
	if _, err := FindPast(t.Context(), w.store, "bank", 0, time.Time{}); err == nil || !strings.Contains(err.Error(), "pack is damaged") {
		t.Errorf("got %v", err)
	}
}

func TestAMomentDoesNotWaitForADeletedGroup(t *testing.T) {
	f := newFake(t, "bank", "gone")
	f.save()
	f.transfer("t", "bank", "gone")
	deleted := []uint64{f.logs["gone"].firstShard}
	delete(f.logs, "gone")
	want := f.write("bank")
	at := f.now
	f.pass(time.Second)
	f.save()
	set, _ := Find(t.Context(), f.place())
	p, err := set.MomentWithout(t.Context(), at, deleted)
	if err != nil || p.Groups[0].Index != want {
		t.Errorf("got %+v, %v", p, err)
	}
}
