package node_test

import (
	"bytes"
	"compress/gzip"
	"crypto/sha256"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"

	"lockstep/router/api"
)

const chunkedBody = "Transfer-Encoding: chunked"

func tagOfFile(content string) string { return `"` + hashOfFile(content) + `"` }

func digestOfFile(content string) string {
	sum := sha256.Sum256([]byte(content))
	return "sha-256=:" + base64.StdEncoding.EncodeToString(sum[:]) + ":"
}

func checkFileMethods(c, other fileClient, folder string) {
	path, one, two := folder+"/a.txt", tagOfFile("one"), tagOfFile("two")
	c.get(path).is(404, "unknown_file")
	c.send("HEAD", path, "").has(404, "")
	c.put(path, "one", "If-Match: *").is(412, "changed")
	var info api.FileInfo
	created := c.put(path, "one", "Content-Type: text/plain", "If-None-Match: *").is(201)
	created.with("ETag: " + one)
	if created.into(&info); info.Path != path || info.Size != 3 || info.SHA256 != hashOfFile("one") || info.Type != "text/plain" || info.Expires != nil {
		c.t.Errorf("stored %+v", info)
	}
	for method, body := range map[string]string{"GET": "one", "HEAD": ""} {
		c.send(method, path, "").has(200, body).with("ETag: "+one, "Content-Type: text/plain", "Content-Length: 3", "Accept-Ranges: bytes",
			"Repr-Digest: "+digestOfFile("one"), "Last-Modified: "+info.Modified.Format(http.TimeFormat), "Lockstep-File-Expires: ",
			fmt.Sprint("Lockstep-File-Revision: ", info.Revision), "Content-Security-Policy: sandbox", "X-Content-Type-Options: nosniff")
		c.send(method, path, "", "If-None-Match: "+two+", W/"+one).has(304, "").with("ETag: " + one)
		c.send(method, path, "", "If-None-Match: "+two, "If-Match: "+one).has(200, body)
		c.send(method, path, "", "If-Match: "+two).is(412)
		// A proxy that compresses weakens the tag, which still names the content.
		c.send(method, path, "", "If-Match: W/"+one).has(200, body)
		c.send(method, path, "", "If-Match: W/"+two).is(412)
		// A 304 by date would hide a change within the second.
		c.send(method, path, "", "If-Modified-Since: Fri, 01 Jan 2100 00:00:00 GMT").has(200, body)
	}
	c.get(fmt.Sprint(path, "?consistency=session&min_revision=", info.Revision)).has(200, "one")
	c.get(path+"?consistency=session").is(400, "min_revision")
	c.put(path, "two", "If-None-Match: *").is(412, "exists already")
	c.put(path, "two", "If-Match: "+two).is(412, hashOfFile("one"))
	c.put(path, "two", "If-Match: "+one).is(200)
	other.get(path).has(200, "two").with("Content-Type: application/octet-stream")
	c.send("DELETE", path, "", "If-Match: "+one).is(412, "changed")
	removed := c.send("DELETE", path, "", "If-Match: "+two, "Idempotency-Key: "+folder).is(200, `"status":"removed"`)
	c.send("DELETE", path, "").is(404, "unknown_file")
	c.put(path, "three").is(201)
	other.send("DELETE", path, "", "If-Match: "+two, "Idempotency-Key: "+folder).has(200, removed.body)
	c.get(path).has(200, "three")
}

func checkFileRanges(c, _ fileClient, folder string) {
	const size = 2*filePiece + 10
	path, content := folder+"/a", fileContent(1, size)
	c.put(path, content).is(201)
	for asked, want := range map[string][2]int{
		"0-0": {0, 1}, "5-": {5, size}, "-3": {size - 3, size}, "-9999999": {0, size}, "262143-262144": {filePiece - 1, filePiece + 1},
		"262144-524287": {filePiece, 2 * filePiece}, "100-524290": {100, 2*filePiece + 3}, "524297-9999999": {size - 1, size},
	} {
		c.get(path, "Range: bytes="+asked, "If-Range: "+tagOfFile(content)).has(206, content[want[0]:want[1]]).
			with(fmt.Sprintf("Content-Range: bytes %d-%d/%d", want[0], want[1]-1, size), "ETag: "+tagOfFile(content))
	}
	c.get(path, fmt.Sprintf("Range: bytes=%d-", size)).is(416, "range_not_satisfiable").with(fmt.Sprint("Content-Range: bytes */", size))
	c.get(path, "Range: bytes=0-1", "If-Range: "+tagOfFile("other")).has(200, content)
	c.get(path, "Range: bytes=0-1,5-6").has(200, content)
	c.send("HEAD", path, "").has(200, "").with(fmt.Sprint("Content-Length: ", size))
}

func checkFileSizes(c, other fileClient, folder string) {
	want := api.FileUsage{Folder: folder}
	for _, size := range []int{0, 1, filePiece - 1, filePiece, filePiece + 1, 2 * filePiece} {
		content := fileContent(byte(size), size)
		var packed bytes.Buffer
		w := gzip.NewWriter(&packed)
		if _, err := w.Write([]byte(content)); err != nil || w.Close() != nil {
			c.t.Fatal("gzip failed")
		}
		for i, way := range [][2]string{{content, "Accept: */*"}, {content, chunkedBody}, {packed.String(), "Content-Encoding: gzip"}} {
			// A repeat gets the first answer, although its condition no longer holds.
			path := fmt.Sprintf("%s/%d-%d", folder, size, i)
			headers := []string{way[1], "Idempotency-Key: " + path, "If-None-Match: *"}
			first := c.put(path, way[0], headers...).is(201, hashOfFile(content))
			other.put(path, way[0], headers...).has(201, first.body)
			c.get(path).has(200, content)
			want.Files, want.Bytes = want.Files+1, want.Bytes+int64(size)
		}
	}
	c.uses(want)
}

func checkFileNames(c, other fileClient, folder string) {
	names := []string{"a b", "a+b", "100%", "%2F", "%20", "?#&=", "Ünï/文件", `"<\>"`, "...", ".x/files/schema", " ", "a", "a/b", "\uFFFD", strings.Repeat("%", 1023-len(folder))}
	for _, name := range names {
		path := url.PathEscape(folder + "/" + name)
		c.put(path, name).is(201)
		other.get(strings.ReplaceAll(path, "%2F", "/")).has(200, name)
	}
	var listed []string
	for _, f := range c.list("prefix=" + folder).Files {
		listed = append(listed, strings.TrimPrefix(f.Path, folder+"/"))
	}
	if slices.Sort(names); !slices.Equal(listed, names) {
		c.t.Errorf("listed %q, want %q", listed, names)
	}
	for _, name := range names {
		c.send("DELETE", url.PathEscape(folder+"/"+name), "").is(200)
	}
	for _, wrong := range []string{"a//b", "a/", "%2Fa", "a/../b", "a/%2e", "a%00", "a%0A", "%ff", strings.Repeat("a", 1025)} {
		for _, method := range []string{"PUT", "GET", "DELETE"} {
			c.send(method, wrong, "").is(400, "a path")
		}
	}
}

func checkFileRefusals(c, _ fileClient, folder string) {
	path := folder + "/a"
	for header, fix := range map[string]string{
		"Content-Range: bytes 0-3/4":                    "Idempotency-Key",
		"Content-Type: no type":                         "media type",
		"Content-Type: text/plain; name=\"\xff\"":       "media type",
		"Content-Type: a/" + strings.Repeat("b", 254):   "media type",
		"Content-Type: multipart/form-data; boundary=x": "not a form",
		"Content-Encoding: gzip":                        "gzip",
		"Content-MD5: AAAA":                             "not checked",
		"If-Unmodified-Since: yesterday":                "If-Match",
	} {
		c.put(path, "text", header).is(400, fix)
	}
	c.put(path+"?retain=0s", "text").is(400, "retain")
	c.put(path+"?retian=1d", "text").is(400, "retian")
	c.put(path, "text", "Idempotency-Key: "+folder, "Content-Range: bytes 0-3/4294967297").is(413, "too_large")
	c.put(path, "text", "Idempotency-Key: "+folder, "Content-Range: bytes 0-4/5", chunkedBody).is(400, "5 bytes")
	c.put(path, "text", "Idempotency-Key: "+folder, "Content-Range: bytes 0-2/3", chunkedBody).is(400, "3 bytes")
	c.send("POST", path, "text").is(405)
	c.put("/v1/groups/none/files/a", "text").is(404, "unknown_group")
	c.get("/v1/groups/none/files/a").is(404, "unknown_group")
	c.uses(api.FileUsage{Folder: folder, Uploads: 1}) // the bodies with wrong lengths have begun it
}

func checkFileHashes(c, _ fileClient, folder string) {
	path := folder + "/a"
	c.put(path, "old", "Content-Digest: "+digestOfFile("old")).is(201)
	for _, content := range []string{"", "new", fileContent(1, filePiece+1)} {
		c.put(path+"?sha256="+hashOfFile("other"), content).is(422, "checksum_mismatch", hashOfFile(content))
		key := fmt.Sprint("Idempotency-Key: ", folder, len(content))
		for range 2 {
			c.put(path, content, "Repr-Digest: "+digestOfFile("other"), key).is(422, "checksum_mismatch")
		}
	}
	// A client that hashes while it sends gives the hash last.
	key := "Idempotency-Key: late-" + folder
	c.put(path, "new", key, "Content-Range: bytes 0-2/*").is(202)
	c.put(path+"?sha256="+hashOfFile("other"), "", key, "Content-Range: bytes */3").is(422, "checksum_mismatch")
	c.get(path).has(200, "old")
	c.uses(api.FileUsage{Folder: folder, Files: 1, Bytes: 3})
}

// A repeat never undoes a later change.
func checkFileRepeats(c, other fileClient, folder string) {
	for _, size := range []int{10, filePiece + 10} {
		path, content := fmt.Sprint(folder, "/", size), fileContent(1, size)
		key := "Idempotency-Key: " + path
		first := c.put(path, content, key).is(201)
		c.put(path, "later").is(200)
		other.put(path, content, key).has(201, first.body)
		other.put(path, "", key, "Content-Range: bytes */*").has(201, first.body)
		c.put(path, content[5:], key, fmt.Sprintf("Content-Range: bytes 5-%d/%d", size-1, size)).has(201, first.body)
		c.put(path, fileContent(2, size), key).is(422, "idempotency_key_reused")
		c.put(path+"-2", content, key).is(422, "idempotency_key_reused")
		c.get(path).has(200, "later")
	}
	c.uses(api.FileUsage{Folder: folder, Files: 2, Bytes: 10})
}

func checkFileParts(c, other fileClient, folder string) {
	path, key := folder+"/a", "Idempotency-Key: "+folder
	const part = "Content-Range: bytes "
	c.put(path, "", key, part+"*/*").is(202, `"status":"incomplete"`, `"received":0`).with("Range: ")
	c.put(path, "x", key, part+"1-1/*").is(416, "range_not_satisfiable")
	c.put(path, "xxxxx", key, part+"0-4/*").is(202, `"received":5`)
	c.put(path, "abc", key, part+"0-2/*", "Content-Type: text/plain").is(202, `"received":3`).with("Range: bytes=0-2")
	other.put(path, "e", key, part+"4-4/*").is(416).with("Range: bytes=0-2")
	other.put(path, "bcde", key, part+"1-4/*").is(202, `"received":5`)
	c.put(path, "b", key, part+"1-1/*").is(202, `"received":5`)
	c.put(path, "", key, part+"*/4").is(409, "upload_conflict")
	c.put(path, "f", key, part+"5-5/7").is(202, `"received":6`)
	c.put(path, "g", key, part+"6-6/8").is(409, "upload_conflict")
	c.put(path, "g", key, part+"6-6/*").is(202, `"received":7`)
	c.get(path).is(404)
	c.uses(api.FileUsage{Folder: folder, Uploads: 1, UploadBytes: 7})
	other.put(path+"?sha256="+hashOfFile("abcdefg"), "", key, part+"*/7").is(201)
	c.get(path).has(200, "abcdefg").with("Content-Type: text/plain")
	c.put(folder+"/empty", "", key+"-empty", part+"*/0").is(201, hashOfFile(""))
	c.uses(api.FileUsage{Folder: folder, Files: 2, Bytes: 7})
}

// Nothing that a client has said or sent wrongly may be forgotten between the requests of an upload.
func checkFileDoubts(c, other fileClient, folder string) {
	path, key := folder+"/a", "Idempotency-Key: "+folder
	c.put(path, "12", key+"-hash", "Content-Range: bytes 0-1/4").is(202)
	other.put(path+"?sha256="+hashOfFile("1234"), "", key+"-hash", "Content-Range: bytes */*").is(202)
	c.put(path, "xx", key+"-hash", "Content-Range: bytes 2-3/4").is(422, "checksum_mismatch")

	c.put(path, "1234", key+"-used").is(201)
	other.put(path, "12xx", key+"-used", "Content-Range: bytes 0-3/4").is(422, "idempotency_key_reused")

	var packed bytes.Buffer
	z, _ := gzip.NewWriterLevel(&packed, gzip.NoCompression)
	_, _ = io.WriteString(z, fileContent(1, 3*filePiece))
	_ = z.Close()
	packed.Bytes()[1000] ^= 1
	c.put(path, packed.String(), key+"-packed", "Content-Encoding: gzip").is(400, "corrupt")
	other.put(path, "", key+"-packed", "Content-Range: bytes */*").is(202, `"received":0`)
}

func checkBrokenUploads(c, other fileClient, folder string) {
	const size = filePiece + 20_000
	content := fileContent(1, size)
	length := fmt.Sprint("Content-Length: ", size)
	chunk := func(n int) string { return fmt.Sprintf("%x\r\n%s\r\n", n, content[:n]) }
	for i, broken := range []struct {
		header, start string
		arrived       int
	}{
		{length, content[:size-1], size - 1},
		{length, content[:filePiece], filePiece},
		{length, content[:10_000], 10_000},
		{chunkedBody, chunk(10), 10},
		{chunkedBody, chunk(filePiece), filePiece},
		{chunkedBody, chunk(filePiece + 10), filePiece + 10},
		{chunkedBody, chunk(100)[:54], 50},
	} {
		path := fmt.Sprint(folder, "/", i)
		key := "Idempotency-Key: " + path
		c.breakOff(path, broken.start, broken.header).is(400)
		c.breakOff(path, broken.start, broken.header, key).is(400)
		other.get(path).is(404)
		other.put(path, "", key, "Content-Range: bytes */*").is(202, fmt.Sprintf(`"received":%d}`, broken.arrived))
		other.put(path, content[broken.arrived:], key, fmt.Sprintf("Content-Range: bytes %d-%d/%d", broken.arrived, size-1, size)).is(201)
		c.get(path).has(200, content)
	}
	// Nobody can continue an upload without a key, so it takes no room.
	c.uses(api.FileUsage{Folder: folder, Files: 7, Bytes: 7 * size})
}

func checkFilePages(c, _ fileClient, folder string) {
	for _, name := range []string{"/a", "/a/1", "/b", "/c", "x/d"} {
		c.put(folder+name, name).is(201)
	}
	var pages []string
	for after := ""; len(pages) < 5; {
		page, text := c.list("limit=2&prefix="+folder+"/&after="+after), ""
		for _, f := range page.Files {
			text += strings.TrimPrefix(f.Path, folder) + ";"
		}
		if pages, after = append(pages, text), page.Next; after == "" {
			break
		}
	}
	if want := []string{"/a;/a/1;", "/b;/c;"}; !slices.Equal(pages, want) {
		c.t.Errorf("the pages are %q, want %q", pages, want)
	}
	c.get(bankFiles+"?after=z&prefix="+folder).is(200, `"files":[]`)
	c.get(bankFiles+"?limit=1001").is(400, "limit")
	c.get(bankFiles+"?prefix=/a").is(400, "slash")
}
