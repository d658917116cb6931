package recording

import (
	"bytes"
	"errors"
	"fmt"
	"strings"
	"testing"

	"lockstep/engine/entry"
)

// goingOn returns a recording of the entries after from up to to, which continues another
// one.
func goingOn(t *testing.T, from, to uint64) []byte {
	t.Helper()
	c := content{begin: Begin{Group: "bank", GoesOn: true, From: Position{Index: from, Revision: from}}, taken: int64(to)}
	for i := from + 1; i <= to; i++ {
		c.records = append(c.records, Record{Kind: KindEntry, Index: i, Cmd: []byte{byte(i)}})
	}
	c.records = append(c.records, Record{Kind: KindDigest, Digest: Digest{Index: to, Revision: to}})
	return write(t, c)
}

// Joined recordings have each entry once. If an entry is missing, Join returns an error.
func TestRecordingsAreJoined(t *testing.T) {
	base := golden() // up to entry 311
	parts := [][]byte{write(t, base), goingOn(t, 305, 313), goingOn(t, 313, 314)}
	var out bytes.Buffer
	must(t, Join(&out, bytes.NewReader(parts[0]), bytes.NewReader(parts[1]), bytes.NewReader(parts[2])))
	got, err := read(out.Bytes())
	must(t, err)
	var indexes []uint64
	for _, r := range got.records {
		if r.Kind == KindEntry {
			indexes = append(indexes, r.Index)
		}
	}
	if fmt.Sprint(indexes) != "[302 310 312 313 314]" || string(got.state) != "the state" || got.taken != 314 {
		t.Errorf("joined they have %v, %q, %d", indexes, got.state, got.taken)
	}
	if err := Join(&out, bytes.NewReader(parts[0]), bytes.NewReader(parts[2])); !errors.Is(err, ErrGap) || err.Error() != "recording 2: the recordings do not go on one after the other: entries 312 to 313 are in none" {
		t.Errorf("with a gap: %v", err)
	}
}

// Of all files in a directory, only those are selected that lead to the requested point.
func TestWhatLeadsToAPoint(t *testing.T) {
	begin := func(at uint64, goesOn bool) Source {
		return Source{Begin: Begin{GoesOn: goesOn, From: Position{Index: at, Revision: at, TimeMillis: int64(at)}}}
	}
	of := func(cluster string, shard uint64, s Source) Source {
		s.Cluster, s.Shard = cluster, shard
		return s
	}
	one := []Source{begin(10, false), begin(10, true), begin(20, true), begin(25, false), begin(30, true), begin(5, true)}
	// Shard 2 was replaced by 4, which lacks some of its last entries. Some files don't
	// name their cluster.
	several := []Source{
		of("a", 2, begin(10, false)), of("a", 2, begin(20, true)), of("a", 4, begin(19, false)), of("a", 4, begin(21, true)),
		begin(5, false), begin(30, false), begin(31, true),
	}
	// A site that was cut off has made a backup after the one that took over.
	sites := []Source{of("a", 2, begin(10, false)), of("a", 4, begin(20, false)), of("a", 2, begin(30, false))}
	sites[1].From.Revision += entry.EraGap
	// The group was idle at first, so three files begin at one entry. They are listed newest first.
	idle := []Source{begin(10, true), begin(10, true), begin(10, false)}
	idle[0].TakenMillis, idle[1].TakenMillis = 2, 1
	for _, k := range []struct {
		all      []Source
		revision uint64
		millis   int64
		want     string
	}{
		{one, 0, 0, "[3 2 4]"}, {one, 24, 0, "[0 5 1 2]"}, {one, 0, 12, "[0 5 1]"}, {one, 28, 0, "[3 2]"}, {one, 7, 0, "[]"},
		{several, 0, 0, "[2 3]"}, {several, 18, 0, "[0]"}, {several, 0, 20, "[2]"}, {several, 0, 9, "[4]"},
		{sites, 0, 0, "[1]"}, {sites, 0, 40, "[1]"}, {sites, entry.EraGap + 25, 0, "[1]"}, {sites, 35, 0, "[2]"},
		{idle, 30, 0, "[2 1 0]"},
	} {
		if got, err := Lead(k.all, k.revision, k.millis); err != nil || fmt.Sprint(got) != k.want {
			t.Errorf("to revision %d, time %d: %v %v, not %s", k.revision, k.millis, got, err, k.want)
		}
	}
	mixed := append(several, of("b", 2, begin(11, false)))
	if _, err := Lead(mixed, 0, 0); !errors.Is(err, ErrMixed) {
		t.Errorf("from two clusters: %v", err)
	}
	if got, err := Lead(mixed, 10, 0); err != nil || fmt.Sprint(got) != "[0]" {
		t.Errorf("if one cluster has no usable recording: %v %v", got, err)
	}
}

// Files without the name of their cluster may still turn out to be from different ones.
func TestHistoriesThatDifferAreNotJoined(t *testing.T) {
	other := content{begin: Begin{Group: "bank", GoesOn: true, From: Position{Index: 313, Revision: 7}}}
	var out bytes.Buffer
	err := Join(&out, bytes.NewReader(write(t, golden())), bytes.NewReader(goingOn(t, 305, 313)), bytes.NewReader(write(t, other)))
	if !errors.Is(err, ErrGap) || !strings.Contains(err.Error(), "from elsewhere, at revision 7") {
		t.Error(err)
	}
}
