package shop

import (
	_ "embed" // for Schema
	"math/rand/v2"

	"lockstep/testdata/call"
)

// Schema is the example's schema document, YAML.
//
//go:embed schema.yaml
var Schema string

// Size is the amount of data. Full returns the size in the specification.
type Size struct {
	Warehouses int
	Districts  int // of each warehouse, at most 10
	Customers  int // per district; also the initial number of orders
	Items      int
}

// Full returns the specified size for a number of warehouses (clause 1.2.1).
func Full(warehouses int) Size {
	return Size{Warehouses: warehouses, Districts: 10, Customers: 3000, Items: 100_000}
}

// Delivered is how many of a district's first orders are loaded as delivered: the
// last three in ten are new (clause 4.3.3.1).
func (s Size) Delivered() int { return s.Customers - s.Customers*3/10 }

// names is how many different last names the customers of a district have.
func (s Size) names() int { return max(1, s.Customers/3) }

// random generates the specification's random values.
type random struct {
	*rand.Rand
	c int // the constant C of NURand
}

// The constants C of NURand for C_LAST. Clause 2.1.6.1 requires different ones for the load and the
// run.
const (
	loadConstant = 157
	runConstant  = loadConstant + 87
)

func newRandom(seed uint64, c int) random { return random{call.Rand(seed), c} }

// between is uniform, both ends included.
func (r random) between(low, high int) int { return low + r.IntN(high-low+1) }

// percent returns true with a probability of n percent.
func (r random) percent(n int) bool { return r.IntN(100) < n }

// nonUniform is NURand(A, low, high) (clause 2.1.6), with A scaled down for smaller ranges.
func (r random) nonUniform(a, full, low, high int) int {
	n := high - low + 1
	if n < full {
		scaled := 1
		for scaled*2+1 <= a*n/full {
			scaled = scaled*2 + 1
		}
		a = scaled
	}
	return ((r.between(0, a)|r.between(low, high))+r.c)%n + low
}

func (r random) customer(s Size) int { return r.nonUniform(1023, 3000, 1, s.Customers) }
func (r random) item(s Size) int     { return r.nonUniform(8191, 100_000, 1, s.Items) }
func (r random) last(s Size) string  { return lastName(r.nonUniform(255, 1000, 0, s.names()-1)) }

// lastName is C_LAST of a number from 0 to 999 (clause 4.3.2.3).
func lastName(n int) string {
	syllables := [...]string{"BAR", "OUGHT", "ABLE", "PRI", "PRES", "ESE", "ANTI", "CALLY", "ATION", "EING"}
	return syllables[n/100%10] + syllables[n/10%10] + syllables[n%10]
}

// text returns an a-string of low to high letters and digits.
func (r random) text(low, high int) string {
	const alphabet = "0123456789ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz"
	return r.of(alphabet, r.between(low, high))
}

// digits is an n-string.
func (r random) digits(n int) string { return r.of("0123456789", n) }

func (r random) of(alphabet string, n int) string {
	b := make([]byte, n)
	for i := range b {
		b[i] = alphabet[r.IntN(len(alphabet))]
	}
	return string(b)
}

// data returns an a-string of 26 to 50 characters. One in ten contains ORIGINAL.
func (r random) data() string {
	s := r.text(26, 50)
	if !r.percent(10) {
		return s
	}
	const mark = "ORIGINAL"
	at := r.IntN(len(s) - len(mark) + 1)
	return s[:at] + mark + s[at+len(mark):]
}

// permutation returns the numbers from 1 to n in random order.
func (r random) permutation(n int) []int {
	p := r.Perm(n)
	for i := range p {
		p[i]++
	}
	return p
}
