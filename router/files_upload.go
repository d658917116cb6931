package router

import (
	"bytes"
	"cmp"
	"crypto/sha256"
	"fmt"
	"hash"
	"io"
	"mime"
	"slices"
	"strconv"
	"strings"
	"time"
	"unicode/utf8"

	"github.com/valyala/fasthttp"

	"lockstep/engine/access"
	"lockstep/engine/file"
	"lockstep/engine/program"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/compress"
	"lockstep/router/settings"
)

const (
	// pieceBytes is the data of one operation of an upload. Transactions wait for it, a few milliseconds.
	pieceBytes = 256 << 10
	// cancelTime limits the attempt to delete an upload that has failed.
	cancelTime = time.Second
)

// FileProgress is the answer to a PUT that leaves its upload unfinished.
type FileProgress struct {
	Status   string `json:"status"` // incomplete
	Path     string `json:"path"`
	Received int64  `json:"received"`
	MaxBytes int    `json:"max_bytes,omitempty"` // of the caller's next request, if it has a limit
}

// uploader stores the body of one PUT.
type uploader struct {
	transfer
	part    bodyRange
	test    fileTest
	keyed   bool       // the client has named the upload, and can continue it
	next    file.Write // what all operations have in common
	state   file.Progress
	wrote   bool   // this request has written to the upload
	aborted uint64 // the revision at which a piece has aborted

	body     io.Reader
	sent     hash.Hash // of the body before it is decompressed; may be nil
	presumed file.Hash // see presumedHash
	read     int64
	ended    bool // the whole body was read
	corrupt  bool // its compression or digest is wrong, which shows only after the data
	buffer   []byte
	sum      string // of the content of this request's upload, if known
}

// upload serves a PUT.
func (h fileHandlers) upload(rq *Request) *api.Problem {
	s := rq.srv
	u, p := h.newUploader(rq)
	if p != nil {
		return unread(rq, p)
	}
	defer func(start time.Time) { rq.Start = start }(rq.Start)
	u.body = bytes.NewReader(nil)
	if stream := rq.bodyStream(); stream != nil {
		u.body = &idleTimeoutReader{body: stream, conn: rq.HTTP.Conn(), idle: s.cfg.StreamIdle, last: s.stopping}
	}
	u.hashBody()
	if rq.encoding != compress.Identity {
		plain := s.coders.NewReader(rq.encoding, u.body)
		defer plain.Release()
		u.body = plain
	}
	if p = u.run(); p != nil && u.hopeless(p) {
		u.cancel()
	}
	if !u.ended && rq.longBody() {
		rq.HTTP.SetConnectionClose()
	}
	return p
}

// newUploader checks the head of a PUT.
func (h fileHandlers) newUploader(rq *Request) (*uploader, *api.Problem) {
	head := &rq.HTTP.Request.Header
	length := int64(max(head.ContentLength(), 0))
	if head.ContentLength() == -1 || rq.encoding != compress.Identity {
		length = -1
	}
	u := &uploader{transfer: transfer{Request: rq, slots: h.slots}, next: file.Write{Path: rq.Arg, Type: string(head.ContentType())}}
	var problems [4]*api.Problem
	terms := &u.next.Step.Terms
	u.part, problems[0] = parseBodyRange(head.Peek(fasthttp.HeaderContentRange), length)
	u.next.Key, u.keyed, problems[1] = rq.Key()
	u.test, problems[2] = fileCondition(head)
	terms.SHA256, problems[3] = expectedHash(rq, !u.part.given)
	if p := cmp.Or(problems[:]...); p != nil {
		return nil, p
	}
	terms.Sized, terms.Total = u.part.total >= 0, max(u.part.total, 0)
	if args := rq.HTTP.QueryArgs(); args.Has("retain") {
		retain, err := settings.FileRetention(string(args.Peek("retain")))
		if err != nil {
			return nil, api.Malformed("retain", err.Error())
		}
		terms.RetainMillis = retain.Milliseconds()
	}
	if !u.keyed {
		u.next.Key = rq.srv.idPrefix + "-" + randomHex(8)
	}
	u.presumed = u.presumedHash()
	return u, u.check()
}

func (u *uploader) check() *api.Problem {
	mediaType, _, wrongType := mime.ParseMediaType(cmp.Or(u.next.Type, defaultFileType))
	switch {
	case u.part.given && !u.keyed:
		return api.Malformed(fasthttp.HeaderContentRange, "it continues an upload, so send that upload's Idempotency-Key too")
	case wrongType != nil || !strings.Contains(mediaType, "/") || !utf8.ValidString(u.next.Type) || len(u.next.Type) > file.MaxTypeBytes:
		return api.Malformed(fasthttp.HeaderContentType, fmt.Sprintf("write a media type of at most %d bytes, such as application/pdf", file.MaxTypeBytes))
	case mediaType == "multipart/form-data":
		return api.Malformed(fasthttp.HeaderContentType, "the body is the file itself, not a form: use curl --upload-file")
	case u.part.total > file.MaxBytes:
		return &api.Problem{Code: file.CodeTooLarge, Detail: fmt.Sprintf("the file has %d bytes, and the limit is 4 GiB", u.part.total)}
	case u.part.length != 0 && u.part.total-u.part.first > int64(u.sizeLimit(file.MaxBytes))*file.MaxPieces:
		return u.neverFits(fmt.Sprintf("the file has %d bytes", u.part.total))
	case u.part.length > int64(u.sizeLimit(file.MaxBytes)):
		return u.srv.tooLarge(u.Request, "the body", file.MaxBytes)
	}
	return nil
}

// neverFits refuses a file that needs too many requests under its caller's limit.
func (u *uploader) neverFits(size string) *api.Problem {
	p := u.srv.limitReached(u.Caller, callers.LimitBytes, file.CodeTooLarge, fmt.Sprintf(
		"%s, but %s may send only %d bytes at once, and a file takes at most %d requests", size, u.Caller.Name, u.Caller.MaxBytes, file.MaxPieces))
	p.Detail += " --max-bytes 64KiB" // enough for the largest file
	p.MaxBytes = u.Caller.MaxBytes
	return p
}

func (u *uploader) run() (p *api.Problem) {
	if u.next.Step.Only, p = u.test.resolve(u.take); p != nil {
		return p
	}
	if !u.part.given && u.part.length >= 0 && u.part.length < pieceBytes {
		return u.store() // one operation, which finds an earlier outcome by itself
	}
	// This also checks the caller's right, before it takes one of the node's places.
	if done, p := u.lookBack(); done || p != nil {
		return p
	}
	if p := u.slots.take(); p != nil {
		return p
	}
	defer u.slots.free()
	return u.store()
}

// store writes the body, and finishes the upload if that completes it.
func (u *uploader) store() *api.Problem {
	for begin := u.part.begins(); ; begin = false {
		offset := u.part.first + u.read
		data, broken := u.readPiece()
		end := max(offset+int64(len(data)), u.state.Received)
		if begin {
			end = int64(len(data))
		}
		complete := broken == nil && u.ended && (!u.part.given || end == u.part.total)
		if begin && complete {
			u.sum = file.Hash(sha256.Sum256(data)).String()
			return u.finish(file.Step{Begin: true}, data)
		}
		if begin {
			u.next.Step.SHA256 = cmp.Or(u.next.Step.SHA256, u.presumed)
		}
		// What has arrived of a broken body is kept too, if the client can continue.
		if (begin || end > u.state.Received || u.ended && !complete && u.addsTerms()) && (broken == nil || u.keyed && !u.corrupt) {
			r, p := u.write(file.Step{Begin: begin, Offset: offset}, data)
			if p != nil {
				return u.overtaken(p)
			}
			u.state, u.wrote = r.Progress, true
		}
		switch {
		case broken != nil:
			return broken
		case complete:
			return u.finishPieces()
		case u.ended:
			u.showProgress()
			progress := FileProgress{Status: "incomplete", Path: u.Arg, Received: u.state.Received}
			if u.Caller != nil {
				progress.MaxBytes = u.Caller.MaxBytes
			}
			return u.Answer(fasthttp.StatusAccepted, progress)
		}
	}
}

// addsTerms reports whether the request says something that an existing upload must remember.
func (u *uploader) addsTerms() bool {
	terms := u.next.Step.Terms
	terms.Sized, terms.Total = false, 0
	return u.state.Content != 0 && terms != file.Terms{}
}

// overtaken corrects the abort of a piece if an earlier request with the key has finished the upload
// since lookBack. The client must not take that for a failure.
func (u *uploader) overtaken(p *api.Problem) *api.Problem {
	if !u.keyed || u.aborted == 0 {
		return p
	}
	earlier, failed := u.take(&fileStep{Kind: stepRecall, Write: u.next, Revision: u.aborted})
	if failed != nil && failed.Revision != 0 || failed == nil && earlier.Stored == nil {
		return p
	}
	return &api.Problem{Code: "outcome_unknown", ID: u.next.Key, Detail: "another request with this key may have finished the upload: repeat this request to find out"}
}

// lookBack finds out what earlier requests with the key have done. It asks through the log, so the
// outcome of an upload that was finished before is certain to be found.
func (u *uploader) lookBack() (done bool, p *api.Problem) {
	asked, p := u.write(file.Step{Ask: true}, nil)
	if !u.keyed {
		return false, p
	}
	if p != nil {
		return u.recallDespite(p)
	}
	earlier, p := u.take(&fileStep{Kind: stepRecall, Write: u.next, Revision: asked.Revision})
	if p != nil {
		return false, p
	}
	if earlier.Stored != nil {
		return true, u.repeat(earlier)
	}
	if u.state = asked.Progress; u.part.first > u.state.Received {
		u.showProgress()
		return false, &api.Problem{Code: "range_not_satisfiable", Detail: fmt.Sprintf(
			"the upload has %d bytes, so continue there; uploads are deleted an hour after their last data", u.state.Received)}
	}
	if !u.part.begins() && u.part.total >= 0 && u.state.Received > u.part.total {
		return false, &api.Problem{Code: file.CodeUpload, Detail: fmt.Sprintf("the upload has %d bytes already, more than the size of %d", u.state.Received, u.part.total)}
	}
	return false, nil
}

// recallDespite answers the retry of a finished upload although the group takes no operation of its
// caller now. The refusal would say that the file was not stored.
func (u *uploader) recallDespite(refusal *api.Problem) (done bool, p *api.Problem) {
	final := refusal.Code == access.Code || refusal.Code == program.CodeFenced
	if !final && !slices.Contains([]string{"held", "row_held", "group_full", "disk_full", "diverged"}, refusal.Code) {
		return false, refusal
	}
	switch earlier, p := u.take(&fileStep{Kind: stepRecall, Write: u.next, Level: "linearizable"}); {
	case p != nil && (p.Revision != 0 || final): // a final refusal must be certain
		return false, p
	case p == nil && earlier.Stored != nil:
		return true, u.repeat(earlier)
	}
	return false, refusal
}

// repeat answers with the outcome of an earlier request, after comparing the content if it has all.
func (u *uploader) repeat(earlier stepResult) *api.Problem {
	sum := sha256.New()
	for !u.ended {
		data, p := u.readPiece()
		if p != nil {
			p.Unknown = true // the file is stored, but may not be this one
			return p
		}
		sum.Write(data)
	}
	if !u.part.given || u.part.first == 0 && u.part.length == u.part.total {
		u.sum = file.Hash(sum.Sum(nil)).String()
	}
	return u.answer(earlier)
}

// showProgress says in a header which bytes the upload has.
func (u *uploader) showProgress() {
	if u.state.Received > 0 {
		u.HTTP.Response.Header.Set(fasthttp.HeaderRange, "bytes=0-"+strconv.FormatInt(u.state.Received-1, 10))
	}
}

// readPiece returns the next data. After a problem, that is what has arrived and can be trusted.
func (u *uploader) readPiece() ([]byte, *api.Problem) {
	if u.buffer == nil {
		size := int64(pieceBytes)
		if u.part.length >= 0 {
			size = min(size, u.part.length+1) // the last byte finds the end
		}
		u.buffer = make([]byte, size)
	}
	var n int
	var err error
	for more := 0; n < len(u.buffer) && err == nil; n += more {
		more, err = u.body.Read(u.buffer[n:])
	}
	data := u.buffer[:n]
	u.read, u.ended = u.read+int64(n), err == io.EOF
	switch {
	case u.read > int64(u.sizeLimit(file.MaxBytes)):
		return nil, u.srv.tooLarge(u.Request, "the body", file.MaxBytes)
	case u.part.length >= 0 && (u.read > u.part.length || u.ended && u.read < u.part.length):
		return nil, api.Malformed(fasthttp.HeaderContentRange, "the body doesn't have the "+strconv.FormatInt(u.part.length, 10)+" bytes that it names")
	case u.srv.isStopping() && !u.ended:
		return data, &api.Problem{Code: "draining", Detail: "this node is stopping; continue the upload at another"}
	case u.ended:
		p := u.checkDigests()
		u.corrupt = p != nil
		return data, p
	case err == nil:
		return data, nil
	case isCorrupt(err):
		u.corrupt = true
		return nil, brokenBody(u.Request, err)
	}
	return data, brokenBody(u.Request, err)
}

// write runs an operation of the upload. Only the one that finishes changes the file, so the
// failure of another one is neither recorded under the key nor in doubt.
func (u *uploader) write(step file.Step, data []byte) (stepResult, *api.Problem) {
	w := u.next
	step.Content, step.Terms = u.state.Content, w.Step.Terms
	w.Step, w.Data = step, data
	r, p := u.take(&fileStep{Kind: stepWrite, Write: w})
	if p == nil {
		u.traffic().up.bytes.Add(int64(len(data)))
	}
	if p != nil && !step.Finish {
		u.aborted = p.Revision
		// The engine advises larger requests if the pieces run out. The caller's limit may forbid those.
		if most := int64(u.sizeLimit(file.MaxBytes)) * file.MaxPieces; p.Code == file.CodeTooLarge && most < min(2*step.Offset, file.MaxBytes) {
			p = u.neverFits(fmt.Sprintf("the file has more than %d bytes", step.Offset))
		}
		if p.ID, p.Revision, p.Unknown = "", 0, false; p.Code == "outcome_unknown" {
			p.Code, p.Detail = "deadline_exceeded", "a piece was not stored in time, and the file is unchanged: continue the upload"
		}
	}
	return r, p
}

func (u *uploader) finish(step file.Step, data []byte) *api.Problem {
	step.Finish = true
	r, p := u.write(step, data)
	if p != nil {
		return p
	}
	if p = u.answer(r); p == nil {
		u.traffic().up.transfers.Add(1)
	}
	return p
}

// hopeless reports whether a problem leaves an upload that nobody can finish: its key has an outcome,
// the client doesn't know the key, or it has data from a body that turned out to be corrupt. One that
// exceeds a quota counts too, because it would keep all other uploads out for an hour.
func (u *uploader) hopeless(p *api.Problem) bool {
	exceedsQuota := p.Code == file.CodeQuota || p.Code == "group_full"
	return u.state.Content != 0 && (p.Revision != 0 || exceedsQuota || u.corrupt && u.wrote || !u.keyed && p.NotApplied())
}

// cancel frees the space of the upload. If that fails, the upload expires.
func (u *uploader) cancel() {
	u.Timeout = min(u.Timeout, cancelTime)
	_, _ = u.write(file.Step{Cancel: true}, nil)
}

// answer reports a finished upload, which an earlier request with the key may have made.
func (u *uploader) answer(r stepResult) *api.Problem {
	stored, terms := r.Stored, &u.next.Step.Terms
	if u.sum != "" && u.sum != stored.SHA256 ||
		terms.SHA256 != (file.Hash{}) && terms.SHA256.String() != stored.SHA256 || terms.Sized && terms.Total != stored.Size {
		return &api.Problem{Code: "idempotency_key_reused", ID: u.next.Key, Detail: "this key has stored other content: use a new key for each upload"}
	}
	status := fasthttp.StatusOK
	if stored.Created {
		status = fasthttp.StatusCreated
	}
	u.Stamp(r.Revision)
	u.HTTP.Response.Header.Set(fasthttp.HeaderETag, fileTag(stored.SHA256))
	info := api.FileInfo{Path: u.Arg, Size: stored.Size, SHA256: stored.SHA256, Type: cmp.Or(stored.Type, defaultFileType), Revision: r.Revision}
	info.Modified, _ = time.Parse(time.RFC3339, stored.Modified) // the engine has written both
	if expires, err := time.Parse(time.RFC3339, stored.Expires); err == nil {
		info.Expires = &expires
	}
	return u.Answer(status, info)
}
