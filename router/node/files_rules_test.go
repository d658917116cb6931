package node_test

import (
	"bufio"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"
	"time"

	"lockstep/router/api"
)

// setFolder gives one folder settings, and waits until they apply.
func (c fileClient) setFolder(folder string, quota int64, more string) {
	c.t.Helper()
	c.put("/v1/groups/bank/settings", fmt.Sprintf(`{"file_folders": {%q: {"quota": %d%s}}}`, folder, quota, more)).is(200)
	awaits(c.t, "the folder's settings", func() bool { return c.list("prefix="+folder+"/").Usage.Quota == quota })
}

func checkFolderQuota(c, _ fileClient, folder string) {
	const quota = 3 * filePiece
	c.setFolder(folder, quota, "")
	large := fileContent(1, 2*filePiece)
	c.put(folder+"/a", large).is(201)
	c.put(folder+"/b", "x", "Idempotency-Key: "+folder, fmt.Sprint("Content-Range: bytes 0-0/", filePiece+1)).is(409, "quota_exceeded", "file_folders")
	c.put(folder+"/b", large[:filePiece+1], chunkedBody).is(409, "quota_exceeded")
	c.put(folder+"/b", large[:filePiece+1], chunkedBody, "Idempotency-Key: "+folder+"-again").is(409, "quota_exceeded") // it leaves nothing behind
	// Each piece is smaller than the file that it replaces, but all together are too large.
	c.put(folder+"/a", large+large[:filePiece+1], chunkedBody).is(409, "quota_exceeded")
	c.put(folder+"/a", large+large[:filePiece], chunkedBody).is(200)
	c.put(folder+"/b", "x").is(409, "quota_exceeded")
	c.put(folder+"-other/b", "x").is(201)
	c.uses(api.FileUsage{Folder: folder, Files: 1, Bytes: quota, Quota: quota})
}

func checkGroupQuota(c fileClient) {
	const small = "/v1/groups/small"
	c.send("POST", "/v1/groups", `{"name": "small", "nodes": ["n1"], "settings": {"file_quota": 10}}`).is(201)
	c.put(small+"/files/a", "123456").is(422, "no schema")
	c.send("DELETE", small+"/uploads/a?id=k", "").is(422, "no schema")
	c.put(small+"/schema", "{}", "Content-Type: application/json").is(201)
	c.put(small+"/files/a", "123456").is(201)
	c.put(small+"/files/b", "12345").is(409, "quota_exceeded", "file_quota")
	c.send("DELETE", small+"/files/a", "").is(200)
	c.put(small+"/files/b", "1234567890").is(201)
	c.get(small+"/files").is(200, `"usage":{"files":1,"bytes":10,"uploads":0,"upload_bytes":0,"quota":10}`)
}

// openUnread begins a download on a connection with a fixed buffer. The kernel may have grown that of a
// used connection until it takes the whole file.
func (c fileClient) openUnread(path string) *http.Response {
	c.t.Helper()
	conn, err := net.Dial("tcp", c.address)
	if err != nil {
		c.t.Fatal(err)
	}
	c.t.Cleanup(func() { _ = conn.Close() })
	if err := conn.(*net.TCPConn).SetReadBuffer(256 << 10); err != nil {
		c.t.Fatal(err)
	}
	fmt.Fprintf(conn, "GET %s HTTP/1.1\r\nHost: %s\r\n\r\n", bankFiles+path, c.address)
	rs, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		c.t.Fatal(err)
	}
	return rs
}

// A full folder deletes replaced content early. Its downloads then break off after right bytes.
func checkDownloadOfDeletedContent(c fileClient) {
	old := fileContent(1, 12<<20)
	c.setFolder("tight", int64(len(old)), "")
	c.put("tight/a", old).is(201)
	rs := c.openUnread("tight/a")
	defer rs.Body.Close()
	c.put("tight/a", "new").is(200)
	c.put("tight/a", "newer").is(200)
	if got, err := io.ReadAll(rs.Body); !errors.Is(err, io.ErrUnexpectedEOF) || !strings.HasPrefix(old, string(got)) {
		c.t.Errorf("the download has %d bytes, and ends with %v", len(got), err)
	}
}

// The file is larger than the buffers of a connection, so the nodes read its end after the changes.
func checkSlowDownloads(clients ...fileClient) {
	c, old := clients[0], fileContent(1, 12<<20)
	c.put("slow", old).is(201)
	var downloads []*http.Response
	for _, at := range clients {
		downloads = append(downloads, at.openUnread("slow")) //nolint:bodyclose // read closes it
	}
	c.put("slow", "new").is(200)
	c.get("slow", "Range: bytes=1-", "If-Match: "+tagOfFile(old)).is(412, "changed")
	c.send("DELETE", "slow", "").is(200)
	for _, rs := range downloads {
		readReply(c.t, "a slow download", rs).has(200, old)
	}
}

func checkFileRetention(c fileClient) {
	c.setFolder("logs", 1<<30, `, "retain": "1s"`)
	content := fileContent(1, 2*filePiece+1)
	var kept api.FileInfo
	c.put("logs/kept?retain=30d", "kept").is(201).into(&kept)
	if kept.Expires == nil || kept.Expires.Sub(kept.Modified) != 30*24*time.Hour {
		c.t.Fatalf("stored %+v", kept)
	}
	c.put("logs/short", content).is(201, `"expires"`)
	awaits(c.t, "the file expires", func() bool { return c.send("HEAD", "logs/short", "").status == 404 })
	c.get("logs/kept").has(200, "kept").with("Lockstep-File-Expires: " + kept.Expires.Format(time.RFC3339Nano))
	c.send("DELETE", "logs/kept", "").is(200)

	message := func(op, path, content string) string {
		return fmt.Sprintf(`{"op":%q,"path":%q,"sha256":%q,"size":%d}`, op, path, hashOfFile(content), len(content))
	}
	feed := c.get(fmt.Sprint("/v1/groups/bank/changes?follow=false&from=", kept.Revision), "Accept: application/x-ndjson").
		is(200, message("put", "logs/short", content), message("expire", "logs/short", content), message("remove", "logs/kept", "kept"))
	if strings.Count(feed.body, `"time"`) != strings.Count(feed.body, `"topic":"$files"`) || len(feed.body) > 2000 {
		c.t.Errorf("the feed has more than the changes of files: %.2000s", feed.body)
	}
}

// checkFileRights turns authentication on.
func checkFileRights(t *testing.T, nodes ...*member) {
	n1 := nodes[0]
	n1.must("PUT", "/v1/roles/clerk", `{"role": "clerk", "group": "bank", "files": {"read": ["forms/"], "write": ["receipts/2/"]}}`)
	n1.must("PUT", "/v1/roles/rows", `{"role": "rows", "group": "bank", "read": ["*"]}`)
	form := fileContent(1, filePiece+1)
	var secret api.FileInfo
	n1.files(t).put("forms/a", form).is(201)
	n1.files(t).put("secret", "text").is(201).into(&secret)
	n1.files(t).put("secret", "more").is(200)
	tokens, as := map[string]string{}, map[string]string{}
	for _, role := range []string{"admin", "writer", "reader", "operator", "clerk", "rows"} {
		tokens[role] = n1.grant("", "the-"+role, role)
		as[role] = bearer(tokens[role])
	}
	n1.enableAuthentication(tokens["admin"])
	session := n1.session(tokens["writer"], `{"role": "clerk"}`)
	feed := fmt.Sprint("/v1/groups/bank/changes?follow=false&from=", secret.Revision)
	for _, m := range nodes {
		c, own := m.files(t), "receipts/2/"+m.cfg.Name
		awaits(t, "the node asks for tokens", func() bool { return c.get("secret").status == 401 })
		c.put("secret", "x").is(401)
		for _, clerk := range []string{as["clerk"], bearer(session)} {
			c.get("forms/a", clerk).has(200, form)
			c.put(own, form, clerk).is(201)
			c.get(own, clerk).has(200, form)
			c.send("DELETE", own, "", clerk).is(200)
			c.put("forms/a", "x", clerk).is(403, "may not write")
			c.put("receipts/20/a", "", clerk, "Idempotency-Key: k", "Content-Range: bytes */*").is(403, "may not write")
			c.send("DELETE", "forms/a", "", clerk).is(403, "may not write")
			for _, path := range []string{"secret", "missing", "forms", bankFiles, bankFiles + "?prefix=forms"} {
				c.get(path, clerk).is(403, "may not read")
			}
			if c.list("prefix=forms/", clerk).Usage == nil || c.list("prefix=receipts/2/", clerk).Usage != nil {
				t.Error("the usage must be shown exactly to those who may read the whole folder")
			}
		}
		c.get("forms/a?access_token="+session).has(200, form)
		c.get("secret?access_token="+session).is(403, "may not read")
		c.get("secret?access_token="+tokens["reader"]).is(401, "only a session token")
		c.get("secret", as["reader"]).has(200, "more")
		for _, role := range []string{"reader", "operator", "rows"} {
			c.put("secret", "x", as[role]).is(403)
		}
		c.get("secret", as["operator"]).is(403)
		c.get("secret", as["rows"]).is(403)

		// An upload belongs to its caller.
		key := "Idempotency-Key: " + own
		c.put(own, "abc", as["clerk"], key, "Content-Range: bytes 0-2/6").is(202)
		c.put(own, "def", as["writer"], key, "Content-Range: bytes 3-5/6").is(416)
		checkUploadRights(c, as, bearer(session), own)

		c.get(feed, as["reader"]).is(200, hashOfFile("more"))
		c.get(feed+"&topics=$files", as["reader"]).is(200, hashOfFile("more"))
		c.get(feed+"&topics=$files", as["rows"]).is(403)
		if a := c.get(feed, as["rows"]).is(200); strings.Contains(a.body, "secret") {
			t.Errorf("a caller without files sees them in the feed: %s", a.body)
		}
	}
}
