package file

import (
	"bytes"
	"cmp"
	"fmt"

	"lockstep/engine/record"
)

// Reader reads the files of a group. It keeps the first error of its Source: after that it finds
// nothing, and Err returns the error.
type Reader struct {
	Source record.Source
	err    error
	cost   uint64
}

// Err returns the first error of the reads so far.
func (r *Reader) Err() error { return r.err }

// get reads a record into fields, and returns its text.
func (r *Reader) get(key []byte, fields any) (text string, found bool) {
	if r.err != nil {
		return "", false
	}
	r.cost += recordCost
	raw, err := r.Source.Get(key)
	if r.err = err; raw == nil || err != nil {
		return "", false
	}
	return r.decode(key, raw, fields)
}

func (r *Reader) decode(key, raw []byte, fields any) (text string, ok bool) {
	if text, ok = decode(raw, fields); !ok {
		r.err = fmt.Errorf("a record of a file is damaged: key %x", key)
	}
	return text, ok
}

func (r *Reader) scan(prefix, from []byte, visit func(key, raw []byte) bool) {
	if r.err == nil {
		err := r.Source.Scan(prefix, from, visit)
		r.err = cmp.Or(r.err, err)
	}
}

// File returns a file, or nil.
func (r *Reader) File(path string) *File {
	f, found := &File{Path: path}, false
	if f.Type, found = r.get(key(keyFile, path), &f.Stat); !found {
		return nil
	}
	return f
}

// List returns up to limit files whose paths have a prefix, in byte order, after a path.
func (r *Reader) List(prefix, after string, limit int) (files []File, more bool) {
	return r.ListExcept(prefix, "", after, limit)
}

// ListExcept is like List, but passes over the paths that begin with hidden, unless that is empty.
func (r *Reader) ListExcept(prefix, hidden, after string, limit int) (files []File, more bool) {
	from := prefix
	if after != "" {
		from = max(prefix, after+"\x00")
	}
	all := key(keyFile, prefix)
	if !bytes.HasPrefix(key(keyFile, from), all) {
		return nil, false
	}
	r.scan(all, key(keyFile, from), func(key, raw []byte) (ok bool) {
		if hidden != "" && bytes.HasPrefix(key[2:], []byte(hidden)) {
			return true
		}
		if more = len(files) == limit; more {
			return false
		}
		f := File{Path: string(key[2:])}
		f.Type, ok = r.decode(key, raw, &f.Stat)
		files = append(files, f)
		return ok
	})
	return files, more
}

// Summary returns the state of the group's files.
func (r *Reader) Summary() (s Summary) {
	r.get(key(keySummary, ""), &s)
	return s
}

// Expiring reports whether any file has a retention.
func (r *Reader) Expiring() (found bool) {
	if from := r.Summary().Due[expiringFiles]; from != 0 {
		r.scan(expiringFiles.prefix(), expiringFiles.key(from, ""), func(_, _ []byte) bool {
			found = true
			return false
		})
	}
	return found
}

// Folder returns the usage of a folder.
func (r *Reader) Folder(name string) (u Usage) {
	r.get(key(keyFolder, name), &u)
	return u
}

// Piece returns the record of the piece that has an offset, for OpenPiece. It is nil if the content
// was deleted.
func (r *Reader) Piece(content uint64, offset int64) (raw []byte) {
	r.scan(ContentPrefix(content), pieceKey(content, offset+1), func(_, found []byte) bool {
		raw = bytes.Clone(found)
		return false
	})
	return raw
}
