package value_test

import (
	"crypto/sha256"
	"fmt"
	"math"
	"math/rand/v2"
	"strconv"
	"strings"
	"testing"

	"lockstep/engine/value"
)

func TestALongNumberKeepsItsReleasedValue(t *testing.T) {
	text := "1" + strings.Repeat("0", 900) + "e-900" // released programs misplace its point
	if v, err := value.ParseDouble(text); err != nil || v.Double() != 1e-101 {
		t.Errorf("as a double: got %v, %v", v.Double(), err)
	}
	if v, err := value.FromJSON([]byte(text)); err != nil || v.Double() != 1e-101 {
		t.Errorf("as JSON: got %v, %v", v.Double(), err)
	}
}

// The digest is that of strconv.ParseFloat in Go 1.26.8.
func TestParseFloatNeverChanges(t *testing.T) {
	rng := rand.New(rand.NewPCG(1, 2))
	pick := func(texts ...string) string { return texts[rng.IntN(len(texts))] }
	h := sha256.New()
	for range 20_000 {
		digits := pick(strconv.FormatUint(rng.Uint64()>>rng.IntN(64), 10), strconv.FormatUint(1<<53+rng.Uint64N(8), 10),
			"9999999999999999999", "22250738585072011", "22250738585072013", "17976931348623158", "17976931348623159")
		exponent := []int{0, rng.IntN(50) - 25, rng.IntN(800) - 400, -307, 309, -123456}[rng.IntN(6)]
		length := []int{len(digits), 800, 801, 900}[rng.IntN(4)]
		digits += strings.Repeat(pick("0", "0", "9", "5"), length-len(digits))
		text := pick("", "-", "+00") + digits + pick("", ".0", ".01") + pick("e", "E") + strconv.Itoa(exponent-length)
		f, err := value.ParseFloat(text)
		fmt.Fprintln(h, math.Float64bits(f), err != nil)
	}
	if got := fmt.Sprintf("%.8x", h.Sum(nil)); got != "8681b0bcaf1c2b62" {
		t.Errorf("got %s", got)
	}
}
