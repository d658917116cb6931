package node_test

import (
	"bufio"
	"cmp"
	"crypto/sha256"
	"fmt"
	"io/fs"
	"math/rand/v2"
	"net"
	"net/http"
	"os"
	"strings"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/tasks"
)

const (
	bankFiles = "/v1/groups/bank/files/"
	filePiece = 256 << 10
)

// fileContent returns bytes that depend on the seed.
func fileContent(seed byte, size int) string {
	data := make([]byte, size)
	_, _ = rand.NewChaCha8([32]byte{seed}).Read(data) // it never fails
	return string(data)
}

func hashOfFile(content string) string { return fmt.Sprintf("%x", sha256.Sum256([]byte(content))) }

// fileClient sends requests for files to one node.
type fileClient struct {
	t       *testing.T
	address string
}

func (m *member) files(t *testing.T) fileClient { return fileClient{t, m.cfg.HTTP} }

// open sends a request. The path is that of a file of the bank, unless it begins with a slash.
// Headers have the form "Name: value".
func (c fileClient) open(method, path, body string, headers ...string) *http.Response {
	c.t.Helper()
	if !strings.HasPrefix(path, "/") {
		path = bankFiles + path
	}
	rs, err := roundTrip(c.t.Context(), http.DefaultClient, method, "http://"+c.address+path, strings.NewReader(body), headers...)
	if err != nil {
		c.t.Fatalf("%s %s %v: %v", method, path, headers, err)
	}
	return rs
}

func (c fileClient) send(method, path, body string, headers ...string) reply {
	c.t.Helper()
	return readReply(c.t, fmt.Sprintf("%s %.80s %v with %d bytes", method, path, headers, len(body)), c.open(method, path, body, headers...))
}

func (c fileClient) put(path, body string, headers ...string) reply {
	c.t.Helper()
	return c.send("PUT", path, body, headers...)
}

func (c fileClient) get(path string, headers ...string) reply {
	c.t.Helper()
	return c.send("GET", path, "", headers...)
}

// breakOff sends the start of a PUT and closes its side of the connection. The node has dealt with
// the request when it answers.
func (c fileClient) breakOff(path, start string, headers ...string) reply {
	c.t.Helper()
	conn, err := net.Dial("tcp", c.address)
	if err != nil {
		c.t.Fatal(err)
	}
	defer conn.Close()
	_, err = fmt.Fprintf(conn, "PUT %s HTTP/1.1\r\nHost: localhost\r\n%s\r\n\r\n%s", bankFiles+path, strings.Join(headers, "\r\n"), start)
	if err = cmp.Or(err, conn.(*net.TCPConn).CloseWrite()); err != nil {
		c.t.Fatal(err)
	}
	rs, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		c.t.Fatal(err)
	}
	return readReply(c.t, fmt.Sprint("a broken PUT of ", path, headers), rs)
}

func (c fileClient) list(query string, headers ...string) (list api.FileList) {
	c.t.Helper()
	c.get("/v1/groups/bank/files?"+query, headers...).is(200).into(&list)
	return list
}

// uses checks the usage of a folder.
func (c fileClient) uses(want api.FileUsage) {
	c.t.Helper()
	if got := c.list("prefix=" + want.Folder + "/").Usage; got == nil || *got != want {
		c.t.Errorf("the usage is %+v, want %+v", got, want)
	}
}

// The checks share a cluster. Only n1 has a copy at first.
func TestSlowFiles(t *testing.T) {
	t.Parallel()
	nodes := cluster(t, 2, 1)
	n1, n2 := nodes[0], nodes[1]
	for _, check := range []struct {
		name string
		run  func(c, other fileClient, folder string)
	}{
		{"methods", checkFileMethods}, {"ranges", checkFileRanges}, {"sizes", checkFileSizes}, {"names", checkFileNames},
		{"refusals", checkFileRefusals}, {"hashes", checkFileHashes}, {"repeats", checkFileRepeats}, {"parts", checkFileParts},
		{"broken", checkBrokenUploads}, {"doubts", checkFileDoubts}, {"pages", checkFilePages}, {"quota", checkFolderQuota},
		{"lists", checkFileTagLists}, {"dates", checkFileDates}, {"digests", checkFileDigests}, {"unfinished", checkUnfinishedUploads},
		{"window", checkUploadsInAWindow},
	} {
		t.Run(check.name+" with a copy", func(t *testing.T) { check.run(n1.files(t), n2.files(t), check.name+"1") })
		t.Run(check.name+" without a copy", func(t *testing.T) { check.run(n2.files(t), n1.files(t), check.name+"2") })
	}
	t.Run("slow downloads", func(t *testing.T) { checkSlowDownloads(n1.files(t), n2.files(t)) })
	t.Run("deleted content", func(t *testing.T) { checkDownloadOfDeletedContent(n1.files(t)) })
	t.Run("retention and feed", func(t *testing.T) { checkFileRetention(n2.files(t)) })
	t.Run("group quota", func(t *testing.T) { checkGroupQuota(n2.files(t)) })
	checkFileRights(t, n1, n2)
}

// Backups, forks and new copies have the files, and the uploads that can be continued.
func TestSlowFilesAreInEveryCopy(t *testing.T) {
	simulate(t, testFilesAreInEveryCopy)
}

func testFilesAreInEveryCopy(t *testing.T) {
	nodes := cluster(t, 2, 1)
	n1, c1, c2 := nodes[0], nodes[0].files(t), nodes[1].files(t)
	old, content := fileContent(1, filePiece+1), fileContent(2, 2*filePiece+7)
	var first api.FileInfo
	c1.put("a", old).is(201).into(&first)
	c1.put("a", content).is(200)
	c1.put("gone", old).is(201)
	c1.send("DELETE", "gone", "").is(200)
	c1.put("open", "abc", "Idempotency-Key: k", "Content-Range: bytes 0-2/6").is(202)

	n1.restore("/v1/groups/restored/restore?nodes=n2", []byte(n1.must("GET", "/v1/groups/bank/export", "")))
	n1.restore("/v1/groups/fork/restore?history=true&from=bank&nodes=n1", nil)
	n1.restore(fmt.Sprint("/v1/groups/then/restore?history=true&from=bank&nodes=n1&at=", first.Revision), nil)
	n1.must("POST", "/v1/groups/bank/partitions", `{"node": "n2"}`)
	c2.get("/v1/groups/then/files/a").has(200, old)
	for _, group := range []string{"restored", "fork", "bank"} {
		files := "/v1/groups/" + group + "/files/"
		c2.get(files+"a").has(200, content)
		c2.get(files+"gone").is(404, "unknown_file")
		c2.put(files+"open", "def", "Idempotency-Key: k", "Content-Range: bytes 3-5/6").is(201, hashOfFile("abcdef"))
		c2.get(files+"open").has(200, "abcdef")
	}
	if r := n1.verify(); !r.Equal || len(r.Partitions) != 2 {
		t.Errorf("the copies are %+v", r)
	}
	// Without a majority, only the new copy itself can answer.
	n1.crash()
	c2.get("a?consistency=local").has(200, content)
}

func TestFilesNeedTheirFormat(t *testing.T) {
	t.Parallel()
	c := cluster(t, 1, 1, func(cfg *node.Config) { node.KnowFormat(cfg, 5) })[0].files(t)
	const fix = "lockstep cluster format 6"
	c.put("a", "text").is(422, fix)
	c.put("a", "", "Idempotency-Key: k", "Content-Range: bytes */*").is(422, fix)
	c.send("DELETE", "a", "").is(422, fix)
	c.get("a").is(404, "unknown_file")
	c.put("/v1/groups/bank/settings", `{"file_quota": "1GiB"}`).is(422, fix)
	c.put("/v1/groups/bank/settings", `{"file_folders": {"logs": {"retain": "1d"}}}`).is(422, fix)
	c.send("POST", "/v1/groups", `{"name": "more", "nodes": ["n1"], "settings": {"file_quota": "1GiB"}}`).is(422, fix)
	c.put("/v1/roles/clerk", `{"role": "clerk", "files": {"read": ["*"]}}`).is(422, fix)
	c.put("/v1/roles/clerk", `{"role": "clerk", "read": ["accounts"]}`).is(201)
}

// Earlier versions can't read large entries beside the log store, so these wait for format 8.
func TestPiecesBypassTheLogStoreFromFormat8(t *testing.T) {
	t.Parallel()
	for format, want := range map[uint32]bool{7: false, 8: true} {
		m := cluster(t, 1, 1, func(cfg *node.Config) { node.KnowFormat(cfg, format) })[0]
		content := fileContent(1, 3*filePiece)
		m.files(t).put("a", content).is(201)
		if files, err := fs.Glob(os.DirFS(m.cfg.Data), "raft/*/*/*.large"); err != nil || len(files) > 0 != want {
			t.Errorf("format %d: the files of large entries are %v, %v", format, files, err)
		}
		m.crash()
		m.start()
		awaits(t, "the file is back", func() bool { return m.files(t).get("a").body == content })
	}
}

// Whoever copies the files that the feed names must be able to read them.
func TestTheFeedShowsVersionsOnlyToAdmins(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	path := tasks.ProgramPath("web", hashOfFile("a"))
	m.files(t).put(path, "a").is(201)
	m.files(t).put("notes", "a").is(201)
	admin, writer := m.grant("", "ann", "admin"), m.grant("", "bob", "writer")
	m.enableAuthentication(admin)
	for _, token := range []string{admin, writer} {
		for _, filter := range []string{"", "&topics=$files"} {
			_, text := m.as(token, "GET", "/v1/groups/bank/changes?from=0&follow=false"+filter, "")
			if !strings.Contains(text, `"path":"notes"`) || strings.Contains(text, path) != (token == admin) {
				t.Errorf("admin: %v, filter %q: %s", token == admin, filter, text)
			}
		}
	}
}
