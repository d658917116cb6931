package cluster

import (
	"context"
	"encoding/json"
	"errors"
	"net/http"
	"net/http/httptest"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"lockstep/router/client"
	"lockstep/txlog/child"
)

// If a node ends by itself, the error contains the end of its log, and the cluster is stopped
// without leaving anything.
func TestANodeThatCannotRunIsReported(t *testing.T) {
	dir := t.TempDir()
	binary := filepath.Join(dir, "broken")
	if err := os.WriteFile(binary, []byte("#!/bin/sh\necho this node is broken\nexit 7\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	_, err := Open(context.Background(), Config{Binary: binary, Dir: dir, Group: "g"})
	var ended *endedError
	if !errors.As(err, &ended) || !strings.Contains(err.Error(), "exit status 7") || !strings.Contains(err.Error(), "this node is broken") {
		t.Errorf("got the error %v", err)
	}
	left, err := filepath.Glob(filepath.Join(dir, "lockstep-bench-*"))
	if err != nil || len(left) != 0 {
		t.Errorf("the run left the files %v, %v", left, err)
	}
}

// FindBinary looks for lockstep beside its own program and then in PATH. Its error names both
// places.
func TestTheProgramIsLookedFor(t *testing.T) {
	dir := t.TempDir()
	t.Setenv("PATH", dir)
	_, err := FindBinary()
	own, failed := os.Executable()
	if failed != nil {
		t.Fatal(failed)
	}
	if err == nil || !strings.Contains(err.Error(), filepath.Join(filepath.Dir(own), "lockstep")) || !strings.Contains(err.Error(), "PATH") {
		t.Errorf("without a program, got %v", err)
	}
	onPath := filepath.Join(dir, "lockstep")
	if err := os.WriteFile(onPath, []byte("#!/bin/sh\n"), 0o700); err != nil {
		t.Fatal(err)
	}
	if found, err := FindBinary(); err != nil || found != onPath {
		t.Errorf("found %s, %v", found, err)
	}
}

// A node starts in its own folder, but the path is relative to the user's.
func TestAProgramIsFoundByARelativePath(t *testing.T) {
	t.Chdir(t.TempDir())
	if err := os.Symlink("/bin/sh", "lockstep-0.1.0"); err != nil {
		t.Fatal(err)
	}
	l, dir := child.NewLauncher(), t.TempDir()
	defer l.Close()
	n := &Node{Name: "n1", args: []string{"-c", "echo started"}, dir: dir, log: filepath.Join(dir, "log")}
	if err := n.start(l, "./lockstep-0.1.0"); err != nil {
		t.Fatal(err)
	}
	<-n.run.Done
	if log := n.logTail(); !strings.Contains(log, "started") {
		t.Errorf("the log has %q", log)
	}
	if n.MayEnd(true); n.fault() == nil {
		t.Error("MayEnd excused an earlier end")
	}
}

// MakePrimary requests a planned handover. If the cluster doesn't support it, the error names the
// fault.
func TestHandoverIsRefusedWhereItIsUnknown(t *testing.T) {
	known := true
	var asked []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if !known {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusNotFound)
			_, _ = w.Write([]byte(`{"code":"not_found","outcome":"not_applied"}`)) // the client fails the test if this fails
			return
		}
		var body struct {
			Node string `json:"node"`
		}
		if err := json.NewDecoder(r.Body).Decode(&body); err != nil {
			t.Error(err)
		}
		asked = append(asked, r.Method+" "+r.URL.Path+" "+body.Node)
		_, _ = w.Write([]byte(`{"name":"g","primary":"n2"}`))
	}))
	defer server.Close()
	cl, err := client.New(client.Config{Servers: []string{server.URL}})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	c := &Cluster{Group: "g", client: cl}
	if err := c.MakePrimary(context.Background(), "n2"); err != nil || len(asked) != 1 || asked[0] != "POST /v1/groups/g/primary n2" {
		t.Errorf("requested %v, %v", asked, err)
	}
	known = false
	if err := c.MakePrimary(context.Background(), "n2"); !errors.Is(err, ErrFault) || !strings.Contains(err.Error(), "fault handover") {
		t.Errorf("got the error %v", err)
	}
	status := &client.Status{Groups: []client.GroupStatus{{Name: "g", Primary: "n3", Partitions: []client.PartitionStatus{{Node: "n1"}, {Node: "n3"}}}}}
	if next, err := Successor(status, "g"); err != nil || next != "n1" {
		t.Errorf("the successor is %s, %v", next, err)
	}
}

func TestAHandoverLeavesNoPin(t *testing.T) {
	var asked []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked = append(asked, r.Method+" "+r.URL.Path)
		_, _ = w.Write([]byte(`{"name":"g","primary":"n2","pinned":"n2"}`))
	}))
	defer server.Close()
	cl, err := client.New(client.Config{Servers: []string{server.URL}})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	err = (&Cluster{Group: "g", client: cl}).MakePrimary(t.Context(), "n2")
	if got := strings.Join(asked, ", "); err != nil || got != "POST /v1/groups/g/primary, DELETE /v1/groups/g/primary" {
		t.Errorf("requested %s, %v", got, err)
	}
}

// The check finds copies that differ. It also fails if a copy could not be compared.
func TestDigestsThatDifferAreFound(t *testing.T) {
	equal := func() *client.Verification {
		return &client.Verification{Revision: 5, Equal: true, Partitions: []client.VerifiedPartition{
			{Node: "n1", Revision: 5, Digest: "aa"}, {Node: "n2", Revision: 5, Digest: "aa"}, {Node: "n3", Revision: 5, Digest: "aa"},
		}}
	}
	if c := CheckDigests(equal()); !c.OK {
		t.Errorf("equal copies: %+v", c)
	}
	for what, plant := range map[string]func(*client.Verification){
		"another digest":             func(v *client.Verification) { v.Partitions[1].Digest = "bb" },
		"another revision":           func(v *client.Verification) { v.Partitions[2].Revision = 4 },
		"a copy that does not serve": func(v *client.Verification) { v.Partitions[2] = client.VerifiedPartition{Node: "n3", Error: "down"} },
		"no copy":                    func(v *client.Verification) { v.Partitions = nil },
		"the cluster's word":         func(v *client.Verification) { v.Equal = false },
	} {
		v := equal()
		plant(v)
		if c := CheckDigests(v); c.OK {
			t.Errorf("%s: %+v", what, c)
		}
	}
}

func TestAnOlderNodeLacksARoute(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(http.ResponseWriter, *http.Request) {}))
	defer server.Close()
	c := &Cluster{http: *server.Client()}
	if _, err := c.Served(t.Context(), "batch", server.URL); err == nil || !strings.Contains(err.Error(), "has no route batch") {
		t.Errorf("got %v", err)
	}
}
