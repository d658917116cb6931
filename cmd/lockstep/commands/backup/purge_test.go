package backup

import (
	"strings"
	"testing"
)

func TestAPurgeSaysWhatItLeaves(t *testing.T) {
	var out strings.Builder
	if err := purgeText(&out, []byte(`{"group": "bank", "places": ["/backups"]}`)); err != nil {
		t.Fatal(err)
	}
	for _, want := range []string{"no file of bank", "Its forks", "lockstep group erase bank"} {
		if !strings.Contains(out.String(), want) {
			t.Errorf("%q is missing in:\n%s", want, out.String())
		}
	}
}
