package value_test

import (
	"errors"
	"math"
	"math/big"
	"strings"
	"testing"
	"time"

	"pgregory.net/rapid"

	"lockstep/engine/value"
)

func textOrNone(v value.Value, ok bool) string {
	if !ok {
		return "none"
	}
	return string(value.AppendText(nil, v))
}

func ratOf(v value.Value) *big.Rat {
	r, _ := new(big.Rat).SetString(textOrNone(v, true))
	return r
}

// fitted rounds half away from zero, and applies the limit of 38 digits.
func fitted(r *big.Rat, scale int) string {
	r, _ = new(big.Rat).SetString(r.FloatString(scale))
	whole, _, _ := strings.Cut(strings.TrimLeft(r.FloatString(scale), "-0"), ".")
	if needed, _ := r.FloatPrec(); len(whole)+needed > 38 {
		return "none"
	}
	return r.FloatString(min(scale, 38-len(whole)))
}

func TestDecimalsAgreeWithRationals(t *testing.T) {
	operands := rapid.OneOf(decimals(), decimals(), rapid.Map(edgyInt(), value.OfJSONInt), rapid.Map(edgyUint(), value.OfUint))
	rapid.Check(t, func(t *rapid.T) {
		for range 50 {
			a, b, scale := operands.Draw(t, "a"), operands.Draw(t, "b"), rapid.IntRange(0, 38).Draw(t, "scale")
			x, y, z := ratOf(a), ratOf(b), new(big.Rat)
			check := func(what, got, want string) {
				if got != want {
					t.Fatalf("%s of %#v and %#v at scale %d is %s, want %s", what, a, b, scale, got, want)
				}
			}
			check("sum", textOrNone(value.AddDecimal(a, b)), fitted(z.Add(x, y), max(a.Scale(), b.Scale())))
			check("difference", textOrNone(value.SubDecimal(a, b)), fitted(z.Sub(x, y), max(a.Scale(), b.Scale())))
			check("product", textOrNone(value.MulDecimal(a, b)), fitted(z.Mul(x, y), a.Scale()+b.Scale()))
			quotient, rescaled := "none", "none"
			if y.Sign() != 0 {
				quotient = fitted(z.Quo(x, y), scale)
			}
			check("quotient", textOrNone(value.DivDecimal(a, b, scale, value.HalfUp)), quotient)
			if needed, _ := x.FloatPrec(); needed <= scale && fitted(x, scale) == x.FloatString(scale) {
				rescaled = x.FloatString(scale)
			}
			v, err := value.Rescale(a, scale)
			check("rescaling", textOrNone(v, err == nil), rescaled)
			if want, _ := x.Float64(); value.DecimalToDouble(a) != want {
				t.Fatalf("%#v has the double %g", a, value.DecimalToDouble(a))
			}
			if order, ok := value.Compare(a, b); !ok || order != x.Cmp(y) || value.Equal(a, b) != (order == 0) {
				t.Fatalf("%#v and %#v have the order %d", a, b, order)
			}
		}
	})
}

func TestRoundingModes(t *testing.T) {
	for name, want := range map[string]string{
		"half_up": "3 2 2 1 1 -1 -2 -3", "half_even": "2 2 2 1 1 0 -2 -2", "half_down": "2 2 1 1 1 0 -1 -2",
		"up": "3 2 2 2 1 -1 -2 -3", "down": "2 1 1 1 1 0 -1 -2", "ceiling": "3 2 2 2 1 0 -1 -2", "floor": "2 1 1 1 1 -1 -2 -3",
	} {
		mode, _ := value.ParseRounding(name)
		for _, zeros := range []int{0, 30} {
			var got []string
			for text := range strings.FieldsSeq("2.5 1.6 1.5 1.1 1.0 -0.5 -1.5 -2.5") {
				v, _ := value.ParseDecimal(text + strings.Repeat("0", zeros))
				got = append(got, textOrNone(value.RoundDecimal(v, 0, mode)))
			}
			if strings.Join(got, " ") != want {
				t.Errorf("%s with %d zeros gives %s, want %s", name, zeros, got, want)
			}
		}
	}
}

func FuzzParseDecimal(f *testing.F) {
	for _, text := range []string{"", ".", "-0.00", "+.5", "5.", "007", "1.50e1", "1e37", "1e38", "10e-39", "1e-39", "1e", "1.2.3", "1 ",
		"1e99999999999999999999", "-9223372036854775808", "1." + strings.Repeat("0", 99)} {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		v, err := value.ParseDecimal(text)
		want, ok := new(big.Rat).SetString(text)
		if errors.Is(err, value.ErrSyntax) && ok && strings.Trim(text, "0123456789+-.eE") == "" {
			t.Fatalf("%q is refused", text)
		} else if err != nil {
			return
		}
		if again, _ := value.ParseDecimal(textOrNone(v, true)); !value.Same(v, again) || ok && ratOf(v).Cmp(want) != 0 || !ok && v.Sign() != 0 {
			t.Fatalf("%q is read as %#v", text, v)
		}
	})
}

func TestExactFingerprintsTellDecimalsApart(t *testing.T) {
	var c value.Canonicalizer
	for pair, same := range map[[2]string]bool{
		{"1.50", "1.5"}: true, {"0.10000000000000001", "0.1"}: true, {"90071992547409.930", "90071992547409.93"}: true,
		{"90071992547409.93", "90071992547409.94"}: false, {"1.000000000000000001", "1"}: false,
	} {
		roundedA, a, errA := c.Fingerprints([]byte(pair[0]))
		roundedB, b, errB := c.Fingerprints([]byte(pair[1]))
		if err := errors.Join(errA, errB); err != nil || roundedA != roundedB || (a == b) != same {
			t.Errorf("%s: the rounded ones are equal: %t, the exact ones: %t (%v)", pair, roundedA == roundedB, a == b, err)
		}
	}
}

func TestDatesAgreeWithPackageTime(t *testing.T) {
	text := func(day time.Time) string {
		if day.Year() < 1 || day.Year() > 9999 {
			return "none"
		}
		return day.Format(time.DateOnly)
	}
	for days := value.MinDate; days <= value.MaxDate; days += 997 {
		day := time.Unix(days*86400, 0).UTC()
		date, err := value.ParseDate(text(day))
		first := day.AddDate(0, 0, 1-day.Day())
		if err != nil || date.Days() != days || textOrNone(value.StartOfMonth(date), true) != text(first) {
			t.Fatalf("%s is read as %#v (%v)", day, date, err)
		}
		for _, n := range []int{-50_000, -13, -1, 1, 48} {
			clamped := min(day.Day(), first.AddDate(0, n+1, -1).Day())
			if got := textOrNone(value.AddMonths(date, int64(n))); got != text(first.AddDate(0, n, clamped-1)) {
				t.Fatalf("%s and %d months are %s", day, n, got)
			}
			if got := textOrNone(value.AddDays(date, int64(n))); got != text(day.AddDate(0, 0, n)) {
				t.Fatalf("%s and %d days are %s", day, n, got)
			}
		}
		if textOrNone(value.AddDays(date, math.MaxInt64)) != "none" || textOrNone(value.AddMonths(date, math.MinInt64)) != "none" {
			t.Fatalf("%s wraps around", day)
		}
	}
}
