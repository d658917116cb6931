package main

import (
	"log/slog"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockstep/txlog/testkit/ports"
	"lockstep/txlog/testkit/wait"
)

// configuredBy reads a configuration file with the given text starting at line 3.
func configuredBy(t *testing.T, lines string, flags map[string]string) (serveConfig, error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "node.yaml")
	if err := os.WriteFile(file, []byte("name: n1\ndata: d\n"+lines), 0o600); err != nil {
		t.Fatal(err)
	}
	return configure(file, flags, func(string) (string, bool) { return "", false })
}

func TestConfigurationAcceptsWhatPeopleWrite(t *testing.T) {
	c, err := configuredBy(t, "log_format: text\nbackup: {max_age: 30d}\ncache_bytes: 1GB\nlog_level: WARNING\nraft_profile: WAN\nbootstrap: yes\n",
		map[string]string{"log-format": "JSON"})
	if n := c.node; err != nil || n.BackupMaxAge != 720*time.Hour || n.CacheBytes != 1e9 || n.Profile != "wan" || !n.Bootstrap ||
		c.logLevel != slog.LevelWarn || c.logFormat != "json" {
		t.Errorf("%+v: %v", c, err)
	}
	if len(c.overridden) != 1 || !strings.HasSuffix(c.overridden[0], "line 3: log_format") {
		t.Errorf("overridden: %q", c.overridden)
	}
}

func TestConfigurationErrorsNameTheLine(t *testing.T) {
	for lines, want := range map[string]string{
		"backup:\n  max_age: 30": `line 4: backup.max_age: "30" is not a duration: write a number and a unit`,
		"cache_bytes: 64":        "line 3: cache_bytes is 64: give at least 1 MiB",
		"raft_profile: moon":     `line 3: raft_profile "moon" is unknown: write lan or wan`,
		"log-level: info":        `line 3: unknown key "log-level": write log_level`,
		"shutdown_delay: 1d":     "line 3: shutdown_delay is 24h0m0s: give 0 to",
		"http_listen: 7400":      `line 3: http_listen is "7400": write host:port`,
		"http_listen: ':7400'":   "line 3: http_listen is :7400, which other machines reach",
		"raft_listen: ':7500'":   "line 3: raft_listen is :7500, which other machines reach",
		"raft: 0.0.0.0:7500":     "set raft_listen to 0.0.0.0:7500",
	} {
		if _, err := configuredBy(t, lines, nil); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v, want %s", lines, err, want)
		}
	}
}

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
