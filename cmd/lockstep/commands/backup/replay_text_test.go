package backup

import (
	"strings"
	"testing"

	"lockstep/engine/replay"
)

func TestARehearsalShowsTheDelayedCallsThatDiffer(t *testing.T) {
	lost := replay.RowDiff{Key: []byte(`"reminder"`), Before: []byte(`{"call":"remind"}`)}
	r := &replay.Rehearsal{Others: []replay.OtherDiff{{What: "delayed calls", OnlyBefore: 1, Examples: []replay.RowDiff{lost}}}}
	var shown strings.Builder
	if err := rehearsalText(&shown, r); err != nil || !strings.Contains(shown.String(), `- delayed calls "reminder" {"call":"remind"}`) {
		t.Errorf("got %v and\n%s", err, &shown)
	}
}

func TestARehearsalSaysWhatItComparedAndWhetherAllIsEqual(t *testing.T) {
	for _, c := range []struct {
		rehearsal replay.Rehearsal
		want      []string
	}{
		{replay.Rehearsal{Equal: true}, []string{"equal     yes\n", "All messages in topics, delayed calls and files are the same.\n"}},
		{replay.Rehearsal{Others: []replay.OtherDiff{{What: "files", Changed: 1}}}, []string{"equal     no: the new schema", "\nfiles  0", "All other messages"}},
	} {
		var shown strings.Builder
		if err := replayText(&shown, &replayed{Report: &replay.Report{Equal: true, Rehearsal: &c.rehearsal}}); err != nil {
			t.Fatal(err)
		}
		for _, part := range c.want {
			if !strings.Contains(shown.String(), part) {
				t.Errorf("%q is missing in\n%s", part, &shown)
			}
		}
	}
}
