package file

import (
	"cmp"
	"fmt"

	"lockstep/engine/program"
	"lockstep/engine/prose"
	"lockstep/engine/record"
	"lockstep/engine/value"
)

// Host is the group that runs an operation.
type Host interface {
	record.Store // an abort undoes Set
	// SetPiece is like Set, and DropPieces deletes all keys with a prefix. Neither can be undone.
	SetPiece(key, raw []byte)
	DropPieces(prefix []byte)
	// Emit adds a message to the change feed.
	Emit(topic string, v value.Value) error
}

// Env describes the transaction that an operation is.
type Env struct {
	Caller    string
	Revision  uint64
	NowMillis int64
	// RetiresByFolder makes a folder's quota limit its retired content. Older formats lack the records.
	RetiresByFolder bool
	// Seals enables Seal.
	Seals bool
	// GuardsVersions enables the rules for the files below access.Versions.
	GuardsVersions bool
	// KeepsExpired stops the removal of files whose retention has ended.
	KeepsExpired bool
	// GuardsTenants enables AtMost, and makes uploads keep the Claims with which they began.
	GuardsTenants bool
	Claims        string // see access.User.ClaimsDigest
	// HidesUsage leaves the sizes of other files out of a refusal by a quota. They may be another tenant's.
	HidesUsage bool
}

// writer runs one operation. It must not abort after it has changed pieces.
type writer struct {
	Reader
	Env
	host    Host
	summary Summary
}

// Run executes an operation and returns its cost. A *program.Abort is its outcome; other errors
// come from the store.
func Run(h Host, env Env, op *program.Operation, params value.Value) (result value.Value, cost uint64, err error) {
	w := &writer{Reader: Reader{Source: h}, Env: env, host: h}
	w.summary = w.Summary()
	before := w.summary
	switch p := params.Elems(); op.Name {
	case opWrite:
		write, ok := Write{Path: op.Targets[0], Data: []byte(p[0].Str()), Key: p[1].Str()}, false
		if write.Type, ok = decode([]byte(p[2].Str()), &write.Step); !ok {
			return result, 0, abort(program.CodeInvalid, "the step of the upload can't be read")
		}
		result, err = w.write(&write)
	case opRemove:
		var only Condition
		if _, ok := decode([]byte(p[0].Str()), &only); !ok {
			return result, 0, abort(program.CodeInvalid, "the condition can't be read")
		}
		result, err = w.remove(op.Targets[0], only)
	case opCancel:
		owner := p[2].Str()
		if p[1].Bool() {
			owner = w.Caller
		}
		result = w.cancel(uploadName(owner, p[0].Str(), op.Targets[0]), op.Targets[0], p[1].Bool())
	case opPrune:
		result, err = w.prune(op.Targets[0], p[0].Str(), p[1].Uint())
	case opHousekeep:
		w.housekeep()
	default:
		err = fmt.Errorf("operation %s has no function", op.Name)
	}
	if w.summary != before {
		w.set(key(keySummary, ""), encode(&w.summary, ""))
	}
	return result, w.cost, cmp.Or(w.err, err)
}

func abort(code, format string, args ...any) error {
	return &program.Abort{Code: code, Message: prose.Sprintf(format, args...)}
}

func (w *writer) set(key, raw []byte) {
	w.cost += recordCost
	w.host.Set(key, raw)
}

// count adds to the usage of the group and of a path's folder.
func (w *writer) count(path string, change Usage) {
	w.summary.add(change)
	name := Folder(path)
	if name == "" {
		return
	}
	u := w.Folder(name)
	if u.add(change); u == (Usage{}) {
		w.set(key(keyFolder, name), nil)
		return
	}
	w.set(key(keyFolder, name), encode(&u, ""))
}

func (u *Usage) add(change Usage) {
	u.Files, u.Bytes = u.Files+change.Files, u.Bytes+change.Bytes
	u.Uploads, u.UploadBytes = u.Uploads+change.Uploads, u.UploadBytes+change.UploadBytes
}

// check returns an abort unless the condition holds for a file, which may be nil.
func (c Condition) check(f *File) error {
	switch {
	case c.Absent && f != nil:
		return abort(CodeChanged, "the file exists already")
	case f == nil && (c.Exists || c.SHA256 != Hash{}):
		return abort(CodeChanged, "the file doesn't exist")
	case c.SHA256 != Hash{} && c.SHA256 != f.SHA256:
		return abort(CodeChanged, "the file has changed: its SHA-256 is %s", f.SHA256)
	}
	return nil
}

func (w *writer) remove(path string, only Condition) (value.Value, error) {
	f := w.File(path)
	if f == nil {
		return value.Value{}, abort(CodeUnknown, "there is no file at this path")
	}
	if err := only.check(f); err != nil {
		return value.Value{}, err
	}
	w.unlink(f)
	w.announce("remove", f)
	return eventValue("remove", f), nil
}

// link puts a file at its free path.
func (w *writer) link(f *File) {
	w.set(key(keyFile, f.Path), encode(&f.Stat, f.Type))
	w.count(f.Path, Usage{Files: 1, Bytes: f.Size})
	if f.ExpiresMillis != 0 {
		w.enqueue(expiringFiles, f.ExpiresMillis, f.Path, listed)
	}
}

// unlink frees a file's path and retires its content.
func (w *writer) unlink(f *File) {
	w.set(key(keyFile, f.Path), nil)
	w.count(f.Path, Usage{Files: -1, Bytes: -f.Size})
	if f.ExpiresMillis != 0 {
		w.set(expiringFiles.key(f.ExpiresMillis, f.Path), nil)
	}
	if f.Size > 0 {
		w.retire(f)
	}
}

func (w *writer) announce(op string, f *File) {
	w.err = cmp.Or(w.err, w.host.Emit(Topic, eventValue(op, f)))
}

// drop deletes a content. Many deleted ranges would slow down all reads of the store, so the only
// piece of a small file is deleted by its key.
func (w *writer) drop(c Content) {
	switch c.Pieces {
	case 0:
	case 1:
		w.host.SetPiece(pieceKey(c.Number, c.Size), nil)
	default:
		w.host.DropPieces(ContentPrefix(c.Number))
	}
}
