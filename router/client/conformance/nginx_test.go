//go:build clients

package conformance

import (
	"bufio"
	"bytes"
	"context"
	"crypto/rand"
	"fmt"
	"io"
	"iter"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/router/client"
	"lockstep/txlog/testkit/ports"
	"lockstep/txlog/testkit/wait"
)

const notesSchema = `
tables:
  notes:
    columns: {id: {type: int}, text: {type: string}}
    key: [id]
topics: {said: {}}
procedures:
  note:
    params: {id: int, text: string}
    steps:
      - insert: {table: notes, row: {id: params.id, text: params.text}}
      - emit: {topic: said, value: params.id}
`

// The notes are more than a stream's window, and more than nginx takes in a request.
const (
	notes      = 4200
	smallLimit = "client_max_body_size 100k;"
)

// startNginx returns the address of an nginx that has its default settings, except for the header Host and more.
func startNginx(t *testing.T, more string, upstreams ...string) string {
	if _, err := exec.LookPath("nginx"); err != nil {
		t.Skip("this machine has no nginx (apt-get install nginx)")
	}
	port, err := ports.Take(0)
	if err != nil {
		t.Fatal(err)
	}
	dir, addr := t.TempDir(), ports.Address(port)
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		more += fmt.Sprintf("%s_temp_path %[1]s;", kind)
	}
	more += "proxy_set_header Host $http_host;" // an open node refuses a name that it doesn't know
	config := fmt.Sprintf(`daemon off; master_process off; pid pid; error_log errors; events {}
		http { access_log off; %s upstream nodes { server %s; } server { listen %s; location / { proxy_pass http://nodes; } } }`,
		more, strings.Join(upstreams, "; server "), addr)
	cmd := exec.CommandContext(t.Context(), "nginx", "-p", dir, "-e", "stderr", "-c", tempFile(t, "nginx.conf", config))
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
	return addr
}

func tempFile(t *testing.T, name, content string) string {
	path := filepath.Join(t.TempDir(), name)
	if err := os.WriteFile(path, []byte(content), 0o600); err != nil {
		t.Fatal(err)
	}
	return path
}

// dyingNode stands for a node that dies between two lines, during the first long answer of each kind.
// After a follower's, it stays away for longer than that client's timeout.
func dyingNode(t *testing.T, node string) string {
	const lines, outage = 100, 4 * time.Second
	ln, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	var deaths sync.Map
	var all sync.WaitGroup
	pass := func(front net.Conn) {
		defer front.Close()
		in := bufio.NewReader(front)
		request, _ := in.ReadString('\n')
		path, query, _ := strings.Cut(request, "?")
		follows := strings.Contains(query, "follow=true") || strings.HasSuffix(path, "/changes") && !strings.Contains(query, "follow=false")
		kind := fmt.Sprint(strings.TrimSuffix(path, " HTTP/1.0\r\n"), follows)
		died, dead := deaths.Load(kind)
		if dead && follows && time.Since(died.(time.Time)) < outage {
			return
		}
		back, err := net.Dial("tcp", node)
		if err != nil {
			return
		}
		all.Go(func() {
			defer back.Close()
			_, _ = io.Copy(back, io.MultiReader(strings.NewReader(request), in))
		})
		for out, n := bufio.NewReader(back), 0; dead || n < lines || !strings.Contains(path, "/v1/groups/"); n++ {
			line, err := out.ReadBytes('\n')
			if _, _ = front.Write(line); err != nil {
				return
			}
		}
		deaths.Store(kind, time.Now())
	}
	all.Go(func() {
		for conn, err := ln.Accept(); err == nil; conn, err = ln.Accept() {
			all.Go(func() { pass(conn) })
		}
	})
	t.Cleanup(func() { ln.Close(); all.Wait() })
	return ln.Addr().String()
}

// Each client writes notes in a stream, uploads a file, and reads each note once from
// every kind of stream.
func TestStreamsBehindNginx(t *testing.T) {
	c := startCluster(t, clusterOptions{})
	var all sync.WaitGroup // they mostly wait, so more run at once than t.Parallel allows
	for limit, more := range map[string]string{"default": "", "small": smallLimit} {
		for name, script := range map[string]string{"go": "", "node": "../typescript/test/proxied.mjs", "python3": "../python/tests/proxied.py"} {
			group := name + "-" + limit
			all.Go(func() {
				t.Run(group, func(t *testing.T) {
					c.createGroup(t, group, notesSchema)
					proxy := startNginx(t, more, dyingNode(t, c.Nodes[0].HTTP))
					ctx, cancel := context.WithTimeout(t.Context(), 3*time.Minute)
					defer cancel()
					if script == "" {
						streamInGo(ctx, t, proxy, group)
					} else if out, err := exec.CommandContext(ctx, name, script, proxy, group, fmt.Sprint(notes)).CombinedOutput(); err != nil {
						t.Errorf("%v\n%.3000s", err, out)
					}
				})
			})
		}
	}
	all.Wait()
}

func streamInGo(ctx context.Context, t *testing.T, proxy, group string) {
	connect := func(timeout time.Duration) *client.Client {
		cl, err := client.New(client.Config{Servers: []string{proxy}, Timeout: timeout})
		if err != nil {
			t.Fatal(err)
		}
		t.Cleanup(cl.Close)
		return cl
	}
	cl := connect(0)
	s := cl.Stream(ctx, group, client.StreamOptions{})
	defer s.Close()
	go func() {
		for n := range notes {
			_ = s.Send(fmt.Appendf(nil, `{"procedure":"note","params":{"id":%d,"text":"%0300d"}}`, n, n)) // Recv has the error
		}
	}()
	for n := range notes {
		if line, err := s.Recv(); err != nil || line.Outcome == nil || line.Outcome.Status != "committed" {
			t.Fatalf("line %d: %+v, %v", n, line, err)
		}
	}
	if _, err := cl.Files(group).Put(ctx, "zeros", bytes.NewReader(make([]byte, 3<<20)), client.PutFileOptions{}); err != nil {
		t.Error(err)
	}
	for follow, cl := range map[bool]*client.Client{false: cl, true: connect(2 * time.Second)} {
		wantNotes(t, follow, cl.Topic(group, "said").Read(ctx, client.TopicReadOptions{Follow: follow}), func(m *client.TopicMessage) []byte { return m.Value })
		wantNotes(t, follow, cl.Changes(ctx, group, client.ChangesOptions{Once: !follow, Topics: []string{"said"}}), func(e *client.Event) []byte { return e.Emitted[0].Value })
	}
}

func wantNotes[T any](t *testing.T, follow bool, items iter.Seq2[T, error], id func(T) []byte) {
	t.Helper()
	seen := map[string]bool{}
	for item, err := range items {
		if err != nil || seen[string(id(item))] {
			t.Fatalf("follow=%v: after %d notes: %v, %v", follow, len(seen), item, err)
		}
		if seen[string(id(item))] = true; follow && len(seen) == notes {
			break
		}
	}
	if len(seen) != notes {
		t.Errorf("follow=%v: %d of %d notes", follow, len(seen), notes)
	}
}

// The proxy takes turns among two nodes, of which one has no copy and relays.
func TestCommandsBehindNginx(t *testing.T) {
	c := startCluster(t, clusterOptions{Nodes: 2, Flags: []string{"--allow-deploy"}})
	c.lockstep(t, "group", "create", "g", "--nodes", "n1")
	c.lockstep(t, "schema", "apply", "g", schemaFile(t, notesSchema))
	c.requireTokens(t)
	proxy := "--server=" + startNginx(t, smallLimit, c.Nodes[0].HTTP, c.Nodes[1].HTTP)
	var rows, messages strings.Builder
	for n := range notes {
		text := rand.Text() + rand.Text() + rand.Text() + rand.Text() // a recording is compressed
		fmt.Fprintf(&rows, `{"id":%d,"text":%q}`+"\n", n, text)
		fmt.Fprintf(&messages, `{"value":%q}`+"\n", text)
	}
	c.lockstep(t, "import", "g", "notes", tempFile(t, "notes.jsonl", rows.String()), proxy)
	c.lockstep(t, "topic", "append", "g", "said", "--file", tempFile(t, "said", messages.String()), proxy)
	recording := filepath.Join(t.TempDir(), "g.lockstep")
	c.lockstep(t, "replay", "export", "g", "--out", recording, proxy)
	c.lockstep(t, "restore", recording, "--group", "again", "--nodes", "n1", proxy)
	if n := strings.Count(c.lockstep(t, "audit", "--export", proxy), "post restore"); n < 2 || n > 3 {
		t.Errorf("the audit log has %d parts, want the first and the last, which may have met both nodes", n)
	}
	limited := c.secret(t, "token", "create", "limited", "--role", "admin", "--max-bytes", "32KiB")
	c.lockstep(t, "restore", recording, "--group", "limited", "--nodes", "n1", "--token-file", tempFile(t, "token", limited), proxy)
	program := tempFile(t, "program", "#!/bin/sh\nexec sleep 600\n"+rows.String())
	c.lockstep(t, "task", "deploy", "worker", program, "--group", "g", "--role", "reader", "--healthy-for", "0s", proxy)
	for _, node := range c.Nodes {
		dying := "--server=" + startNginx(t, "", dyingNode(t, node.HTTP))
		if got := c.lockstep(t, "export", "again", "notes", "--format", "jsonl", dying) + "\n"; got != rows.String() {
			t.Errorf("%s exports %d of %d bytes", node.Name, len(got), rows.Len())
		}
		if n := strings.Count(c.lockstep(t, "topic", "read", "again", "said", dying), "\n") + 1; n != notes {
			t.Errorf("%s reads %d of %d messages", node.Name, n, notes)
		}
	}
}

// The console's first read of each stream breaks off, and must fail.
func TestTheConsoleBehindNginx(t *testing.T) {
	c := startCluster(t, clusterOptions{Group: "g", Schema: notesSchema})
	proxy := startNginx(t, smallLimit+`proxy_set_header Accept-Encoding "";`, dyingNode(t, c.Nodes[0].HTTP)) // which must see lines
	var calls strings.Builder
	for n := range 200 {
		fmt.Fprintf(&calls, `{"procedure":"note","params":{"id":%d,"text":""}}`+"\n", n)
	}
	c.lockstep(t, "tx", "g", "--stream", "--file", tempFile(t, "calls", calls.String()), "--server", proxy)
	p := openPage(t, "http://"+proxy+"/console/")
	p.evaluate(`(async () => {
		const [{call}, {changes}, {upload}] = await Promise.all(["api", "feed", "transfer"].map(name => import("/console/" + name + ".js")));
		const topic = async () => (await call("GET", "/v1/groups/g/topics/said?follow=false&from=0")).split("\n").length - 1;
		const feed = async () => (await Array.fromAsync(changes({group: "g", name: "notes"}, {from: 0, follow: false}, new AbortController().signal))).filter(e => e.changes?.length).length;
		const put = () => upload("g", "zeros", new File([new Uint8Array(300000)], "zeros"), true, () => true);
		const results = [];
		for (const step of [topic, topic, feed, feed, put]) results.push(await step().catch(e => e.problem?.code ?? e));
		document.body.append(window.results = results.join());
	})()`)
	p.waits(`window.results === "unreachable,200,unreachable,200,true"`)
}

// Each row contains the text of the end, but in CSV its quotes are doubled.
func TestTheEndOfCSVBehindNginx(t *testing.T) {
	const end = `{"complete":true}` + "\n"
	c := startCluster(t, clusterOptions{})
	proxy := startNginx(t, "", dyingNode(t, c.Nodes[0].HTTP))
	for _, step := range []struct {
		rows  int
		asked bool
		ends  int
	}{{1, false, 0}, {1, true, 1}, {20000, true, 0}, {20000, true, 1}} { // the first long answer breaks off
		statement := fmt.Sprintf("with recursive n(i) as (select 1 union all select i+1 from n where i < %d) select '\n%s' from n", step.rows, end)
		req, _ := http.NewRequest("POST", "http://"+proxy+"/v1/groups/bank/sql", strings.NewReader(fmt.Sprintf(`{"sql":%q}`, statement)))
		req.Close, req.Header = true, http.Header{"Accept": {"text/csv"}, "Accept-Encoding": {"identity"}, "Lockstep-End": {fmt.Sprint(step.asked)}}
		resp, err := http.DefaultClient.Do(req)
		if err != nil {
			t.Fatal(err)
		}
		body, err := io.ReadAll(resp.Body)
		resp.Body.Close()
		promised, text := resp.Header.Get("Lockstep-End") != "", string(body)
		if err != nil || promised != step.asked || strings.Count(text, end) != step.ends || strings.HasSuffix(text, end) != (step.ends > 0) {
			t.Errorf("%+v: promised=%v, %v, ends with %q", step, promised, err, text[max(len(text)-200, 0):])
		}
	}
}

func TestAFollowedRecordingBeginsAtOnceBehindNginx(t *testing.T) {
	c := startCluster(t, clusterOptions{Schema: notesSchema}) // smaller than nginx's buffer
	c.proxies = []string{startNginx(t, "", c.Nodes[0].HTTP)}
	ctx, cancel := context.WithTimeout(t.Context(), wait.Patience)
	defer cancel()
	recording, err := c.client(t).Export(ctx, c.Group, client.ExportOptions{Follow: "10m"})
	if err != nil {
		t.Fatal(err)
	}
	defer recording.Close()
	if _, err := io.ReadFull(recording, make([]byte, 1)); err != nil {
		t.Error(err)
	}
}
