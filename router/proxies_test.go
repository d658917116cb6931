package router

import (
	"context"
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"lockstep/txlog/testkit/ports"
	"lockstep/txlog/testkit/wait"
)

// The handbook's configurations run in the real programs. Two of their three nodes are down.
func TestProxiesOfTheHandbook(t *testing.T) {
	handbook, err := os.ReadFile("docs/handbook.md")
	if err != nil {
		t.Fatal(err)
	}
	for _, name := range []string{"haproxy", "nginx", "nginx with HTTP 1.0"} {
		t.Run(name, func(t *testing.T) {
			program, _, old := strings.Cut(name, " ")
			if _, err := exec.LookPath(program); err != nil {
				t.Skipf("this machine has no %s (apt-get install %[1]s)", program)
			}
			port, err := ports.Take(0, 1, 2)
			if err != nil {
				t.Fatal(err)
			}
			node, ended := feedServer(t)
			proxy := ports.Address(port)
			config := string(regexp.MustCompile("(?s)```" + program + "\n(.*?)```").FindSubmatch(handbook)[1])
			config = strings.NewReplacer("*:7400", proxy, "10.0.0.1:7400", ports.Address(port+1), "10.0.0.2:7400", node, "10.0.0.3:7400", ports.Address(port+2)).Replace(config)
			if old {
				config = regexp.MustCompile(`proxy_set_header .*`).ReplaceAllString(strings.Replace(config, "version 1.1", "version 1.0", 1), "")
			}
			startProxy(t, program, config, proxy)
			c := &http.Client{Timeout: wait.Patience, Transport: &http.Transport{DisableKeepAlives: true,
				DialContext: func(context.Context, string, string) (net.Conn, error) { return net.Dial("tcp", proxy) }}}
			wait.Until(t, "the proxy finds the node", func() (string, bool) {
				status, _, text := send(t, c, "GET", "/readyz", "")
				return text, status == 200
			})
			if _, _, text := send(t, c, "POST", transactionsPath, transferOfOne, "Cookie", strings.Repeat("x", 12<<10)); !strings.Contains(text, `"committed"`) {
				t.Errorf("a transaction with a large head: %s", text)
			}
			const lines = 1500 // more bytes than the sockets' buffers hold
			_, _, text := send(t, c, "POST", transactionsPath, strings.Repeat(transferOfOne+strings.Repeat(" ", 5000)+"\n", lines), "Content-Type", "application/x-ndjson")
			if n := strings.Count(text, `"revision":`); n != lines {
				t.Errorf("%d of %d lines have an outcome: %.300s", n, lines, text)
			}
			if _, _, text := send(t, c, "GET", "/v1/groups/bank/export", ""); text != "recording of bank for 0s" {
				t.Errorf("export: %q", text)
			}
			hangUpOnFeed(t, proxy, "HTTP/1.1", ended)
		})
	}
}

// startProxy runs a proxy as a single process until the test ends.
func startProxy(t *testing.T, program, config, addr string) {
	dir := t.TempDir()
	file := filepath.Join(dir, "proxy.conf")
	args := []string{"-db", "-f", file}
	if program == "nginx" {
		args = []string{"-p", dir, "-e", "stderr", "-c", file}
		for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
			config += fmt.Sprintf("%s_temp_path %[1]s;\n", kind)
		}
		config = "daemon off; master_process off; pid pid; events {} http { access_log off;\n" + config + "}"
	}
	if err := os.WriteFile(file, []byte(config), 0o600); err != nil {
		t.Fatal(err)
	}
	cmd := exec.CommandContext(t.Context(), program, args...)
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	wait.Works(t, func() error {
		conn, err := net.Dial("tcp", addr)
		if err != nil {
			return err
		}
		return conn.Close()
	})
}
