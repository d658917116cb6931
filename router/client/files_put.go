package client

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"strconv"
	"strings"
	"time"
)

// probeBytes limits the first request after a failure. A node that refuses a long body closes the
// connection, and its answer can get lost in that.
const probeBytes = 128 << 10

// PutFileOptions are the options of Files.Put. All are optional.
type PutFileOptions struct {
	Type string // media type; empty: application/octet-stream
	// Size is that of the content. With it, a file that exceeds a limit is refused at once, and
	// content of another size is not stored. 0: unknown.
	Size   int64
	SHA256 string // store the content only if it has this hash

	IfMatch  string        // only replace a file with this SHA-256
	IfAbsent bool          // only create a file
	Retain   time.Duration // remove the file after this time; 0: as its folder's settings say

	// Key names the upload. Empty means a new one, which an error has as its ID. Put with the same
	// key, path and whole content continues the upload within an hour, or returns its result. If the
	// content differs from what has arrived, Put fails and stores nothing.
	Key string

	// Progress is called as data is sent, never concurrently. It must not block.
	Progress func(FileProgress)
}

// FileProgress says how far an upload is.
type FileProgress struct {
	Bytes   int64 // read and sent; it goes back after a failure
	Skipped int64 // the part of Bytes that an earlier call has sent
}

// Put stores content as a file. The file appears or changes only when all of the content has
// arrived and its SHA-256 is verified. If a node fails, Put continues at the next one. It keeps at
// most 8 MiB of the content in memory, and makes its requests fit the caller's max_bytes.
//
// Config.Timeout limits the time without progress, and only ctx limits the whole call. If ctx ends
// during a Read of the content, Put doesn't wait for that Read. An error of the content is returned
// wrapped, and leaves the file unchanged. Without a Key, such an error or a final refusal cancels
// the upload.
func (f *Files) Put(ctx context.Context, path string, content io.Reader, o PutFileOptions) (*FileInfo, error) {
	if err := refuseSideWrite(); err != nil {
		return nil, err
	}
	ctx = f.client.KeepCaller(ctx)
	target, err := f.locate(path, o.SHA256, o.IfMatch)
	if err != nil {
		return nil, err
	}
	if o.Size < 0 || o.Retain < 0 || strings.ContainsAny(o.Type+o.Key, "\r\n\x00") {
		return nil, fileProblem(http.StatusBadRequest, "malformed", "the size and the retention can't be negative, and the type and the key are one line each")
	}
	u := &upload{transfer: f.client.newTransfer(cmp.Or(o.Key, NewID())), target: target, o: o, in: newFileInput(content), unsure: o.Key != "", most: filePartBytes}
	for u.stored == nil || !u.in.last {
		if err := u.step(ctx); err != nil {
			if u.isDeadEnd(err) {
				f.abandon(ctx, path, u.key)
			}
			return nil, err
		}
	}
	if u.stored.SHA256 != u.in.hash() {
		return nil, u.stop(http.StatusUnprocessableEntity, "idempotency_key_reused", "this key has stored other content: use a new key for each upload")
	}
	u.report(u.stored.Size)
	return u.stored, nil
}

// upload is the state of one Put.
type upload struct {
	*transfer
	target string
	o      PutFileOptions
	in     *fileInput

	received int64     // what the group has, according to the last answer
	stored   *FileInfo // the result, once the upload has finished
	unsure   bool      // received may be wrong
	began    bool      // this call has sent data
	skipped  int64
	probing  bool
	most     int // bytes in a request
	// strays counts the failed requests. A slow node may still run one, and disturb a later one.
	strays int
}

// step does the next thing that the upload needs. Its errors are final.
func (u *upload) step(ctx context.Context) error {
	switch in := u.in; {
	case u.unsure:
		return u.send(ctx, u.question())
	case !in.last && (u.stored != nil || u.received >= in.end()):
		return u.read(ctx)
	case u.received > in.end():
		return u.stop(http.StatusConflict, "upload_conflict", "the upload has %d bytes, but the content has only %d: use a new key", u.received, in.end())
	case u.received < in.offset:
		if u.ambiguous || !in.rewind() {
			return u.stop(http.StatusRequestedRangeNotSatisfiable, "range_not_satisfiable",
				"the group has only %d of the %d bytes sent, after a recovery, a failover or an hour's pause: upload the file again", u.received, in.offset)
		}
		return nil
	}
	return u.send(ctx, u.nextPart())
}

func (u *upload) stop(status int, code, format string, args ...any) error {
	return u.refused(fileProblem(status, code, format, args...), false)
}

// read reads the next part of the content, and checks it before any of it is sent.
func (u *upload) read(ctx context.Context) error {
	in := u.in
	if !u.began {
		u.skipped = in.end()
		u.report(u.skipped)
	}
	switch err := in.next(ctx); {
	case ctx.Err() != nil:
		return u.abandoned(ctx)
	case err != nil:
		return contentError{err}
	case u.o.Size > 0 && (in.last && in.end() != u.o.Size || !in.last && in.end() >= u.o.Size):
		return u.stop(http.StatusConflict, "upload_conflict", "the content doesn't have the %d bytes that were announced: has it changed?", u.o.Size)
	case in.last && u.o.SHA256 != "" && !strings.EqualFold(u.o.SHA256, in.hash()):
		return u.stop(http.StatusUnprocessableEntity, "checksum_mismatch", "the content has the SHA-256 %s, not %s", in.hash(), u.o.SHA256)
	}
	return nil
}

func (u *upload) report(bytes int64) {
	if u.o.Progress != nil {
		u.o.Progress(FileProgress{Bytes: bytes, Skipped: min(u.skipped, bytes)})
	}
}

// question returns the request that asks what has arrived.
func (u *upload) question() *call {
	return &call{method: http.MethodPut, path: u.target, header: http.Header{"Idempotency-Key": {u.key}, "Content-Range": {"bytes */*"}}}
}

// nextPart returns the request with the data that the group lacks. The one that finishes the upload
// has the hash of all content. So parts of different content never become a file.
func (u *upload) nextPart() *call {
	in, r := u.in, u.question()
	if !u.began {
		u.began, u.skipped = true, u.received
	}
	r.query, r.contentType = url.Values{}, cmp.Or(u.o.Type, "application/octet-stream")
	r.body = in.data[u.received-in.offset:]
	if r.body = r.body[:min(len(r.body), u.most)]; u.probing {
		r.body = r.body[:min(len(r.body), probeBytes)]
	}
	end, size := u.received+int64(len(r.body)), "*"
	if r.write = in.last && end == in.end(); r.write {
		r.query.Set("sha256", in.hash())
		size = strconv.FormatInt(end, 10)
	} else if u.o.Size > 0 {
		size = strconv.FormatInt(u.o.Size, 10)
	}
	switch {
	case r.write && u.received == 0:
		r.header.Del("Content-Range")
	case len(r.body) == 0:
		r.header.Set("Content-Range", "bytes */"+size)
	default:
		r.header.Set("Content-Range", fmt.Sprintf("bytes %d-%d/%s", u.received, end-1, size))
	}
	setTag(r.header, "If-Match", u.o.IfMatch)
	if u.o.IfAbsent {
		r.header.Set("If-None-Match", "*")
	}
	if u.o.Retain > 0 {
		r.query.Set("retain", durationText(u.o.Retain))
	}
	return r
}

// send makes one attempt. After a failure, the next request asks what has arrived.
func (u *upload) send(ctx context.Context, r *call) error {
	from, asks := u.received, u.unsure
	r.read = func(a *answer) error { return u.learn(a, asks) }
	err := u.exchange(ctx, r, func(n int64) { u.report(from + n) })
	if err == nil {
		if u.unsure, u.probing = false, u.probing && asks; u.received > from || u.stored != nil {
			u.progressed()
		}
		u.reached = true
		return nil
	}
	if u.unsure = true; u.shrinks(err, len(r.body)) {
		return nil
	}
	var p *Problem
	if errors.As(err, &p) && !asks && p.Revision == 0 && u.strays > 0 && (p.Code == "upload_conflict" || p.Code == "range_not_satisfiable") {
		u.strays--
		return nil
	}
	if !asks && !neverSent(err) {
		u.strays, u.probing = u.strays+1, true
	}
	return u.failed(ctx, r, err)
}

// learn reads a 2xx answer.
func (u *upload) learn(a *answer, asked bool) error {
	var said struct {
		FileInfo
		Received *int64
		MaxBytes int `json:"max_bytes"`
	}
	switch err := json.Unmarshal(a.body, &said); {
	case err == nil && a.status != http.StatusAccepted && isSHA256(said.SHA256):
		u.stored = &said.FileInfo
	case err == nil && a.status == http.StatusAccepted && said.Received != nil && (*said.Received > u.received || asked && *said.Received >= 0):
		u.received = *said.Received
		u.fit(said.MaxBytes)
	default:
		return errors.New("the answer is neither a file nor the progress of an upload: " + excerpt(a.body))
	}
	return nil
}
