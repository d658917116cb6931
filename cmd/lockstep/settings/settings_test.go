package settings

import (
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"
)

// configuredBy reads a configuration file with the given text starting at line 3.
func configuredBy(t *testing.T, lines string, flags map[string]string) (Config, error) {
	t.Helper()
	file := filepath.Join(t.TempDir(), "node.yaml")
	if err := os.WriteFile(file, []byte("name: n1\ndata: d\n"+lines), 0o600); err != nil {
		t.Fatal(err)
	}
	return Load(file, flags, func(string) (string, bool) { return "", false })
}

func TestConfigurationAcceptsWhatPeopleWrite(t *testing.T) {
	c, err := configuredBy(t, "log_format: text\nbackup: {max_age: 30d}\ncache_bytes: 1GB\nlog_level: WARNING\nraft_profile: WAN\nbootstrap: yes\n",
		map[string]string{"log-format": "JSON"})
	if n := c.Node; err != nil || n.BackupMaxAge != 720*time.Hour || n.CacheBytes != 1e9 || n.Profile != "wan" || !n.Bootstrap ||
		c.LogLevel != slog.LevelWarn || c.LogFormat != "json" {
		t.Errorf("%+v: %v", c, err)
	}
	if len(c.Overridden) != 1 || !strings.HasSuffix(c.Overridden[0], "line 3: log_format") {
		t.Errorf("overridden: %q", c.Overridden)
	}
}

func TestConfigurationErrorsNameTheLine(t *testing.T) {
	for lines, want := range map[string]string{
		"backup:\n  max_age: 30": `line 4: backup.max_age: "30" is not a duration: write a number and a unit`,
		"tasks: {commands: [a]}": `line 3: tasks.commands has "a"`,
		"cache_bytes: 64":        "line 3: cache_bytes is 64: give at least 1 MiB",
		"memory: 100MB":          `line 3: memory: "100MB" is too little: give at least 256MiB`,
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
