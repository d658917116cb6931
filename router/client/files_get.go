package client

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"hash"
	"io"
	"io/fs"
	"net/http"
	"strconv"
	"strings"
	"time"
)

// ErrNotModified is the error of Files.Get for a file that has the hash IfNoneMatch.
var ErrNotModified = errors.New("client: the file is not modified")

// GetFileOptions are the options of Files.Get. The zero value reads the whole file.
type GetFileOptions struct {
	ReadOptions
	Offset int64 // the first byte to read; -N: the last N bytes
	Length int64 // the most bytes to read; 0: up to the end

	IfMatch     string // fail with the code "changed" unless the file has this SHA-256
	IfNoneMatch string // fail with ErrNotModified if the file has this SHA-256
}

// FileReader reads the content of one version of a file. If a node fails, it continues at the next.
// It verifies the SHA-256 of a whole file before it returns the last bytes, so trust the content
// only after io.EOF. Close may be called during a Read.
type FileReader struct {
	// Info describes the whole file. Modified has whole seconds.
	Info FileInfo
	// Offset and Length are the range that Read returns.
	Offset, Length int64

	transfer *transfer
	ctx      context.Context
	cancel   context.CancelCauseFunc
	call     *call
	body     io.ReadCloser // nil between attempts
	watchdog *watchdog
	read     int64
	sum      hash.Hash // nil unless the range is the whole file
	err      error
}

// Get begins to read a file. The caller must close the reader. Config.Timeout limits the time that
// a Read waits for data, and only ctx limits the whole download.
func (f *Files) Get(ctx context.Context, path string, o GetFileOptions) (*FileReader, error) {
	ctx = f.client.withCaller(ctx)
	target, err := f.locate(path, o.IfMatch, o.IfNoneMatch)
	if err != nil {
		return nil, err
	}
	// Ranges and lengths are about the stored bytes, so no proxy may compress them.
	ask := &call{method: http.MethodGet, path: target, query: o.values(), header: http.Header{"Accept-Encoding": {"identity"}}}
	switch {
	case o.Length < 0 || o.Offset < 0 && o.Length > 0:
		return nil, fileProblem(http.StatusBadRequest, "malformed", "the length can't be negative, and a negative offset reads up to the end")
	case o.Offset < 0:
		ask.header.Set("Range", fmt.Sprintf("bytes=%d", o.Offset))
	case o.Length > 0:
		ask.header.Set("Range", fmt.Sprintf("bytes=%d-%d", o.Offset, uint64(o.Offset)+uint64(o.Length)-1))
	case o.Offset > 0:
		ask.header.Set("Range", fmt.Sprintf("bytes=%d-", o.Offset))
	}
	setTag(ask.header, "If-Match", o.IfMatch)
	setTag(ask.header, "If-None-Match", o.IfNoneMatch)
	r := &FileReader{transfer: f.client.transferOf("", ask), call: ask}
	r.ctx, r.cancel = context.WithCancelCause(ctx)
	if err := r.connect(func(resp *http.Response) error { return r.describe(resp, path, &o) }); err != nil {
		r.cancel(nil)
		return nil, err
	}
	if r.Length == r.Info.Size {
		r.sum = sha256.New()
	}
	if o.Consistency != "" && o.Consistency != "linearizable" { // the next node may not have the file yet
		ask.query = ReadOptions{Consistency: "session", MinRevision: r.Info.Revision}.values()
	}
	setTag(ask.header, "If-Match", r.Info.SHA256)
	return r, nil
}

// connect makes attempts until check accepts the head of an answer.
func (r *FileReader) connect(check func(*http.Response) error) error {
	for {
		err := r.attempt(check)
		if err == nil || errors.Is(err, ErrNotModified) {
			return err
		}
		if err = r.transfer.failed(r.ctx, r.call, err); err != nil {
			return err
		}
	}
}

func (r *FileReader) attempt(check func(*http.Response) error) error {
	t, c := r.transfer, r.transfer.client
	req, w, err := t.begin(r.ctx, r.call)
	if err != nil {
		return err
	}
	resp, err := c.send(req)
	if err != nil {
		w.release()
		return fmt.Errorf("GET %s: %w", c.servers[t.server]+r.call.path, err)
	}
	r.body, r.watchdog = resp.Body, w
	if resp.StatusCode == http.StatusNotModified && req.Header.Get("If-None-Match") != "" {
		err = ErrNotModified
	} else if resp.StatusCode/100 != 2 {
		_, err = c.readAnswer(c.servers[t.server], req, resp)
	} else if err = check(resp); err != nil {
		err = t.unexpected(req, resp, err)
	}
	if w.timer.Stop(); err != nil {
		r.disconnect()
	}
	return err
}

func (r *FileReader) disconnect() {
	if r.body != nil {
		_ = r.body.Close()
		r.watchdog.release()
		r.body = nil
	}
}

// fileHead is what the head of an answer says about its content.
type fileHead struct {
	hash                 string
	offset, length, size int64
}

func fileHeadOf(resp *http.Response) fileHead {
	h := fileHead{hash: strings.Trim(strings.TrimPrefix(resp.Header.Get("ETag"), "W/"), `"`), length: resp.ContentLength, size: resp.ContentLength}
	if resp.StatusCode == http.StatusPartialContent {
		var last int64
		if _, err := fmt.Sscanf(resp.Header.Get("Content-Range"), "bytes %d-%d/%d", &h.offset, &last, &h.size); err != nil {
			return fileHead{}
		}
		h.length = last - h.offset + 1
	}
	return h
}

// describe reads the head of the first answer.
func (r *FileReader) describe(resp *http.Response, path string, o *GetFileOptions) error {
	h := fileHeadOf(resp)
	if !isSHA256(h.hash) || h.size < 0 {
		return errors.New("the answer lacks the ETag or the size of a file")
	}
	if r.Offset = o.Offset; o.Offset < 0 {
		r.Offset = max(0, h.size+o.Offset)
	}
	if r.Length = h.size - r.Offset; o.Length > 0 {
		r.Length = min(r.Length, o.Length)
	}
	r.Info = FileInfo{Path: path, Size: h.size, SHA256: h.hash, Type: resp.Header.Get("Content-Type")}
	// The content is valid without these.
	r.Info.Revision, _ = strconv.ParseUint(resp.Header.Get("Lockstep-File-Revision"), 10, 64)
	r.Info.Modified, _ = http.ParseTime(resp.Header.Get("Last-Modified"))
	r.Info.Expires, _ = time.Parse(time.RFC3339, resp.Header.Get("Lockstep-File-Expires"))
	return r.checkRest(resp)
}

// checkRest checks that an answer has exactly the bytes that are missing.
func (r *FileReader) checkRest(resp *http.Response) error {
	if fileHeadOf(resp) != (fileHead{r.Info.SHA256, r.Offset + r.read, r.Length - r.read, r.Info.Size}) {
		return errors.New("the answer has other bytes than were asked for")
	}
	return nil
}

// Read implements io.Reader. Damaged content gives the code "checksum_mismatch". If a node fails
// after the file was replaced or removed, the code is "changed" or "unknown_file".
func (r *FileReader) Read(p []byte) (n int, err error) {
	if r.err == nil && errors.Is(sound(context.Cause(r.ctx)), fs.ErrClosed) {
		r.err = fs.ErrClosed
	}
	for r.err == nil && n == 0 && len(p) > 0 {
		if r.read < r.Length {
			n, r.err = r.receive(p[:min(int64(len(p)), r.Length-r.read)])
		}
		if r.sum != nil {
			r.sum.Write(p[:n])
		}
		if r.read += int64(n); r.read == r.Length {
			if r.err = r.verify(); r.err != io.EOF {
				n = 0
			}
		}
	}
	if r.err != nil {
		r.disconnect()
	}
	return n, r.err
}

// receive reads from the connection, and replaces it if it is broken. Its errors are final.
func (r *FileReader) receive(p []byte) (int, error) {
	t := r.transfer
	if r.body == nil {
		r.call.header.Set("Range", fmt.Sprintf("bytes=%d-%d", r.Offset+r.read, r.Offset+r.Length-1))
		if err := r.connect(r.checkRest); err != nil {
			return 0, err
		}
	}
	t.moved = time.Now()
	r.watchdog.restart()
	n, err := r.body.Read(p)
	r.watchdog.timer.Stop() // the caller may take its time
	if n > 0 {
		t.progressed()
	}
	if n > 0 || err == nil {
		return n, nil // the next Read gets the error again
	}
	if r.disconnect(); err == io.EOF {
		err = io.ErrUnexpectedEOF
	}
	return 0, t.failed(r.ctx, r.call, fmt.Errorf("GET %s: reading the content: %w", t.client.servers[t.server]+r.call.path, err))
}

// verify returns io.EOF unless the content is damaged.
func (r *FileReader) verify() error {
	if r.sum == nil {
		return io.EOF
	}
	if got := hex.EncodeToString(r.sum.Sum(nil)); got != r.Info.SHA256 {
		return fileProblem(http.StatusUnprocessableEntity, "checksum_mismatch",
			"the content was damaged on its way: it has the SHA-256 %s, not %s", got, r.Info.SHA256)
	}
	return io.EOF
}

// Close ends the download and releases its connection.
func (r *FileReader) Close() error {
	r.cancel(fs.ErrClosed)
	return nil
}
