package file

import (
	"cmp"
	"crypto/sha256"
	"strings"

	"lockstep/engine/access"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// pending is an upload that an operation works on.
type pending struct {
	upload
	name, path, mediaType string
	claims                string // of the user that began it
	stored                bool   // it has a record
}

// uploadName has zero bytes between its parts, which none of them contains.
func uploadName(caller, key, path string) string { return caller + "\x00" + key + "\x00" + path }

func (w *writer) load(name string) *pending {
	u := &pending{name: name, path: name[strings.LastIndexByte(name, 0)+1:]}
	u.mediaType, u.stored = w.get(key(keyUpload, name), &u.upload)
	if u.stored && w.GuardsTenants {
		u.claims, _ = w.get(key(keyClaims, name), &struct{}{})
	}
	return u
}

func (w *writer) progress(u *pending) value.Value {
	p := Progress{Content: u.Number, Received: u.Size, Writes: w.summary.Writes}
	if u.Number != 0 {
		p.SHA256 = sumOf(u.State.resume()).String()
	}
	return p.value()
}

// write checks everything first, because changes of pieces can't be undone.
func (w *writer) write(rq *Write) (value.Value, error) {
	if wrong := CheckPath(rq.Path); wrong != "" {
		return value.Value{}, abort(program.CodeInvalid, "%s", wrong)
	}
	step, earlier := &rq.Step, w.load(uploadName(w.Caller, rq.Key, rq.Path))
	u, open := earlier, earlier.ExpiresMillis > w.NowMillis
	if open && access.ClaimsDiffer(earlier.claims, w.Claims) {
		return value.Value{}, access.OtherClaims("an upload with this Idempotency-Key")
	}
	if step.Begin || !open {
		u = &pending{name: earlier.name, path: earlier.path, claims: w.Claims}
	}
	switch {
	case step.Ask:
		if step.Cancel && w.Seals && u.stored && u.Number == step.Content {
			u.Terms.SHA256 = sumOf(u.State.resume())
			w.save(u)
		}
		return w.progress(u), nil
	case step.Begin:
		u.Number, u.State = w.Revision, stateOf(sha256.New())
	case !u.stored || u.Number != step.Content:
		return value.Value{}, abort(CodeUpload, "the upload has ended, or another request with its Idempotency-Key has begun it again")
	case step.Cancel:
		w.discard(u)
		return value.Value{}, nil
	}
	if limit := -step.RetainMillis; limit > 0 && w.GuardsTenants { // see AtMost
		step.RetainMillis = min(cmp.Or(u.RetainMillis, limit), limit)
	}
	data, err := u.accept(rq)
	if err != nil {
		return value.Value{}, err
	}
	var superseded int64
	if u != earlier {
		superseded = earlier.Size
	}
	old := w.File(rq.Path)
	if err := cmp.Or(u.Only.check(old), w.checkRoom(u, old, step.Quotas, int64(len(data)), superseded)); err != nil {
		return value.Value{}, err
	}
	var piece []byte
	if len(data) > 0 {
		piece = newPiece(&u.State, data)
		w.cost += uint64(len(data)) / bytesPerCost
	}
	if step.Finish {
		if err := u.checkComplete(); err != nil {
			return value.Value{}, err
		}
	}
	if w.GuardsVersions && strings.HasPrefix(u.path, access.Versions) {
		if err := u.checkVersion(step.Finish); err != nil {
			return value.Value{}, err
		}
	}

	if u != earlier && earlier.stored {
		w.discard(earlier)
	}
	w.add(u, piece, step.Quotas)
	if step.Finish {
		return w.finish(u, old), nil
	}
	w.save(u)
	return w.progress(u), nil
}

// accept takes over the terms of a request, and returns the data that the upload lacks.
func (u *pending) accept(rq *Write) ([]byte, error) {
	step, end := &rq.Step, rq.Step.Offset+int64(len(rq.Data))
	switch {
	case step.Offset < 0 || step.Offset > u.Size:
		return nil, abort(CodeUpload, "the upload has %d bytes, and can't be continued at %d", u.Size, step.Offset)
	case step.Sized && u.Sized && step.Total != u.Total:
		return nil, abort(CodeUpload, "the upload began with a size of %d bytes, not %d", u.Total, step.Total)
	case step.SHA256 != Hash{} && u.Terms.SHA256 != Hash{} && step.SHA256 != u.Terms.SHA256:
		return nil, abort(CodeUpload, "the upload began with the SHA-256 %s, not %s", u.Terms.SHA256, step.SHA256)
	}
	if step.Sized {
		u.Sized, u.Total = true, step.Total
	}
	u.Only, u.Terms.SHA256 = cmp.Or(step.Only, u.Only), cmp.Or(step.SHA256, u.Terms.SHA256)
	u.RetainMillis, u.mediaType = cmp.Or(step.RetainMillis, u.RetainMillis), cmp.Or(u.mediaType, rq.Type)
	switch end = max(end, u.Size); {
	case max(end, u.Total) > MaxBytes || len(rq.Data) > MaxPieceBytes || len(rq.Type) > MaxTypeBytes:
		return nil, abort(CodeTooLarge, "a file has at most %d bytes", int64(MaxBytes))
	case u.Sized && end > u.Total:
		return nil, abort(CodeUpload, "the upload has more than the %d bytes that it announced", u.Total)
	case end > u.Size && u.Pieces >= MaxPieces:
		return nil, abort(CodeTooLarge, "the upload has %d pieces already; send more with each request", MaxPieces)
	}
	return rq.Data[int64(len(rq.Data))-(end-u.Size):], nil
}

// checkComplete checks an upload whose state includes the last data.
func (u *pending) checkComplete() error {
	if size := u.State.length(); u.Sized && size != u.Total {
		return abort(CodeUpload, "the upload has %d of the %d bytes that it announced", size, u.Total)
	}
	if sum := sumOf(u.State.resume()); u.Terms.SHA256 != (Hash{}) && sum != u.Terms.SHA256 {
		return abort(CodeChecksum, "the content has the SHA-256 %s, not %s; upload it again with a new Idempotency-Key", sum, u.Terms.SHA256)
	}
	return nil
}

// checkRoom checks the limits for the whole file if its size is known, so that an upload fails
// early. The file that it replaces doesn't count, nor do the superseded bytes of an earlier attempt.
func (w *writer) checkRoom(u *pending, old *File, q Quotas, more, superseded int64) error {
	switch {
	case !u.stored && w.summary.Uploads >= maxUploads:
		return abort(CodeQuota, "the group has %d unfinished uploads; each ends an hour after its last data", maxUploads)
	case old == nil && w.summary.Files >= maxFiles:
		return abort(CodeQuota, "the group has %d files; remove some", maxFiles)
	}
	more = max(more, u.Total-u.Size) - superseded
	var replaced int64
	if old != nil {
		replaced = old.Size
	}
	exceeds := func(used Usage, quota int64) bool {
		// A file that doesn't grow can be replaced beyond the quota. Many unfinished uploads could
		// claim that for one path, so together they must not be larger than the files.
		fits := u.Size+more <= replaced && used.UploadBytes+more <= used.Bytes
		return quota > 0 && more > 0 && !fits && used.Bytes+used.UploadBytes+more-replaced > quota
	}
	refuse := func(place string, used Usage, quota int64, setting string) error {
		remedy := "remove files, or raise " + setting + " in the group's settings"
		if w.HidesUsage {
			return abort(CodeQuota, "%s has no room for %d more bytes; %s", place, more, remedy)
		}
		return abort(CodeQuota, "%s has %d bytes in files and %d in unfinished uploads, and %d more would exceed its quota of %d; %s",
			place, used.Bytes, used.UploadBytes, more, quota, remedy)
	}
	if used := w.summary.Usage; exceeds(used, q.Group) {
		return refuse("the group", used, q.Group, "file_quota")
	}
	if used := w.Folder(Folder(u.path)); exceeds(used, q.Folder) {
		return refuse("the folder", used, q.Folder, "its quota under file_folders")
	}
	return nil
}

// add counts an upload if it is new, and stores its next piece, which may be nil.
func (w *writer) add(u *pending, piece []byte, q Quotas) {
	var change Usage
	if !u.stored {
		change.Uploads = 1
	}
	if piece != nil {
		change.UploadBytes = int64(len(piece) - pieceHead)
		u.Size, u.Pieces = u.Size+change.UploadBytes, u.Pieces+1
		w.summary.Writes++
		w.host.SetPiece(pieceKey(u.Number, u.Size), piece)
	}
	w.count(u.path, change)
	w.makeRoom(Folder(u.path), q)
}

func (w *writer) save(u *pending) {
	u.ExpiresMillis = w.NowMillis + UploadMillis
	w.set(key(keyUpload, u.name), encode(&u.upload, u.mediaType))
	if !u.stored {
		w.enqueue(idleUploads, u.ExpiresMillis, u.name, listed)
	}
	if !u.stored && u.claims != "" {
		w.set(key(keyClaims, u.name), []byte(u.claims))
	}
}

// forget deletes an upload, but not its content.
func (w *writer) forget(u *pending) {
	if u.stored {
		w.set(key(keyUpload, u.name), nil)
	}
	if u.stored && u.claims != "" {
		w.set(key(keyClaims, u.name), nil)
	}
	w.count(u.path, Usage{Uploads: -1, UploadBytes: -u.Size})
}

func (w *writer) discard(u *pending) {
	w.forget(u)
	w.drop(u.Content)
}

// finish puts an upload in the place of a file, which may be nil.
func (w *writer) finish(u *pending, old *File) value.Value {
	w.forget(u)
	if old != nil {
		w.unlink(old)
	}
	f := &File{Path: u.path, Type: u.mediaType, Stat: Stat{
		Content: u.Content, SHA256: sumOf(u.State.resume()), Revision: w.Revision, ModifiedMillis: w.NowMillis,
	}}
	if u.RetainMillis > 0 {
		f.ExpiresMillis = w.NowMillis + u.RetainMillis
	}
	w.link(f)
	w.announce("put", f)
	return storedValue(f, old == nil)
}
