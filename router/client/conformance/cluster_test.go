//go:build clients

package conformance

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"lockstep/router/client"
	"lockstep/txlog/testkit/ports"
	"lockstep/txlog/testkit/wait"
)

// clusterOptions describe a cluster. The zero value is one node with the example in the group bank.
type clusterOptions struct {
	Nodes  int      // each has a copy of the group
	Group  string   // name of the first group
	Schema string   // its schema, as YAML
	Flags  []string // more flags of lockstep dev
	Env    []string // more settings of the nodes, such as LOCKSTEP_CORS_ORIGINS=http://localhost:3000
}

// cluster is a running lockstep dev. It stops when the test ends.
type cluster struct {
	Group string
	Data  string
	Nodes []clusterNode
	Token string // an admin's, after requireTokens

	proxies []string // base URLs that clients use instead of the nodes'
}

type clusterNode struct {
	Name string
	HTTP string // host:port
	PID  int
}

// repository returns the absolute path of a file, given relative to the repository's root.
func repository(t testing.TB, path ...string) string {
	t.Helper()
	root, err := filepath.Abs("../../..")
	if err != nil {
		t.Fatal(err)
	}
	return filepath.Join(root, filepath.Join(path...))
}

// lockstepBin returns the path of the program under test.
func lockstepBin(t testing.TB) string {
	t.Helper()
	path, err := exec.LookPath(cmp.Or(os.Getenv("LOCKSTEP_BIN"), repository(t, "bin", "lockstep")))
	if err == nil {
		path, err = filepath.Abs(path)
	}
	if err != nil {
		t.Fatalf("%v: run make build, or name the program in LOCKSTEP_BIN", err)
	}
	return path
}

// startCluster returns when the group accepts transactions.
func startCluster(t testing.TB, o clusterOptions) *cluster {
	t.Helper()
	nodes := cmp.Or(o.Nodes, 1)
	args := []string{"dev", "--json", "--data", t.TempDir(), "--port", strconv.Itoa(devPort(t, nodes)),
		"--nodes", strconv.Itoa(nodes), "--copies", strconv.Itoa(nodes), "--group", cmp.Or(o.Group, "bank")}
	if o.Schema != "" {
		args = append(args, "--schema", schemaFile(t, o.Schema))
	}
	dev := exec.Command(lockstepBin(t), append(args, o.Flags...)...)
	dev.Env = append(os.Environ(), o.Env...)
	var notices bytes.Buffer
	dev.Stderr = &notices
	out, err := dev.StdoutPipe()
	if err != nil {
		t.Fatal(err)
	}
	if err := dev.Start(); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		_ = dev.Process.Signal(os.Interrupt) // Wait reports it if dev has ended already
		if err := dev.Wait(); err != nil || t.Failed() {
			t.Logf("lockstep dev ended (%v) and said:\n%s", err, &notices)
		}
	})
	c, ready := &cluster{}, make(chan error, 1)
	go func() { ready <- json.NewDecoder(out).Decode(c) }()
	if err := wait.For(t, "the cluster", ready); err != nil {
		t.Fatalf("lockstep dev did not start: %v", err)
	}
	return c
}

// devPort reserves the ports of lockstep dev and returns the first. The control listener takes the
// port after the last Raft port, which would otherwise be the Raft port of the next cluster.
func devPort(t testing.TB, nodes int) int {
	t.Helper()
	offsets := []int{100, 100 + nodes}
	for n := 1; n < nodes; n++ {
		offsets = append(offsets, n, 100+n)
	}
	port, err := ports.Hold(t, offsets...)
	if err != nil {
		t.Fatal(err)
	}
	return port
}

func schemaFile(t testing.TB, schema string) string {
	t.Helper()
	path := filepath.Join(t.TempDir(), "schema.yaml")
	if err := os.WriteFile(path, []byte(schema), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// urls returns the nodes' base URLs.
func (c *cluster) urls() []string {
	if c.proxies != nil {
		return c.proxies
	}
	var urls []string
	for _, n := range c.Nodes {
		urls = append(urls, "http://"+n.HTTP)
	}
	return urls
}

// servers returns the nodes' base URLs, separated by commas.
func (c *cluster) servers() string { return strings.Join(c.urls(), ",") }

// env returns the environment for a program that uses the cluster: this process's, with
// LOCKSTEP_SERVER and LOCKSTEP_TOKEN.
func (c *cluster) env() []string {
	return append(os.Environ(), "LOCKSTEP_SERVER="+c.servers(), "LOCKSTEP_TOKEN="+c.Token)
}

// client returns a Go client for all nodes.
func (c *cluster) client(t testing.TB) *client.Client {
	t.Helper()
	cl, err := client.New(client.Config{Servers: c.urls(), Token: c.Token})
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(cl.Close)
	return cl
}

// lockstep runs a command against the cluster and returns its standard output, without surrounding
// space. The command must succeed.
func (c *cluster) lockstep(t testing.TB, args ...string) string {
	t.Helper()
	ctx, cancel := context.WithTimeout(t.Context(), wait.Patience)
	defer cancel()
	cmd := exec.CommandContext(ctx, lockstepBin(t), args...)
	cmd.Env = c.env()
	var complaints bytes.Buffer
	cmd.Stderr = &complaints
	out, err := cmd.Output()
	if err != nil {
		t.Fatalf("lockstep %s: %v\n%s%s", strings.Join(args, " "), err, out, &complaints)
	}
	return strings.TrimSpace(string(out))
}

// createGroup adds a group with a copy on every node.
func (c *cluster) createGroup(t testing.TB, name, schema string) {
	t.Helper()
	c.lockstep(t, "group", "create", name, "--copies", strconv.Itoa(len(c.Nodes)))
	c.lockstep(t, "schema", "apply", name, schemaFile(t, schema))
}

// requireTokens turns authentication on and sets c.Token.
func (c *cluster) requireTokens(t testing.TB) {
	t.Helper()
	c.Token = c.secret(t, "auth", "enable")
}

// createToken returns a new token with a role such as reader or writer@bank.
func (c *cluster) createToken(t testing.TB, name, role string) string {
	t.Helper()
	return c.secret(t, "token", "create", name, "--role", role)
}

// secret runs a command that makes a token, and returns the token.
func (c *cluster) secret(t testing.TB, args ...string) string {
	t.Helper()
	file := filepath.Join(t.TempDir(), "token")
	c.lockstep(t, append(args, "--out", file)...)
	token, err := client.TokenOf("", file, os.Getenv)
	if err != nil {
		t.Fatal(err)
	}
	return token
}

// kill ends the node with this index by SIGKILL. It stays down until restart.
func (c *cluster) kill(t testing.TB, node int) {
	t.Helper()
	process, err := os.FindProcess(c.Nodes[node].PID)
	if err == nil {
		err = process.Kill()
	}
	if err != nil {
		t.Fatalf("killing %s: %v", c.Nodes[node].Name, err)
	}
}

// restart starts the node with this index again and waits until it is ready.
func (c *cluster) restart(t testing.TB, node int) {
	t.Helper()
	line := c.lockstep(t, "dev", "restart", c.Nodes[node].Name, "--data", c.Data, "--json")
	if err := json.Unmarshal([]byte(line), &c.Nodes[node]); err != nil {
		t.Fatalf("lockstep dev restart printed %q: %v", line, err)
	}
}

// Parallel tests choose their ports before any of their clusters listens.
func TestClustersShareNoPort(t *testing.T) {
	used := map[int]bool{}
	for _, nodes := range []int{1, 1, 3, 3, 1} {
		first := devPort(t, nodes)
		needed := []int{first + 100 + nodes} // the control listener
		for n := range nodes {
			needed = append(needed, first+n, first+100+n)
		}
		for _, port := range needed {
			if used[port] {
				t.Errorf("two clusters get the port %d", port)
			}
			used[port] = true
		}
	}
}
