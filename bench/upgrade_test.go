package bench

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"
)

// A node starts in its own folder, but the path is relative to the user's.
func TestAProgramIsFoundByARelativePath(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Symlink("/bin/sh", "lockstep-0.1.0"); err != nil {
		t.Fatal(err)
	}
	l, dir := newLauncher(), t.TempDir()
	defer close(l)
	n := &Node{Name: "n1", args: []string{"-c", "echo started"}, dir: dir, log: filepath.Join(dir, "log")}
	if err := n.start(l, "./lockstep-0.1.0"); err != nil {
		t.Fatal(err)
	}
	<-n.done
	if log := logTail(n.log); !strings.Contains(log, "started") {
		t.Errorf("the log has %q", log)
	}
}

func TestAnUpgradeMustEndInTheNewestFormat(t *testing.T) {
	stale := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Path == "/v1/status" {
			fmt.Fprint(w, `{}`)
			return
		}
		fmt.Fprint(w, `{"version": 6, "newest": 6}`)
	}))
	defer stale.Close()
	c, err := Open(t.Context(), ClusterConfig{Servers: []string{stale.URL}})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(false)
	d := &day{DayConfig: &DayConfig{}, trial: &trial{cluster: c}}
	if _, err := raiseFormat(t.Context(), d, 7); err == nil || !strings.Contains(err.Error(), "ends in format 6 instead of 7") {
		t.Errorf("got %v", err)
	}
}
