package router

import (
	"cmp"
	"encoding/base64"
	"fmt"
	"io"
	"net/http"
	"strconv"
	"time"

	"github.com/valyala/fasthttp"

	"lockstep/engine/file"
	"lockstep/router/api"
)

// downloadBytesPerCost is the content for one unit of a caller's cost limit.
const downloadBytesPerCost = 2

// downloader sends a range of a file. It verifies each piece before it sends any of it, and ends
// the connection early if it can't go on.
type downloader struct {
	transfer
	file      *file.File
	at, end   int64     // at is the offset after data
	data      []byte    // verified, and not sent yet
	sum       file.Hash // of the content up to at; zero before the first piece
	began     time.Time
	standing  *grant
	completed bool
}

// download serves GET and HEAD.
func (h fileHandlers) download(rq *Request) *api.Problem {
	d := &downloader{transfer: transfer{Request: rq, slots: h.slots}, began: rq.Start, standing: rq.srv.grantOf(rq)}
	c, p := readConsistency(rq)
	if p != nil {
		return p
	}
	found, p := d.take(&fileStep{Kind: stepStat, Level: c.level, Revision: c.revision, Lag: c.lag})
	if p != nil {
		return p
	}
	rq.Stamp(found.Revision)
	if d.file = found.File; d.file == nil {
		return &api.Problem{Code: file.CodeUnknown, Detail: "there is no file at this path", Revision: found.Revision}
	}
	asked := &rq.HTTP.Request.Header
	if p := checkUnchanged(asked, d.file); p != nil {
		return p
	}
	if hasTag(entityTags(asked, headerIfNoneMatch), d.file) {
		d.describe()
		rq.HTTP.SetStatusCode(fasthttp.StatusNotModified)
		return nil
	}
	return d.begin()
}

// begin reads the first piece, so that most failures can still be answered with a problem.
func (d *downloader) begin() *api.Problem {
	h := &d.HTTP.Response.Header
	first, end, partial := wantedRange(&d.HTTP.Request.Header, d.file)
	if partial && first >= end {
		h.Set(fasthttp.HeaderContentRange, "bytes */"+strconv.FormatInt(d.file.Size, 10))
		return &api.Problem{Code: "range_not_satisfiable", Detail: fmt.Sprintf("the file has %d bytes", d.file.Size)}
	}
	if d.at, d.end = first, end; first < end && !d.HTTP.IsHead() {
		if p := d.load(); p != nil {
			return p
		}
	}
	streams := !d.HTTP.IsHead() && d.at < end
	if streams {
		if p := d.slots.take(); p != nil {
			return p
		}
	}
	d.describe()
	if partial {
		d.HTTP.SetStatusCode(fasthttp.StatusPartialContent)
		h.Set(fasthttp.HeaderContentRange, fmt.Sprintf("bytes %d-%d/%d", first, end-1, d.file.Size))
	}
	if !d.HTTP.IsHead() {
		d.traffic().down.transfers.Add(1)
	}
	if d.stream = streams; streams {
		d.HTTP.SetBodyStream(d, int(end-first))
		return nil
	}
	d.traffic().down.bytes.Add(int64(len(d.data)))
	d.HTTP.Response.SetBodyRaw(d.data)
	h.SetContentLength(int(end - first))
	return nil
}

// describe sets the headers that are the same for all ranges.
func (d *downloader) describe() {
	h, info := &d.HTTP.Response.Header, fileInfo(d.file)
	h.SetContentType(info.Type)
	h.Set(fasthttp.HeaderETag, fileTag(info.SHA256))
	h.Set(headerReprDigest, "sha-256=:"+base64.StdEncoding.EncodeToString(d.file.SHA256[:])+":")
	h.Set(fasthttp.HeaderLastModified, info.Modified.Format(http.TimeFormat))
	h.Set(fasthttp.HeaderAcceptRanges, "bytes")
	h.Set(fasthttp.HeaderCacheControl, "private, no-cache")
	h.Set("Lockstep-File-Revision", strconv.FormatUint(info.Revision, 10))
	if info.Expires != nil {
		h.Set("Lockstep-File-Expires", info.Expires.Format(time.RFC3339Nano))
	}
	// The console has the same origin. A file must not run scripts there.
	h.Set(fasthttp.HeaderContentSecurityPolicy, "sandbox")
	h.Set(fasthttp.HeaderXContentTypeOptions, "nosniff")
}

// load reads and verifies the next piece.
func (d *downloader) load() *api.Problem {
	r, p := d.take(&fileStep{Kind: stepPiece, Revision: d.file.Revision, Content: d.file.Number, Offset: d.at})
	if p = cmp.Or(p, d.standing.check()); p != nil {
		return p
	}
	if len(r.piece) == 0 {
		return &api.Problem{Code: file.CodeChanged, Detail: "the file was replaced or removed, and its old content is deleted"}
	}
	piece, err := file.OpenPiece(r.piece)
	end := piece.Offset + int64(len(piece.Data))
	if err != nil || piece.Offset > d.at || d.sum != (file.Hash{}) && piece.Before != d.sum || end == d.file.Size && piece.After != d.file.SHA256 {
		d.srv.log.Error("a file is damaged in a copy; lockstep verify shows which one", "group", d.Group, "path", d.Arg, "offset", d.at)
		return &api.Problem{Code: "unavailable", Detail: file.ErrDamaged.Error() + ": ask another node, and run lockstep verify " + d.Group}
	}
	end = min(end, d.end)
	d.data, d.at, d.sum = piece.Data[d.at-piece.Offset:end-piece.Offset], end, piece.After
	d.srv.usage.Spend(d.Caller, uint64(len(piece.Data))/downloadBytesPerCost, time.Now())
	return nil
}

// Read is unused, because the server calls WriteTo.
func (d *downloader) Read([]byte) (int, error) {
	return 0, fmt.Errorf("read a file: %w", io.ErrNoProgress)
}

// SupportsBodyWriteTo tells the server to use WriteTo.
func (d *downloader) SupportsBodyWriteTo() bool { return true }

// WriteTo sends the pieces. After an error the server closes the connection, and the client sees
// that bytes are missing.
func (d *downloader) WriteTo(w io.Writer) (n int64, err error) {
	defer d.srv.recoverPanic("sending a file")
	out := &pacedWriter{w: w, conn: d.HTTP.Conn(), patience: d.srv.cfg.StreamIdle}
	for {
		sent, err := out.Write(d.data)
		if d.traffic().down.bytes.Add(int64(sent)); err != nil || d.at == d.end {
			d.completed = true // a client may disconnect at any time
			return out.n, err
		}
		p := d.load()
		if p == nil && d.srv.isStopping() {
			p = &api.Problem{Code: "draining", Detail: "this node is stopping"}
		}
		if p != nil {
			d.srv.log.Info("a download ended early", "group", d.Group, "request", string(d.HTTP.Response.Header.Peek(headerRequestID)), "error", p)
			return out.n, p
		}
	}
}

// Close ends the request, even if nothing was written.
func (d *downloader) Close() error {
	status := fasthttp.StatusOK
	if !d.completed {
		status = fasthttp.StatusInternalServerError
	}
	d.slots.free()
	d.srv.leave(d.Request)
	d.route.series.observe(status, time.Since(d.began))
	d.traced.end(status)
	return nil
}
