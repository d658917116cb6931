package main

import (
	"net"
	"net/http"
	"strings"
	"syscall"
	"testing"

	"lockstep/txlog/testkit/ports"
	"lockstep/txlog/testkit/wait"
)

// A node listens at other addresses than it advertises, and keeps serving during its shutdown delay.
func TestANodeServesAfterItBecameUnready(t *testing.T) {
	var listen [2]string
	for i := range listen {
		var err error
		if listen[i], err = ports.TakeAddress(); err != nil {
			t.Fatal(err)
		}
	}
	node := begin(t, serveNode(t, "n1", t.TempDir(), "--http-listen", listen[0], "--raft-listen", listen[1], "--shutdown-delay", "10m")...)
	probe := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}, Timeout: patience}
	readiness := func(status int) {
		t.Helper()
		wait.Until(t, "/readyz answers "+http.StatusText(status), func() (string, bool) {
			resp, err := probe.Get("http://" + listen[0] + "/readyz")
			if err != nil {
				return err.Error(), false
			}
			defer resp.Body.Close()
			return resp.Status, resp.StatusCode == status
		})
	}
	ask := func(args ...string) string {
		t.Helper()
		return must(t, append(args, "--server", listen[0])...)
	}
	readiness(http.StatusOK)
	conn, err := net.Dial("tcp", listen[1])
	if err != nil {
		t.Fatal(err)
	}
	conn.Close()
	if out := ask("status", "-o", "json", "--timeout", "1 min"); strings.Contains(out, listen[0]) || strings.Contains(out, listen[1]) {
		t.Errorf("the node advertises its listen address: %s", out)
	}
	resp, err := probe.Post("http://"+listen[0]+"/v1/groups", "application/json", strings.NewReader(`{"name": "bank", "copies": 1, "settings": {"key_retention": "7d"}}`))
	if err != nil {
		t.Fatal(err)
	}
	resp.Body.Close()
	ask("schema", "apply", "bank", "../../testdata/bank/schema.yaml")

	if err := node.cmd.Process.Signal(syscall.SIGTERM); err != nil {
		t.Fatal(err)
	}
	readiness(http.StatusServiceUnavailable)
	ask("tx", "bank", "open", "id=alice", "owner=Alice", "balance:=1")
	if out := ask("group", "settings", "bank"); !strings.Contains(out, "168h") {
		t.Errorf("7d is not stored as 168h: %s", out)
	}
	if code := node.end(syscall.SIGTERM); code != 128+int(syscall.SIGTERM) {
		t.Errorf("exit code %d after the second signal", code)
	}
}
