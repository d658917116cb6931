package file

import (
	"crypto/sha256"
	"encoding"
	"encoding/binary"
	"errors"
	"hash"
)

// hashState is a running SHA-256: its eight words, the unfinished block, and the length so far.
// That is Go's encoding without its first four bytes, and a test keeps it fixed.
type hashState [104]byte

const hashMagic = "sha\x03"

func stateOf(h hash.Hash) (s hashState) {
	raw, _ := h.(encoding.BinaryMarshaler).MarshalBinary() // it never fails
	copy(s[:], raw[len(hashMagic):])
	return s
}

func (s *hashState) resume() hash.Hash {
	h := sha256.New()
	_ = h.(encoding.BinaryUnmarshaler).UnmarshalBinary(append([]byte(hashMagic), s[:]...)) // any state of this length is valid
	return h
}

func (s *hashState) length() int64 { return int64(binary.BigEndian.Uint64(s[len(s)-8:])) }

func sumOf(h hash.Hash) Hash { return Hash(h.Sum(nil)) }

// pieceHead is the length of a piece's record without the data.
const pieceHead = len(hashState{}) + len(Hash{})

// newPiece returns the record for more data, and moves the state past it.
func newPiece(state *hashState, data []byte) []byte {
	h := state.resume()
	h.Write(data)
	record := append(make([]byte, 0, pieceHead+len(data)), state[:]...)
	*state = stateOf(h)
	return append(h.Sum(record), data...)
}

// Piece is a verified part of a content.
type Piece struct {
	Offset int64
	Data   []byte
	// Before and After are the hashes of the content up to the start and the end of Data.
	Before, After Hash
}

// ErrDamaged reports that stored content doesn't have its hash.
var ErrDamaged = errors.New("the stored content doesn't match its SHA-256")

// OpenPiece verifies a record from Reader.Piece. The data refers to the record.
func OpenPiece(record []byte) (Piece, error) {
	if len(record) <= pieceHead {
		return Piece{}, ErrDamaged
	}
	state := hashState(record)
	h := state.resume()
	p := Piece{Offset: state.length(), Data: record[pieceHead:], Before: sumOf(h), After: Hash(record[len(state):])}
	if h.Write(p.Data); sumOf(h) != p.After {
		return Piece{}, ErrDamaged
	}
	return p, nil
}
