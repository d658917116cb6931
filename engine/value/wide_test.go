package value

import (
	"math/big"
	"math/rand/v2"
	"testing"
)

// Random digits hardly ever need the corrections of long division, but extreme words do.
func TestWideIntegersAgreeWithBigOnes(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	draw := func(words int) (w wide) {
		for i := range 1 + random.IntN(words) {
			w[i] = [...]uint64{0, 1, 1 << 63, 1<<63 - 1, 1<<63 + 1, 1<<64 - 1, 1<<64 - 2, random.Uint64()}[random.IntN(8)]
		}
		w[5] >>= 6 // at most 114 digits
		return w
	}
	toBig := func(w wide) *big.Int {
		n := new(big.Int)
		for i := len(w) - 1; i >= 0; i-- {
			n.Lsh(n, 64).Or(n, new(big.Int).SetUint64(w[i]))
		}
		return n
	}
	for range 50_000 {
		x, y := draw(6), draw(4)
		if x.words() == 0 || y.words() == 0 {
			continue
		}
		got, exact, half := divide(x, y)
		want, rest := new(big.Int).QuoRem(toBig(x), toBig(y), new(big.Int))
		if toBig(got).Cmp(want) != 0 || exact != (rest.Sign() == 0) || half != rest.Lsh(rest, 1).Cmp(toBig(y)) {
			t.Fatalf("%x / %x is %x, %t, %d", x, y, got, exact, half)
		}
		if x.digits() != len(toBig(x).String()) {
			t.Fatalf("%s has %d digits", toBig(x), x.digits())
		}
	}
}
