package node_test

import (
	"bytes"
	"fmt"
	"net"
	"net/http"
	"strings"
	"time"

	"lockstep/router/api"
	"lockstep/router/compress"
)

// RFC 9110, 13.1.1: If-Match holds if any of its tags matches strongly.
func checkFileTagLists(c, other fileClient, folder string) {
	path, one, two, three := folder+"/a", tagOfFile("one"), tagOfFile("two"), tagOfFile("three")
	either, key := "If-Match: "+two+`, "a,b", `+one, "Idempotency-Key: "+folder
	c.put(path, "one", either).is(412, "changed")
	c.put(path, "one").is(201)
	c.put(path, "two", "If-Match: "+two+", "+three).is(412, hashOfFile("one"))
	c.put(path, "two", "If-Match: "+two+", W/"+one).is(412)
	first := c.put(path, "three", either, key).is(200)
	other.put(path, "three", either, key).has(200, first.body)
	c.breakOff(path, "one", "Content-Length: 3", "If-Match: "+two, "If-Match: "+three).is(200)
	c.send("DELETE", path, "", "If-Match: "+two+", "+three).is(412)
	removed := c.send("DELETE", path, "", either, key+"-removed").is(200)
	c.put(path, "two").is(201)
	other.send("DELETE", path, "", either, key+"-removed").has(200, removed.body)
	c.get(path).has(200, "two")
}

// RFC 9110, 13.1.4.
func checkFileDates(c, other fileClient, folder string) {
	since := func(t time.Time) string { return "If-Unmodified-Since: " + t.UTC().Format(http.TimeFormat) }
	path, key, long := folder+"/a", "Idempotency-Key: "+folder, since(time.Unix(0, 0))
	var info api.FileInfo
	created := c.put(path, "one", long, key).is(201) // what doesn't exist has no date
	other.put(path, "one", long, key).has(201, created.body)
	created.into(&info)
	before := since(info.Modified.Add(-time.Second))
	for _, method := range []string{"GET", "HEAD", "PUT", "DELETE"} {
		c.send(method, path, "", before).is(412)
	}
	c.put(path, fileContent(1, filePiece+1), before).is(412, "changed")
	c.get(path, before, "Range: bytes=1-", "If-None-Match: "+tagOfFile("one")).is(412)
	c.get(path, before, "If-Match: "+tagOfFile("one")).has(200, "one")
	c.get(path, "If-Unmodified-Since: yesterday").has(200, "one")
	c.get(path, since(info.Modified)).has(200, "one")
	c.put(path, "two", since(info.Modified)).is(200)
	c.put(path, "three", long, "If-Match: "+tagOfFile("two")).is(200).into(&info)
	removed := c.send("DELETE", path, "", since(info.Modified), key+"-removed").is(200)
	other.send("DELETE", path, "", since(info.Modified), key+"-removed").has(200, removed.body)
	c.send("DELETE", path, "", long).is(404, "unknown_file")
}

func packFile(encoding compress.Encoding, content string) string {
	var coders compress.Coders
	var packed bytes.Buffer
	w := coders.NewWriter(encoding, &packed)
	_, _ = w.Write([]byte(content)) // a buffer takes everything
	_ = w.Finish()
	w.Release()
	return packed.String()
}

// withTrailer sends a body in one chunk, and a field after it.
func (c fileClient) withTrailer(path, body, trailer string, headers ...string) reply {
	c.t.Helper()
	name, _, _ := strings.Cut(trailer, ":")
	return c.breakOff(path, fmt.Sprintf("%x\r\n%s\r\n0\r\n%s\r\n\r\n", len(body), body, trailer), append(headers, chunkedBody, "Trailer: "+name)...)
}

// RFC 9530: a digest covers the compressed bytes, and may be in the trailer.
func checkFileDigests(c, other fileClient, folder string) {
	path, wrong := folder+"/a", digestOfFile("other")
	c.put(path, "old").is(201)
	for _, content := range []string{"small", fileContent(1, filePiece+1)} {
		for _, field := range []string{"Repr-Digest: ", "Content-Digest: "} {
			c.withTrailer(path, content, field+wrong).is(422, "checksum_mismatch")
			c.withTrailer(folder+"/b", content, field+digestOfFile(content), "Idempotency-Key: "+folder+field[:4]+fmt.Sprint(len(content))).is(201)
			c.send("DELETE", folder+"/b", "").is(200)
			for name, encoding := range map[string]compress.Encoding{"gzip": compress.Gzip, "zstd": compress.Zstd} {
				packed, coding := packFile(encoding, content), "Content-Encoding: "+name
				c.put(path, packed, coding, field+wrong).is(422, "checksum_mismatch")
				c.withTrailer(path, packed, field+wrong, coding).is(422, "checksum_mismatch")
				c.put(folder+"/b?sha256="+hashOfFile(content), packed, coding, field+digestOfFile(packed)).is(201, hashOfFile(content))
				c.withTrailer(folder+"/b", packed, field+digestOfFile(packed), coding).is(200, hashOfFile(content))
				c.put(folder+"/b", packed, coding, "Repr-Digest: "+digestOfFile(content)).is(200)
				c.send("DELETE", folder+"/b", "").is(200)
			}
		}
	}
	c.withTrailer(path+"?sha256="+hashOfFile("new"), "new", "Repr-Digest: "+wrong).is(422, "checksum_mismatch")
	c.withTrailer(path, "new", "Repr-Digest: sha-256=:short:").is(400, "BASE64")

	key := "Idempotency-Key: " + folder
	c.withTrailer(path, "ab", "Content-Digest: "+wrong, key, "Content-Range: bytes 0-1/4").is(422, "checksum_mismatch")
	c.withTrailer(path, "ab", "Content-Digest: "+digestOfFile("ab"), key, "Content-Range: bytes 0-1/4").is(202)
	c.withTrailer(path, "cd", "Repr-Digest: "+wrong, key, "Content-Range: bytes 2-3/4").is(422, "checksum_mismatch")

	long := packFile(compress.Gzip, fileContent(1, filePiece+1))
	for range 2 {
		c.put(folder+"/b", long, key+"-long", "Content-Encoding: gzip", "Repr-Digest: "+digestOfFile(long)).is(201, hashOfFile(fileContent(1, filePiece+1)))
	}
	c.send("DELETE", folder+"/b", "").is(200)

	// The digest of a body that broke off still guards its continuation.
	packed := packFile(compress.Gzip, fileContent(1, 2*filePiece))
	c.breakOff(path, packed[:len(packed)-1000], key+"-cut", "Content-Encoding: gzip", fmt.Sprint("Content-Length: ", len(packed)), "Repr-Digest: "+wrong).is(400)
	other.put(path, fileContent(1, 2*filePiece)[1:], key+"-cut", fmt.Sprintf("Content-Range: bytes 1-%d/%d", 2*filePiece-1, 2*filePiece)).is(422, "checksum_mismatch")

	checkDigestOfStalledBody(c, other, path)

	c.get(path).has(200, "old")
	c.uses(api.FileUsage{Folder: folder, Files: 1, Bytes: 3})
	c.withTrailer(path, "new", "Repr-Digest: sha-512=:AAAA:").is(200) // a recipient may ignore an algorithm
}

// A node that crashes can't tell the log anything more, so the digest must be there with the first piece.
func checkDigestOfStalledBody(c, other fileClient, path string) {
	content, key := fileContent(1, 2*filePiece), "Idempotency-Key: stalled-"+hashOfFile(path)
	packed := packFile(compress.Gzip, content)
	conn, err := net.Dial("tcp", c.address)
	if err != nil {
		c.t.Fatal(err)
	}
	defer conn.Close()
	fmt.Fprintf(conn, "PUT %s HTTP/1.1\r\nHost: localhost\r\n%s\r\nContent-Encoding: gzip\r\nContent-Length: %d\r\nRepr-Digest: %s\r\n\r\n%s",
		bankFiles+path, key, len(packed), digestOfFile(content), packed[:len(packed)-1000])
	awaits(c.t, "the first piece", func() bool { return len(other.uploads("prefix="+path).Uploads) == 1 })
	rest := fmt.Sprintf("Content-Range: bytes %d-%d/%d", filePiece, 2*filePiece-1, 2*filePiece)
	other.put(path, fileContent(2, filePiece), key, rest).is(422, "checksum_mismatch")
}
