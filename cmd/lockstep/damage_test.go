package main

import (
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"lockstep/cmd/lockstep/cli"
	"lockstep/txlog/testkit/wait"
)

// onlyNode is the only node of a cluster with authentication.
type onlyNode struct {
	t           *testing.T
	data, token string
	line        []string
	*process
}

func (n *onlyNode) start(more ...string) {
	n.line = serveNode(n.t, "n1", n.data)
	n.process = begin(n.t, append(slices.Clone(n.line), more...)...)
}

func (n *onlyNode) address() string { return n.line[slices.Index(n.line, "--http")+1] }

func (n *onlyNode) run(args ...string) string {
	n.t.Helper()
	return must(n.t, append(args, "--server", n.address(), "--token", n.token)...)
}

// status returns 0 if the node doesn't answer in time.
func (n *onlyNode) status(path, token string, limit time.Duration) int {
	rq, _ := http.NewRequestWithContext(n.t.Context(), "GET", "http://"+n.address()+path, nil)
	if token != "" {
		rq.Header.Set("Authorization", "Bearer "+token)
	}
	rs, err := (&http.Client{Timeout: limit, Transport: &http.Transport{DisableKeepAlives: true}}).Do(rq)
	if err != nil {
		return 0
	}
	defer rs.Body.Close()
	return rs.StatusCode
}

// serves waits until the node has the group's last row, or has ended.
func (n *onlyNode) serves(group string) bool {
	n.t.Helper()
	var limit time.Duration
	ended := func() bool { return zombie(n.cmd.Process.Pid) }
	wait.Until(n.t, "the node serves or ends", func() (string, bool) {
		limit += 50 * time.Millisecond // a request that comes too early waits for seconds
		return n.errs.String(), ended() || n.status("/v1/groups/"+group+"/tables/notes/rows?key=last", n.token, limit) == http.StatusOK
	})
	return !ended()
}

// followRemedy expects exit code 4 with one remedy, and follows that.
func (n *onlyNode) followRemedy() {
	n.t.Helper()
	code := n.end(syscall.SIGTERM)
	lines := strings.Split(strings.TrimSpace(n.errs.String()), "\n")
	last := lines[len(lines)-1]
	flag := regexp.MustCompile(`(--accept-loss) (\w+)`).FindStringSubmatch(last)
	if code != cli.ExitFinal || flag == nil || strings.Contains(last, "--replace") {
		n.t.Fatalf("exit code %d:\n%.3000s", code, &n.errs)
	}
	n.start(flag[1:]...)
}

// usedFolder returns a node that has two groups, and has run twice so that its log has tables.
func usedFolder(t *testing.T) *onlyNode {
	n := &onlyNode{t: t, data: t.TempDir()}
	note := func(group, id string, size int) {
		n.run("tx", group, "note", "id="+id, "text="+strings.Repeat("x", size), "more="+strings.Repeat("y", size))
	}
	schema := schemaFile(t, `
tables: {notes: {key: [id], columns: {id: {type: string}, text: {type: string}}}}
procedures: {note: {params: {id: string, text: string, more: string}, steps: [{insert: {table: notes, row: {id: params.id, text: params.text}}}]}}`)
	n.start("--check-every", "100ms")
	n.errs.await(t, "serving")
	ready(t, n.address())
	n.token = strings.TrimSpace(n.run("auth", "enable"))
	for _, group := range []string{"g", "other"} {
		n.run("group", "create", group, "--nodes", "n1")
		n.run("schema", "apply", group, schema)
	}
	note("g", "large", 100<<10) // its entry gets a file of its own
	note("other", "last", 1)
	n.run("verify", "g")
	n.end(syscall.SIGTERM)
	n.start()
	n.serves("other")
	note("g", "last", 1)
	if code := n.end(syscall.SIGTERM); code != 0 {
		t.Fatalf("exit code %d:\n%s", code, &n.errs)
	}
	return n
}

// kindsOfFiles returns the largest file of each kind. Names that differ only in numbers are of one kind.
func kindsOfFiles(t *testing.T, dir string) map[string]string {
	host, _ := os.Hostname()
	kinds, sizes := map[string]string{}, map[string]int64{}
	if err := fs.WalkDir(os.DirFS(dir), ".", func(path string, d fs.DirEntry, err error) error {
		if err != nil || d.IsDir() {
			return err
		}
		kind := regexp.MustCompile(`\d+`).ReplaceAllString(strings.Replace(path, "raft/"+host+"/", "raft/", 1), "N")
		info, err := d.Info()
		if err == nil && (kinds[kind] == "" || info.Size() > sizes[kind]) {
			kinds[kind], sizes[kind] = path, info.Size()
		}
		return err
	}); err != nil {
		t.Fatal(err)
	}
	return kinds
}

func (n *onlyNode) copyTo(t *testing.T) *onlyNode {
	c := &onlyNode{t: t, data: t.TempDir(), token: n.token}
	if err := os.CopyFS(c.data, os.DirFS(n.data)); err != nil {
		t.Fatal(err)
	}
	return c
}

// Whichever file is damaged, the node either serves or names a remedy. No row is lost, although no
// other node has one, and authentication stays on.
func TestSlowEachKindOfFileIsDamaged(t *testing.T) {
	t.Parallel()
	intact := usedFolder(t)
	kinds := kindsOfFiles(t, intact.data)
	names := strings.Join(slices.Sorted(maps.Keys(kinds)), " ") + " "
	for _, expected := range []string{"node.json ", "runs.json ", "logdb-N/N.log ", "logdb-N/N.sst ", "vN-N/N.sst ", ".large "} {
		if !strings.Contains(names, expected) {
			t.Errorf("the folder has no %s among %s", expected, names)
		}
	}
	for kind, path := range kinds {
		whole := readFile(t, filepath.Join(intact.data, path))
		damages := map[string][]byte{"missing": nil}
		if len(whole) > 0 {
			damages["cut"], damages["flipped"] = whole[:len(whole)/2], slices.Clone(whole)
			damages["flipped"][len(whole)/3] ^= 255
		}
		for how, content := range damages {
			t.Run(fmt.Sprint(kind, " ", how), func(t *testing.T) {
				t.Parallel()
				n := intact.copyTo(t)
				if err := os.Remove(filepath.Join(n.data, path)); err != nil {
					t.Fatal(err)
				}
				if content != nil {
					writeFileIn(t, n.data, path, string(content))
				}
				var status int
				works := func() bool { // it may also end after it has served
					if !n.serves("g") || !n.serves("other") {
						return false
					}
					status = n.status("/v1/groups", "", patience)
					return status != 0
				}
				if n.start(); !works() {
					if n.followRemedy(); !works() {
						t.Fatalf("after the remedy:\n%.3000s", &n.errs)
					}
				}
				if status != http.StatusUnauthorized {
					t.Errorf("a request without a token gets %d", status)
				}
				n.end(syscall.SIGKILL)
			})
		}
	}
}

// Nobody reads old entries again, until the log is shortened.
func TestSlowACompactionOfTheLogMeetsDamage(t *testing.T) {
	t.Parallel()
	n := usedFolder(t)
	n.start()
	n.serves("g")
	for i := range 8 {
		n.run("tx", "g", "note", fmt.Sprint("id=", i), "text=", "more="+strings.Repeat("z", 20<<10))
	}
	n.end(syscall.SIGTERM)
	n.start() // which moves these entries into a table
	n.serves("g")
	tables, _ := filepath.Glob(filepath.Join(n.data, "raft/*/*/logdb-*/*.sst"))
	for _, path := range tables {
		raw := string(readFile(t, path))
		if at := strings.Index(raw[len(raw)/2:], "zzzzzzzz"); at >= 0 {
			f, err := os.OpenFile(path, os.O_WRONLY, 0)
			if err != nil {
				t.Fatal(err)
			}
			_, err = f.WriteAt([]byte("!"), int64(len(raw)/2+at))
			if err := errors.Join(err, f.Close()); err != nil {
				t.Fatal(err)
			}
		}
	}
	wait.Until(t, "the node ends", func() (string, bool) {
		rq, _ := http.NewRequestWithContext(t.Context(), "POST", "http://"+n.address()+"/v1/groups/g/transactions", strings.NewReader(strings.Repeat(`{"steps": []}`+"\n", 1000)))
		rq.Header = http.Header{"Authorization": {"Bearer " + n.token}, "Content-Type": {"application/x-ndjson"}}
		if rs, err := (&http.Client{Transport: &http.Transport{DisableKeepAlives: true}}).Do(rq); err == nil {
			_, _ = io.Copy(io.Discard, rs.Body) // the node may end meanwhile
			rs.Body.Close()
		}
		return n.errs.String(), zombie(n.cmd.Process.Pid)
	})
	if n.followRemedy(); !n.serves("g") || !n.serves("other") {
		t.Fatalf("after the remedy:\n%.3000s", &n.errs)
	}
}

// A salvage keeps the former files, and no revision means two states. If a state is lost and the log
// can't replace it, the other groups continue, and that group can be deleted.
func TestSlowTheOnlyNodeSalvagesWhatItCan(t *testing.T) {
	t.Parallel()
	n := usedFolder(t)
	if err := os.RemoveAll(filepath.Join(n.data, "raft")); err != nil {
		t.Fatal(err)
	}
	n.start()
	n.serves("g")
	n.followRemedy()
	used := n.cmd.Args[len(n.cmd.Args)-2:]
	if !n.serves("g") || !n.serves("other") {
		t.Fatal(&n.errs)
	}
	var outcome struct{ Revision uint64 }
	if decode(t, n.run("tx", "g", "note", "id=next", "text=", "more=", "-o", "json"), &outcome); outcome.Revision < 1_000_000 {
		t.Errorf("the revision %d may have been used before", outcome.Revision)
	}
	if kept, _ := filepath.Glob(filepath.Join(n.data, "damaged/*/groups/*/*/*.sst")); len(kept) == 0 {
		t.Error("the former states were not kept")
	}
	n.end(syscall.SIGTERM)

	states, _ := filepath.Glob(filepath.Join(n.data, "groups/*")) // the catalog, g and other
	if len(states) != 3 || os.RemoveAll(filepath.Join(states[1], "v1-000001")) != nil {
		t.Fatalf("the states are %v", states)
	}
	if n.start(used...); n.serves("g") {
		t.Fatal("a used code has accepted another loss")
	}
	if n.followRemedy(); !n.serves("other") {
		t.Fatal(&n.errs)
	}
	n.errs.await(t, "nothing of a group can be read")
	n.run("group", "delete", "g", "--yes")
	ready(t, n.address())
}
