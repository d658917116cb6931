package sql

import (
	secure "crypto/rand"
	"encoding/binary"
	"math"
	"math/rand/v2"

	"github.com/ncruces/go-sqlite3"
)

// randomSource gives a statement of a function the same random values in each evaluation. Those of SQLite have no seed.
// A nil source gives new values.
type randomSource struct {
	seed   [32]byte
	stream *rand.ChaCha8 // nil until it is needed
}

func (s *randomSource) fill(b []byte) {
	if s == nil {
		_, _ = secure.Read(b) // it never fails
		return
	}
	if s.stream == nil {
		s.stream = rand.NewChaCha8(s.seed)
	}
	_, _ = s.stream.Read(b) // it never fails
}

func (c *conn) random(ctx sqlite3.Context, _ ...sqlite3.Value) {
	var b [8]byte
	c.run.random.fill(b[:])
	n := int64(binary.LittleEndian.Uint64(b[:]))
	ctx.ResultInt64(max(n, math.MinInt64+1)) // abs() would overflow
}

func (c *conn) randomBlob(ctx sqlite3.Context, args ...sqlite3.Value) {
	size := max(args[0].Int64(), 1)
	if size > maxValueBytes {
		ctx.ResultError(sqlite3.TOOBIG)
		return
	}
	if c.run.charge(uint64(size)/copiedPerCost) != nil {
		ctx.ResultError(sqlite3.INTERRUPT)
		return
	}
	b := make([]byte, size)
	c.run.random.fill(b)
	ctx.ResultBlob(b)
}
