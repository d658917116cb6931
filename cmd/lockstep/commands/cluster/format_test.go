package cluster

import (
	"strings"
	"testing"
)

func TestTheAdviceToRaiseTheFormatSaysWhatRolesLose(t *testing.T) {
	for formats, want := range map[[2]uint32]bool{{6, 7}: false, {7, 8}: true, {8, 9}: false} {
		var note strings.Builder
		if err := formatNote(&note, formats[0], formats[1]); err != nil || strings.Contains(note.String(), "functions: [NAME]") != want {
			t.Errorf("%v: %s %v", formats, &note, err)
		}
	}
}
