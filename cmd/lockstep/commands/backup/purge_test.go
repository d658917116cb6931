package backup

import (
	"strings"
	"testing"

	"lockstep/router/api"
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

func TestAnIncompletePurgeSaysWhatIsDone(t *testing.T) {
	err := incompletePurge(api.BackupPurge{Group: "bank", Places: []string{"/backups"}, Failures: []string{"n1 is away"}})
	if want := "bank is purged from /backups, but n1 is away; then repeat the purge"; err.Error() != want {
		t.Errorf("got %q, want %q", err, want)
	}
}
