package main

import (
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"syscall"
	"testing"
)

// A node that starts without its standby never gets ready, and the rehearsal must go on.
func TestSlowDevRestartsAFencedNode(t *testing.T) {
	t.Parallel()
	data := t.TempDir()
	_, info := startDev(t, "--data", data, "--port", fmt.Sprint(freePort(t, 2)), "--sites", "east,west", "--nodes", "2", "--copies", "1")
	for _, n := range info.Nodes {
		if err := syscall.Kill(n.PID, syscall.SIGTERM); err != nil {
			t.Fatal(err)
		}
		gone(t, n.PID)
	}
	must(t, "dev", "restart", "n1", "--data", data)
	if out := must(t, "site", "status", "--server", info.Nodes[0].HTTP); !strings.Contains(out, "lockstep site override east") {
		t.Errorf("the status is:\n%s", out)
	}
	if out := must(t, "site", "override", "east", "--yes", "--server", info.Nodes[0].HTTP); out != "Site east is no longer fenced on n1.\n" {
		t.Errorf("the override says:\n%s", out)
	}
}

// The last request runs out of time, so its error says nothing about the fork.
func TestSalvageSaysThatAForkContinues(t *testing.T) {
	t.Parallel()
	var asked atomic.Int32
	_, errs := answers(t, func(w http.ResponseWriter, r *http.Request) {
		switch asked.Add(1) {
		case 1:
			refusal(w, 503, "outcome_unknown", "n1 is still making the fork")
		case 2:
			refusal(w, 504, "node_unavailable", "n1 did not answer")
		default:
			<-r.Context().Done()
		}
	}, "site", "salvage", "bank", "--as", "found", "--timeout", "3s")
	if !strings.Contains(errs, "still making the fork") {
		t.Errorf("the command says: %s", errs)
	}
}
