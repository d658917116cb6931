package engine

import (
	"crypto/sha256"
	"encoding"
	"errors"
	"testing"

	"lockstep/engine/file"
	"lockstep/engine/store"
)

// A comparison of copies can't find damage that all of them have, or that of an only copy.
func TestTheContentDigestChecksPieces(t *testing.T) {
	db, err := store.Open(store.Options{Dir: "db", InMemory: true})
	if err != nil {
		t.Fatal(err)
	}
	defer db.Close()
	state, _ := sha256.New().(encoding.BinaryMarshaler).MarshalBinary()
	digestWith := func(hashed, stored string) ([32]byte, error) {
		sum, b := sha256.Sum256([]byte(hashed)), benchStore{db}.NewBatch()
		b.Set(file.ContentPrefix(1), []byte(string(state[4:])+string(sum[:])+stored))
		if err := b.Commit(); err != nil {
			t.Fatal(err)
		}
		return ContentDigest(nil, benchStore{db})
	}
	a, errA := digestWith("a", "a")
	b, errB := digestWith("b", "b")
	if a == b || errA != nil || errB != nil {
		t.Errorf("two contents have the digests %x and %x: %v, %v", a, b, errA, errB)
	}
	if _, err := digestWith("a", "b"); !errors.Is(err, file.ErrDamaged) {
		t.Errorf("a damaged piece gives %v", err)
	}
}
