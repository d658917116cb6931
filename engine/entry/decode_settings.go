package entry

import "math"

func (r *Reader) Settings() (Settings, error) {
	var s Settings
	s.Origin, s.TimeMillis = r.origin()
	s.Version = r.uvarint("version")
	kept := r.uvarint("key retention")
	if r.bad == nil && (s.Version == 0 || s.Version > math.MaxInt64) {
		r.fail("version")
	}
	if r.bad == nil && (kept < MinKeyRetentionMillis || kept > MaxKeyRetentionMillis) {
		r.fail("key retention")
	}
	s.KeyRetentionMillis = int64(kept)
	s.ForgetsIDs = len(r.src) > 0
	if s.ForgetsIDs && r.byte("forgets ids") != flagForgetsIDs {
		r.fail("forgets ids")
	}
	r.end()
	return s, r.bad
}
