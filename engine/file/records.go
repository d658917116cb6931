package file

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
)

// The first bytes of this package's keys. They are part of the format on disk, and so are the
// records: the fields of their structs in order, big-endian, followed by a text.
const (
	// Space is followed by one of the kinds below.
	Space = 0x0f
	// PieceSpace is followed by the number of a content and the offset at which the piece ends.
	PieceSpace = 0x10

	keyFile    = 'f' // path → Stat, media type
	keySummary = 'h' // summary
	keyFolder  = 'k' // folder → Usage
	keyUpload  = 'u' // caller, key and path → upload, media type
	keyClaims  = 'c' // the same, if the caller is a user → the digest of its claims

	keyRetiredUsage = 'r' // folder → retiredUsage
	keyRetired      = 's' // folder, 0, time and name → as in the queue retired
)

// queue lists work by the time at which it is due. Its keys are that time and a name.
type queue int

const (
	idleUploads   queue = iota // the name is that of the upload; the entry may be earlier than its end
	expiringFiles              // the name is the path
	retired                    // the name is the number of the content, and the record is its Content and folder
	queues
)

// Hash is a SHA-256 hash. The zero value means none.
type Hash [sha256.Size]byte

// String returns the hash in hexadecimal.
func (h Hash) String() string { return hex.EncodeToString(h[:]) }

// Content is a sequence of pieces.
type Content struct {
	Number uint64
	Size   int64
	Pieces int64
}

// Stat describes a file.
type Stat struct {
	Content
	SHA256         Hash
	Revision       uint64
	ModifiedMillis int64
	ExpiresMillis  int64 // 0: never
}

// File is a file without its content.
type File struct {
	Path string
	Type string // the media type; may be empty
	Stat
}

// upload is content that has no path yet.
type upload struct {
	Content
	Terms
	State         hashState
	ExpiresMillis int64
}

// Usage counts what a group or a folder stores.
type Usage struct {
	Files, Bytes         int64
	Uploads, UploadBytes int64
}

// Summary is the state of all files of a group.
type Summary struct {
	Usage
	RetiredBytes int64
	// Writes counts the operations that have added data.
	Writes int64
	// Due has, for each queue, a time at or before its first entry; 0 if it is empty. Scans begin
	// there, so they don't pass over the keys of finished work.
	Due [queues]int64
}

// DueMillis returns when Housekeep has work, or 0.
func (s *Summary) DueMillis() (first int64) {
	for _, at := range s.Due {
		if at != 0 && (first == 0 || at < first) {
			first = at
		}
	}
	return first
}

// WithoutExpiry returns the summary as it would be if no file had a retention.
func (s Summary) WithoutExpiry() *Summary {
	s.Due[expiringFiles] = 0
	return &s
}

func key(kind byte, name string) []byte { return append([]byte{Space, kind}, name...) }

func (q queue) prefix() []byte { return []byte{Space, 'A' + byte(q)} }

// queueHead is the length of a queue's keys without the name.
const queueHead = 2 + 8

func (q queue) key(atMillis int64, name string) []byte {
	return append(binary.BigEndian.AppendUint64(q.prefix(), uint64(atMillis)), name...)
}

// ContentPrefix returns what the keys of a content's pieces begin with.
func ContentPrefix(number uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{PieceSpace}, number)
}

func pieceKey(number uint64, end int64) []byte {
	return binary.BigEndian.AppendUint64(ContentPrefix(number), uint64(end))
}

func encode(fields any, text string) []byte {
	record, _ := binary.Append(nil, binary.BigEndian, fields) // all records have a fixed size
	return append(record, text...)
}

func decode(record []byte, fields any) (text string, ok bool) {
	n, err := binary.Decode(record, binary.BigEndian, fields)
	return string(record[n:]), err == nil
}
