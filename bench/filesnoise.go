package bench

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"io"
)

// noise is incompressible content. Each byte is a function of the seed and its offset, so the
// content needs no memory, and an upload can continue anywhere.
type noise struct {
	seed uint64
	size int64
}

// other returns the i-th of further contents, which are unrelated to this one.
func (n noise) other(i int, size int64) noise { return noise{hash(n.seed, 0, i), size} }

// fill writes the content from an offset on into p.
func (n noise) fill(p []byte, offset int64) {
	var word [8]byte
	for i, skip := uint64(offset/8), offset%8; len(p) > 0; i, skip = i+1, 0 {
		if skip == 0 && len(p) >= 8 { // much faster than copying
			binary.LittleEndian.PutUint64(p, mix(n.seed+i))
			p = p[8:]
			continue
		}
		binary.LittleEndian.PutUint64(word[:], mix(n.seed+i))
		p = p[copy(p, word[skip:]):]
	}
}

// ReadAt implements io.ReaderAt for content without an end.
func (n noise) ReadAt(p []byte, offset int64) (int, error) {
	n.fill(p, offset)
	return len(p), nil
}

func (n noise) reader() io.Reader { return io.NewSectionReader(n, 0, n.size) }

func sha256Of(r io.Reader) (string, error) {
	h := sha256.New()
	_, err := io.Copy(h, r)
	return hex.EncodeToString(h.Sum(nil)), err
}
