package load

import (
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"io"
	"math"
	"math/rand/v2"
)

// zipfian draws numbers with a Zipf distribution, like YCSB, using the algorithm of Gray et al.,
// Quickly Generating Billion-Record Synthetic Databases, SIGMOD 1994. The most frequent numbers are
// scattered over the range.
type zipfian struct {
	n          int
	theta      float64 // from 0 to below 1; higher is more uneven
	alpha, eta float64
	zeta       float64 // zeta(n, theta)
}

// newZipfian returns a distribution over n numbers; nil, a uniform one, if theta is 0.
func newZipfian(n int, theta float64) *zipfian {
	if theta == 0 {
		return nil
	}
	z := &zipfian{n: n, theta: theta, alpha: 1 / (1 - theta)}
	for i := 1; i <= n; i++ {
		z.zeta += 1 / math.Pow(float64(i), theta)
	}
	two := 1 + 1/math.Pow(2, theta)
	z.eta = (1 - math.Pow(2/float64(n), 1-theta)) / (1 - two/z.zeta)
	return z
}

// rank converts a random number to a rank; 0 is the most frequent.
func (z *zipfian) rank(x uint64) int {
	u := float64(x>>11) / (1 << 53)
	switch uz := u * z.zeta; {
	case uz < 1:
		return 0
	case uz < 1+math.Pow(0.5, z.theta):
		return min(1, z.n-1)
	}
	return min(z.n-1, int(float64(z.n)*math.Pow(z.eta*u-z.eta+1, z.alpha)))
}

// pick converts a random number to a number below most, which is n or a little less.
func (z *zipfian) pick(x uint64, most int) int {
	if z != nil {
		x = Mix(uint64(z.rank(x)))
	}
	return int(x % uint64(most))
}

// Noise is incompressible content. Each byte is a function of the seed and its offset, so the
// content needs no memory, and an upload can continue anywhere.
type Noise struct {
	Seed uint64
	Size int64
}

// Other returns the i-th of further contents, which are unrelated to this one.
func (n Noise) Other(i int, size int64) Noise { return Noise{hash(n.Seed, 0, i), size} }

// Fill writes the content from an offset on into p.
func (n Noise) Fill(p []byte, offset int64) {
	var word [8]byte
	for i, skip := uint64(offset/8), offset%8; len(p) > 0; i, skip = i+1, 0 {
		if skip == 0 && len(p) >= 8 { // much faster than copying
			binary.LittleEndian.PutUint64(p, Mix(n.Seed+i))
			p = p[8:]
			continue
		}
		binary.LittleEndian.PutUint64(word[:], Mix(n.Seed+i))
		p = p[copy(p, word[skip:]):]
	}
}

// ReadAt implements io.ReaderAt for content without an end.
func (n Noise) ReadAt(p []byte, offset int64) (int, error) {
	n.Fill(p, offset)
	return len(p), nil
}

// Reader returns the content from its beginning.
func (n Noise) Reader() io.Reader { return io.NewSectionReader(n, 0, n.Size) }

// SHA256 reads to the end and returns the hash in hexadecimal.
func SHA256(r io.Reader) (string, error) {
	h := sha256.New()
	_, err := io.Copy(h, r)
	return hex.EncodeToString(h.Sum(nil)), err
}

// hash returns a pseudo-random number that is a function of its arguments.
func hash(seed uint64, worker, number int) uint64 {
	return Mix(seed + Mix(uint64(worker)<<40+uint64(number)))
}

// Mix is splitmix64, a bijective hash function.
func Mix(x uint64) uint64 {
	x += 0x9e3779b97f4a7c15
	x = (x ^ x>>30) * 0xbf58476d1ce4e5b9
	x = (x ^ x>>27) * 0x94d049bb133111eb
	return x ^ x>>31
}

// NewRun returns a prefix for ids that no other run has used.
func NewRun() string { return hex.EncodeToString(binary.BigEndian.AppendUint32(nil, rand.Uint32())) }
