package router

import (
	"crypto/hmac"
	"crypto/rand"
	"crypto/sha256"
	"encoding/base64"
	"time"

	"lockstep/engine"
	"lockstep/engine/record"
)

const (
	// drawnTimeLife is how long a function keeps its time and its random values. So no caller can store an old time.
	drawnTimeLife = time.Minute

	nonceBytes       = 16
	sealBytes        = 16
	shownDigestBytes = 12
)

// ticket is all that the cluster knows about one attempt of a transaction function. The client carries it from
// each answer to its next request, so that no node has to remember anything.
type ticket struct {
	nonce       []byte // the seed is derived from it
	beganMillis int64
	revision    uint64 // of the last answer
	seen        []seenResult
}

// seenResult stands for what a function has seen of a statement.
type seenResult struct {
	digest string
	failed bool
}

func seenAs(shown engine.Shown) seenResult {
	text := shown.Result
	if f := shown.Failure; f != nil {
		text = []byte(f.Code + " " + f.Message)
	}
	sum := sha256.Sum256(text)
	return seenResult{digest: string(sum[:shownDigestBytes]), failed: shown.Failure != nil}
}

func (t *ticket) fields(c *record.Codec) {
	record.Texts(c, &t.nonce)
	record.Numbers(c, &t.beganMillis)
	record.Numbers(c, &t.revision)
	record.List(c, &t.seen, func(s *seenResult, c *record.Codec) {
		record.Texts(c, &s.digest)
		record.Flags(c, &s.failed)
	})
}

// caught reports whether the function has seen a statement fail.
func (t *ticket) caught(statement int) bool {
	return statement < len(t.seen) && t.seen[statement].failed
}

// isOld is also true before the first draw.
func (t *ticket) isOld(now time.Time) bool {
	return now.Sub(time.UnixMilli(t.beganMillis)).Abs() > drawnTimeLife
}

// draw gives the ticket a time and a seed. A slow function goes on with new ones, unless it has seen the former ones.
func (t *ticket) draw(now time.Time) {
	t.nonce, t.beganMillis = make([]byte, nonceBytes), now.UnixMilli()
	_, _ = rand.Read(t.nonce) // it never fails
}

// sealer makes and checks the tickets of one caller's id in one group.
type sealer struct {
	key   []byte // all nodes share it
	scope []byte
}

func newSealer(key []byte, shard uint64, names ...string) sealer {
	c := record.Codec{Form: record.Signed}
	record.Numbers(&c, &shard)
	for _, name := range names {
		record.Texts(&c, &name)
	}
	return sealer{key: key, scope: c.Buf}
}

func (s sealer) sum(purpose string, data []byte) []byte {
	h := hmac.New(sha256.New, s.key)
	h.Write(s.scope)
	h.Write([]byte(purpose))
	h.Write(data)
	return h.Sum(nil)
}

// seed isn't in the ticket, or a caller could compute which row or statement would get the value that it wants.
func (s sealer) seed(t *ticket) [16]byte { return [16]byte(s.sum("seed", t.nonce)) }

func (s sealer) seal(t *ticket) string {
	c := record.Codec{Form: record.Signed}
	t.fields(&c)
	return base64.RawURLEncoding.EncodeToString(append(c.Buf, s.sum("seal", c.Buf)[:sealBytes]...))
}

func (s sealer) open(text string) (t ticket, ok bool) {
	raw, err := base64.RawURLEncoding.Strict().DecodeString(text)
	if err != nil || len(raw) < sealBytes {
		return t, false
	}
	body, seal := raw[:len(raw)-sealBytes], raw[len(raw)-sealBytes:]
	if !hmac.Equal(seal, s.sum("seal", body)[:sealBytes]) {
		return t, false
	}
	ok = record.Decode(body, record.Signed, t.fields)
	return t, ok
}
