package file

import (
	"strings"

	"lockstep/engine/access"
	"lockstep/engine/program"
	"lockstep/engine/value"
)

// Upload describes an unfinished upload.
type Upload struct {
	Owner, Key, Path string
	Received         int64
	Total            int64 // -1: unknown
	// ExpiresMillis may have passed. The upload then takes room until Housekeep finds it.
	ExpiresMillis int64
}

// Position returns the text that orders uploads.
func (u *Upload) Position() string { return uploadName(u.Owner, u.Key, u.Path) }

// Uploads returns up to limit uploads whose paths are wanted, after a Position. It may pass over all
// uploads of the group, which maxUploads limits.
func (r *Reader) Uploads(after string, limit int, wanted func(path string) bool) (uploads []Upload, more bool) {
	r.scan(key(keyUpload, ""), key(keyUpload, after+"\x00"), func(key, record []byte) (ok bool) {
		owner, rest, _ := strings.Cut(string(key[2:]), "\x00")
		name, path, _ := strings.Cut(rest, "\x00")
		if !wanted(path) {
			return true
		}
		if more = len(uploads) == limit; more {
			return false
		}
		var u upload
		if _, ok = r.decode(key, record, &u); !u.Sized {
			u.Total = -1
		}
		uploads = append(uploads, Upload{owner, name, path, u.Size, u.Total, u.ExpiresMillis})
		return ok
	})
	return uploads, more
}

// Uploaded returns the bytes of an unfinished upload, even of one that has expired.
func (r *Reader) Uploaded(owner, name, path string) (received int64, found bool) {
	var u upload
	_, found = r.get(key(keyUpload, uploadName(owner, name, path)), &u)
	return u.Size, found
}

// Cancel deletes an unfinished upload. A nil owner means the caller. Whoever may write a path may
// cancel all uploads to it. The result is a Cancelled.
func Cancel(owner *string, key, path string) program.Typed {
	var name string
	if owner != nil {
		name = *owner
	}
	return program.NewOperation(opCancel, []string{path}, value.OfString(key), value.OfBool(owner == nil), value.OfString(name))
}

// Cancelled says what Cancel has deleted.
type Cancelled struct {
	Found    bool  `json:"found"`
	Received int64 `json:"received"`
}

var cancelledShape = value.NewShape("cancelled", []string{"found", "received"})

func (w *writer) cancel(name, path string, own bool) value.Value {
	u := w.load(name)
	found := u.stored && u.path == path // rights were checked for this path
	if own && access.ClaimsDiffer(u.claims, w.Claims) {
		found = false
	}
	if !found {
		u.Size = 0
	} else {
		w.discard(u)
	}
	return value.OfObject(cancelledShape, []value.Value{value.OfBool(found), value.OfInt(u.Size)})
}
