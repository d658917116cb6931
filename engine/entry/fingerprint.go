package entry

// Fingerprint identifies a transaction's document: the first 16 bytes of the SHA-256 of
// its canonical JSON (RFC 8785).
//
// That form rounds numbers to doubles, so it can't tell all decimals apart. From format 7 on,
// routers refine it: they replace its second half with a mark and a hash of the exact form.
// The first half stays, so that a retry finds an outcome from an earlier format.
type Fingerprint [16]byte

const (
	keptBytes   = 8
	refinedMark = "\xffdec"
)

// Refined adds the fingerprint of the document's exact form.
func (f Fingerprint) Refined(exact Fingerprint) Fingerprint {
	copy(f[keptBytes:], refinedMark)
	copy(f[keptBytes+len(refinedMark):], exact[keptBytes:])
	return f
}

func (f Fingerprint) isRefined() bool { return string(f[keptBytes:][:len(refinedMark)]) == refinedMark }

// Matches reports whether both stand for the same document, as far as they can tell.
func (f Fingerprint) Matches(g Fingerprint) bool {
	return f == g || f.isRefined() != g.isRefined() && [keptBytes]byte(f[:]) == [keptBytes]byte(g[:])
}
