//go:build clients

package conformance

import (
	"bytes"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockstep/router/client"
	"lockstep/txlog/testkit/wait"
)

// goManualBlock returns the first code block in this language of the Go client's manual.
func goManualBlock(t *testing.T, language string) string {
	t.Helper()
	manual, err := os.ReadFile("../README.md")
	if err != nil {
		t.Fatal(err)
	}
	_, rest, _ := strings.Cut(string(manual), "```"+language+"\n")
	block, _, found := strings.Cut(rest, "```")
	if !found {
		t.Fatalf("router/client/README.md has no block of %s", language)
	}
	return block
}

// The test follows the manual word for word, in an empty folder beside the repository.
func TestAGoProgramOutsideTheRepository(t *testing.T) {
	c := startCluster(t, clusterOptions{})
	c.requireTokens(t)
	c.Token = c.createToken(t, "hello", "writer@bank")
	dir := filepath.Join(t.TempDir(), "hello")
	if err := os.Mkdir(dir, 0o700); err != nil {
		t.Fatal(err)
	}
	if err := os.Symlink(repository(t), filepath.Join(dir, "..", "lockstep")); err != nil {
		t.Fatal(err)
	}
	if err := os.WriteFile(filepath.Join(dir, "main.go"), []byte(goManualBlock(t, "go")), 0o600); err != nil {
		t.Fatal(err)
	}
	// With the known checksums, go mod tidy needs no network.
	if err := os.WriteFile(filepath.Join(dir, "go.sum"), []byte(textOfFile(t, repository(t, "go.sum"))), 0o600); err != nil {
		t.Fatal(err)
	}
	shell := func(commands string, env ...string) (stdout, stderr string, err error) {
		cmd := exec.CommandContext(t.Context(), "sh", "-ec", commands)
		var complaints bytes.Buffer
		cmd.Dir, cmd.Env, cmd.Stderr = dir, append(c.env(), env...), &complaints
		out, err := cmd.Output()
		return string(out), complaints.String(), err
	}
	out, complaints, err := shell(goManualBlock(t, "sh"))
	if want := goManualBlock(t, "text"); err != nil || out != want {
		t.Fatalf("the commands ended (%v) with\n%s%s\nwant\n%s", err, complaints, out, want)
	}

	// Go reads the variable once per process, so only another process can test it. The server's name
	// is reserved and never looked up, because the proxy answers itself.
	t.Run("HTTP_PROXY", func(t *testing.T) {
		proxy := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			http.Error(w, "no access to "+r.URL.Host, http.StatusForbidden)
		}))
		defer proxy.Close()
		if _, complaints, err := shell("go build"); err != nil {
			t.Fatal(err, complaints)
		}
		withPassword := "http://ann:hunter2@" + proxy.Listener.Addr().String()
		_, complaints, err := shell("./hello", "LOCKSTEP_SERVER=node.invalid:7400",
			"HTTP_PROXY="+withPassword, "http_proxy="+withPassword, "NO_PROXY=", "no_proxy=")
		if err == nil || !strings.Contains(complaints, "no access to node.invalid:7400") ||
			!strings.Contains(complaints, "through the proxy "+proxy.URL) || strings.Contains(complaints, "hunter2") {
			t.Errorf("want an error that names the proxy without its password, got %v: %s", err, complaints)
		}
	})
}

// The client's own tests use mocks. This one shows that it and the nodes agree.
func TestTheGoClientCompresses(t *testing.T) {
	c := startCluster(t, clusterOptions{})
	owner := strings.Repeat("Ann", 400)
	for _, encoding := range []string{client.Gzip, client.Zstd} {
		cl, err := client.New(client.Config{Servers: c.urls(), Compression: encoding,
			OnRetry: func(_ string, err error) { t.Errorf("%s: %v", encoding, err) }})
		if err != nil {
			t.Fatal(err)
		}
		defer cl.Close()
		deposit := fmt.Appendf(nil, `{"procedure":"deposit","params":{"id":%q,"amount":1}}`, encoding)
		opened, err := cl.Transact(t.Context(), c.Group, fmt.Appendf(nil, `{"procedure":"open","params":{"id":%q,"owner":%q,"balance":0}}`, encoding, owner), "")
		if err != nil || !strings.Contains(string(opened.Result), owner) {
			t.Fatalf("%s: %v", encoding, err)
		}
		// Each line is sent only after the event of the previous one, so a buffer on the way would block.
		s := cl.Stream(t.Context(), c.Group, client.StreamOptions{})
		defer s.Close()
		ctx, cancel := context.WithTimeout(t.Context(), wait.Patience)
		defer cancel()
		due := opened.Revision
		for event, err := range cl.Changes(ctx, c.Group, client.ChangesOptions{From: due - 1}) {
			if err != nil || event.Revision != due {
				t.Fatalf("%s: the feed has %v, %v, want revision %d", encoding, event, err, due)
			}
			if due >= opened.Revision+3 {
				break
			}
			if err := s.Send(deposit); err != nil {
				t.Fatal(err)
			}
			line, err := s.Recv()
			if err != nil || line.Outcome == nil {
				t.Fatalf("%s: the stream has %v, %v", encoding, line, err)
			}
			due = line.Outcome.Revision
		}
	}
}

func TestTheGoClientIssuesSessions(t *testing.T) {
	c := startCluster(t, clusterOptions{})
	c.requireTokens(t)
	session, err := c.client(t).Session(t.Context(), client.SessionOptions{Role: "reader", Expires: time.Hour})
	if err != nil {
		t.Fatal(err)
	}
	if left := time.Until(session.Expires); session.Caller != "admin" || session.Role != "reader" || left < 30*time.Minute || left > time.Hour+time.Second {
		t.Errorf("the session of %q has the role %q for %v", session.Caller, session.Role, left)
	}
	c.Token = session.Token
	reader := c.client(t)
	if _, err := reader.Rows(t.Context(), c.Group, "accounts", client.PageOptions{}); err != nil {
		t.Errorf("a read: %v", err)
	}
	open := []byte(`{"procedure":"open","params":{"id":"ann","owner":"Ann","balance":1}}`)
	if _, err := reader.Transact(t.Context(), c.Group, open, ""); !client.HasCode(err, "forbidden") {
		t.Errorf("a write: %v", err)
	}
}
