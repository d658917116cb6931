package value

import "math/bits"

// wide is an unsigned integer, lowest word first. Unlike a big.Int it needs no heap, so an operation
// on wide decimals fits its cost. It holds the 114 digits of a shifted dividend, and a spare word.
type wide [8]uint64

// powersOfTen reaches as far as a division shifts its operands.
var powersOfTen = func() (powers [MaxDigits + 2*MaxScale + 1]wide) {
	powers[0][0] = 1
	for i := 1; i < len(powers); i++ {
		powers[i] = powers[i-1].times(&wide{10})
	}
	return powers
}()

// words returns the number of words without the leading zeros.
func (x *wide) words() int {
	n := len(x)
	for n > 0 && x[n-1] == 0 {
		n--
	}
	return n
}

func (x *wide) bitLen() int {
	n := max(x.words(), 1)
	return 64*(n-1) + bits.Len64(x[n-1])
}

// digits returns the number of decimal digits.
func (x *wide) digits() int {
	n := x.bitLen() * 1233 >> 12 // 1233/4096 is just below the logarithm of 2
	if x.compare(&powersOfTen[n]) >= 0 {
		n++
	}
	return n
}

func (x *wide) compare(y *wide) int {
	for i := len(x) - 1; i >= 0; i-- {
		if x[i] > y[i] {
			return 1
		} else if x[i] < y[i] {
			return -1
		}
	}
	return 0
}

func (x *wide) add(y *wide) {
	var carry uint64
	for i := range x {
		x[i], carry = bits.Add64(x[i], y[i], carry)
	}
}

// subtract needs a y that is not above x.
func (x *wide) subtract(y *wide) {
	var borrow uint64
	for i := range x {
		x[i], borrow = bits.Sub64(x[i], y[i], borrow)
	}
}

// addProduct adds y times a word to as many words of x, and returns the carry.
func addProduct(x, y []uint64, factor uint64) (carry uint64) {
	for i, word := range y {
		hi, lo := bits.Mul64(word, factor)
		lo, first := bits.Add64(lo, carry, 0)
		lo, second := bits.Add64(lo, x[i], 0)
		x[i], carry = lo, hi+first+second
	}
	return carry
}

func (x *wide) times(y *wide) (product wide) {
	n := y.words()
	for i, word := range x[:x.words()] {
		product[i+n] = addProduct(product[i:], y[:n], word)
	}
	return product
}

// shift multiplies by a power of two. It does nothing if n is negative.
func (x *wide) shift(n int) {
	for ; n > 0; n -= 63 {
		by := uint(min(n, 63))
		for i := len(x) - 1; i > 0; i-- {
			x[i] = x[i]<<(by&63) | x[i-1]>>((64-by)&63)
		}
		x[0] <<= by
	}
}

// divide is long division by a y that is not zero. half compares the remainder with half of y.
func divide(x, y wide) (quotient wide, exact bool, half int) {
	// With the top bit of y set, an estimate from the top words is at most two too large.
	n := y.words()
	by := bits.LeadingZeros64(y[n-1])
	x.shift(by)
	y.shift(by)
	for at := x.words() - n; at >= 0; at-- {
		part, word := x[at:at+n+1], ^uint64(0)
		if part[n] < y[n-1] {
			word, _ = bits.Div64(part[n], part[n-1], y[n-1])
		}
		var product wide
		product[n] = addProduct(product[:], y[:n], word)
		var borrow uint64
		for i := range part {
			part[i], borrow = bits.Sub64(part[i], product[i], borrow)
		}
		for ; borrow != 0; word-- {
			borrow -= addProduct(part, y[:n+1], 1)
		}
		quotient[at] = word
	}
	y.subtract(&x)
	return quotient, x.words() == 0, x.compare(&y)
}
