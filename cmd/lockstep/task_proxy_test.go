package main

import (
	"fmt"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/cmd/lockstep/dev"
	"lockstep/txlog/testkit/ports"
	"lockstep/txlog/testkit/wait"
)

// The configuration in tasks.md runs in the real HAProxy, and follows a task when its holder is killed.
// The application's port answers on every node, so only the health route can tell them apart.
func TestSlowHAProxyFollowsATask(t *testing.T) {
	t.Parallel()
	needHAProxy(t)
	var listens atomic.Bool
	check := startServer(t, func(w http.ResponseWriter, _ *http.Request) {
		if !listens.Load() {
			w.WriteHeader(http.StatusServiceUnavailable)
		}
	})
	dir := t.TempDir()
	_, info := startDevWith(t, []string{"LOCKSTEP_TASKS_COMMANDS=/bin/sleep", "LOCKSTEP_TASKS_WEBHOOK_HOSTS=127.0.0.1"},
		"--port", fmt.Sprint(freePort(t, 3)), "--data", filepath.Join(dir, "data"), "--schema", project+"/testdata/bank/schema.yaml")
	proxy := startTaskProxy(t, info.Nodes, "")
	// The first check that counts is an hour away, so early probes must find the application.
	definition := `{"group": "bank", "run": ["sleep", "1000"], "health": {"http": "` + check.URL + `", "interval": "1h"}}`
	if code, text := request(t, "PUT", info.Nodes[0].HTTP+"/v1/tasks/web", definition); code != http.StatusCreated {
		t.Fatal(code, text)
	}
	awaitProxy(t, proxy, "nobody serves before the application listens", func(node string) bool { return node == "nobody" })
	listens.Store(true)
	holder := awaitProxy(t, proxy, "one node serves", func(node string) bool { return node != "nobody" })

	if code, text := request(t, "POST", proxy+"/fenced-once", "an order"); code != http.StatusOK {
		t.Errorf("a request that a holder has refused is not sent again: %d %s", code, text)
	}

	var pid int
	for _, n := range info.Nodes {
		want := http.StatusServiceUnavailable
		if n.Name == holder {
			want, pid = http.StatusOK, n.PID
		}
		for _, method := range []string{"GET", "HEAD", "OPTIONS"} {
			if code, text := request(t, method, n.HTTP+"/v1/tasks/web/health", ""); code != want {
				t.Errorf("%s at %s, while %s serves: %d %s", method, n.Name, holder, code, text)
			}
		}
		_, known := request(t, "GET", n.HTTP+"/v1/tasks/web/health", "")
		if _, unknown := request(t, "GET", n.HTTP+"/v1/tasks/none/health", ""); n.Name != holder && known != unknown {
			t.Errorf("the answer shows whether a task exists: %s, %s", known, unknown)
		}
	}
	kill(t, pid)
	killed := time.Now()
	next := awaitProxy(t, proxy, "another node serves", func(node string) bool { return node != "nobody" && node != holder })
	t.Logf("%s serves %v after %s was killed", next, time.Since(killed), holder)
}

// carelessMailer commits a transaction with nothing but its environment, and prints its secrets.
const carelessMailer = `#!/bin/sh
lockstep tx "$LOCKSTEP_GROUP" '{"steps": []}' && echo "committed with $LOCKSTEP_TOKEN and $PASSWORD"
exec sleep 1000
`

// With authentication on and client certificates required, a task reaches its node and a proxy finds
// the task.
func TestSlowATaskWorksWhereClientsNeedCertificates(t *testing.T) {
	t.Parallel()
	c := newSecureCluster(t)
	must(t, "cert", "ca", "--dir", c.file("ca"))
	c.put("ca.crt", "ca/ca.crt")
	c.issue("ca", "node", "n1")
	c.issue("ca", "client", "alice")
	for name, text := range map[string]string{
		"mailer": carelessMailer, "web.yaml": `{"group": "bank", "run": ["mailer"], "role": "writer", "secrets": {"PASSWORD": "smtp"}}`,
	} {
		if err := os.WriteFile(c.file(name), []byte(text), 0o700); err != nil {
			t.Fatal(err)
		}
	}
	c.flags = []string{"--client-cert-auth", "--tasks-commands", c.file("mailer"), "--tasks-secrets", "smtp=hunter2"}
	n1 := c.start("n1")
	until := func(want string, args ...string) string {
		t.Helper()
		return wait.Until(t, fmt.Sprint(args), func() (string, bool) {
			code, out, errs := c.as("alice", args...)
			if code != 0 {
				return errs, false
			}
			return out, strings.Contains(out, want)
		})
	}
	until("", "group", "create", "bank", "--nodes", "n1")
	until("", "schema", "apply", "bank", project+"/testdata/bank/schema.yaml")
	admin := "--token=" + strings.TrimSpace(until("", "auth", "enable"))
	until("", "task", "apply", "web", c.file("web.yaml"), admin)
	logs := until("committed with *** and ***", "task", "logs", "web", admin)
	if shown := logs + until("", "task", "get", "web", "-o", "json", admin) + n1.errs.String(); strings.Contains(shown, "hunter2") {
		t.Errorf("the secret is shown:\n%s", shown)
	}
	needHAProxy(t)
	c.put("proxy.pem", "alice.crt", "alice.key")
	// HAProxy begins with all servers up, and checks them in order. So n1 has had its check when the
	// others are down.
	down := ports.Address(freePort(t, 1))
	nodes := []dev.Node{{Name: "n1", HTTP: c.http["n1"]}, {Name: "n2", HTTP: down}, {Name: "n3", HTTP: down}}
	proxy := startTaskProxy(t, nodes, "check-ssl ca-file "+c.file("ca.crt")+" crt "+c.file("proxy.pem"))
	awaitProxy(t, proxy, "only n1 serves", func(node string) bool { return node == "n1" })
}

func needHAProxy(t *testing.T) {
	if _, err := exec.LookPath("haproxy"); err != nil {
		t.Skip("this machine has no haproxy (apt-get install haproxy)")
	}
}

// awaitProxy waits until two rounds of requests all reach the same good node, or "nobody".
func awaitProxy(t *testing.T, proxy, what string, good func(node string) bool) string {
	t.Helper()
	return wait.Until(t, what, func() ([]string, bool) {
		var from []string
		for range 6 {
			code, text := request(t, "GET", proxy, "")
			if code != http.StatusOK {
				text = "nobody"
			}
			from = append(from, text)
		}
		return from, len(slices.Compact(slices.Clone(from))) == 1 && good(from[0])
	})[0]
}

// startTaskProxy runs the manual's configuration until the test ends, and returns its address. Each
// node gets an application that answers with the node's name. options are for default-server.
func startTaskProxy(t *testing.T, nodes []dev.Node, options string) string {
	page := readFile(t, project+"/router/docs/tasks.md")
	proxy := freeAddress(t)
	config := string(regexp.MustCompile("(?s)```haproxy\n(.*?)```").FindSubmatch(page)[1])
	replace := func(shown, real string) {
		if !strings.Contains(config, shown) {
			t.Fatalf("the configuration lacks %q", shown)
		}
		config = strings.Replace(config, shown, real, 1)
	}
	replace("*:80", proxy)
	replace("default-server", "default-server "+options)
	var fenced atomic.Bool
	for i, n := range nodes {
		app := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.URL.Path == "/fenced-once" && !fenced.Swap(true) {
				w.WriteHeader(http.StatusServiceUnavailable)
			}
			_, _ = io.WriteString(w, n.Name)
		}))
		t.Cleanup(app.Close)
		_, port, _ := net.SplitHostPort(n.HTTP)
		replace(fmt.Sprintf("10.0.0.%d:8080 port 7400", i+1), app.Listener.Addr().String()+" port "+port)
	}
	file := tempFile(t, "haproxy.cfg", config)
	cmd := exec.CommandContext(t.Context(), "haproxy", "-db", "-f", file)
	cmd.Stderr = t.Output()
	if err := cmd.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = cmd.Wait() })
	wait.Works(t, func() error {
		conn, err := net.Dial("tcp", proxy)
		if err != nil {
			return err
		}
		return conn.Close()
	})
	return proxy
}
