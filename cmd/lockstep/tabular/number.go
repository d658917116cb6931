package tabular

import (
	"bytes"
	"errors"
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode/utf8"

	"lockstep/engine/value"
)

var (
	errNumber     = errors.New("expected a number, without a unit or percent sign")
	errLostDigits = errors.New("the number may have lost its last digits; write all of them, in a spreadsheet as text")
)

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func countDigits(b []byte) (n int) {
	for n < len(b) && isDigit(b[n]) {
		n++
	}
	return n
}

func allDigits(b []byte) bool { return countDigits(b) == len(b) }

// readNumber stores the text as a JSON number for each decimal mark that fits it.
func (c *column) readNumber(text []byte) (possible readings) {
	if c.takesMoney() {
		text, _ = cutCurrency(text)
	}
	for i := range c.digits {
		var ok bool
		if c.digits[i], ok = normalize(c.digits[i][:0], text, ".,"[i]); ok {
			possible |= 1 << i
		}
	}
	return possible
}

func cutSign(t []byte) (rest []byte, negative bool) {
	switch last := len(t) - 1; {
	case last < 1:
	case t[0] == '-' || t[0] == '+':
		return t[1:], t[0] == '-'
	case t[0] == '(' && t[last] == ')':
		return t[1:last], true
	case t[last] == '-' && isDigit(t[last-1]): // "12,-" is a price, not a negative number
		return t[:last], true
	}
	return bytes.CutPrefix(t, []byte("−"))
}

// normalize appends a number with a decimal mark as a JSON number.
func normalize(dst, t []byte, mark byte) ([]byte, bool) {
	t, negative := cutSign(t)
	if negative {
		dst = append(dst, '-')
	}
	whole := countDigits(t)
	if significant := bytes.TrimLeft(t[:whole], "0"); len(significant) > 0 {
		dst = append(dst, significant...)
	} else {
		dst = append(dst, '0')
	}
	mayGroup := whole >= 1 && whole <= 3 && t[0] != '0'
	t = t[whole:]
	if c, size := utf8.DecodeRune(t); mayGroup && c != rune(mark) && strings.ContainsRune(".,'’ \u00a0\u202f\u2009", c) {
		for separator := t[:size]; bytes.HasPrefix(t, separator); {
			n := countDigits(t[size:])
			dst, t = append(dst, t[size:size+n]...), t[size+n:]
			indian := n == 2 && c == ',' && bytes.HasPrefix(t, separator) // 12,34,567
			if n != 3 && !indian || bytes.ContainsAny(t, "eE") {
				return dst, false
			}
		}
	}
	fraction := 0
	if len(t) > 0 && t[0] == mark {
		if fraction = countDigits(t[1:]); fraction > 0 {
			dst = append(append(dst, '.'), t[1:1+fraction]...)
		}
		t = t[1+fraction:]
	}
	if len(t) > 1 && t[0]|0x20 == 'e' && allDigits(t[2:]) && (isDigit(t[1]) || len(t) > 2 && (t[1] == '+' || t[1] == '-')) {
		dst, t = append(dst, t...), nil
	}
	return dst, len(t) == 0 && whole+fraction > 0
}

func (r *Reader) appendNumber(dst []byte, c *column, cell Cell, text []byte) ([]byte, error) {
	if len(text) <= 15 && text[0] != '0' && allDigits(text) {
		return append(dst, text...), nil
	}
	var err error
	if cell.Kind != Literal {
		if text, err = r.chooseNumber(c, cell, text); err != nil {
			return nil, err
		}
	}
	if c.kind == "double" && len(text) <= 32 && isDigit(text[len(text)-1]) && bytes.IndexByte(text, 'e') < 0 && bytes.IndexByte(text, 'E') < 0 {
		return append(dst, text...), nil // a short JSON number without an exponent is always in range
	}
	if c.is.Scaled && cell.Kind == Literal && r.format == "xlsx" {
		if text, err = r.withoutNoise(c, text); err != nil {
			return nil, err
		}
	}
	v, err := c.is.Parse(text)
	switch {
	case err == nil:
	case errors.Is(err, value.ErrSyntax):
		return nil, errNumber
	case errors.Is(err, value.ErrFraction):
		return nil, errors.New("expected a whole number")
	case errors.Is(err, value.ErrNegative):
		return nil, errors.New("a uint can't be negative")
	default:
		return nil, fmt.Errorf("the number is out of range for the type %s", c.kind)
	}
	if c.kind != "double" && r.lostDigits(c, cell, text) {
		return nil, errLostDigits
	}
	return value.AppendJSON(dst, v), nil
}

// withoutNoise returns the decimal that a spreadsheet shows for a result such as 0.30000000000000004.
// Any other number with that many digits isn't exact.
func (r *Reader) withoutNoise(c *column, number []byte) ([]byte, error) {
	const shownDigits, noiseDigits = 15, 6 // noise is a run of zeros or nines far behind the point
	if len(significant(number)) <= shownDigits {
		return number, nil
	}
	f, _ := strconv.ParseFloat(string(number), 64)
	shown, _ := strconv.ParseFloat(strconv.FormatFloat(f, 'e', shownDigits-1, 64), 64)
	text := strconv.AppendFloat(nil, shown, 'f', -1, 64)
	if len(strconv.FormatFloat(f, 'f', -1, 64))-len(text) < noiseDigits {
		return nil, errLostDigits
	}
	r.remark(c, "results such as 0.30000000000000004 are read with the 15 digits that a spreadsheet shows")
	return text, nil
}

// chooseNumber returns a person's number as a JSON number.
func (r *Reader) chooseNumber(c *column, cell Cell, text []byte) ([]byte, error) {
	if c.allowed == 0b01 && !c.mixed && r.impliesPoint(c, cell) && text[0] != '(' { // the common case needs no note
		var ok bool
		if c.digits[0], ok = normalize(c.digits[0][:0], text, '.'); ok {
			return c.digits[0], nil
		}
	}
	possible := c.readNumber(text)
	if possible == 0 {
		return nil, c.whyNoNumber(text)
	}
	text, currency := cutCurrency(text)
	if currency != "" && currency != c.currency {
		return nil, fmt.Errorf("the amount is in %s, but line %d is in %s; move the currencies to a column of their own", currency, c.currencyLine, c.currency)
	} else if currency != "" {
		r.remark(c, "the amounts are in "+currency+", which is not stored")
	}
	same := possible == 0b11 && bytes.Equal(c.digits[0], c.digits[1])
	i, j, err := c.choose(possible, func(_, _ int) bool { return same })
	if err != nil {
		return nil, err
	}
	if j >= 0 {
		return nil, c.ambiguous(i, j, string(c.digits[i]), string(c.digits[j]))
	}
	if !same && (i == 1 || possible == 0b11 && !r.impliesPoint(c, cell)) {
		r.announce(c, i)
	}
	if text[0] == '(' {
		r.remark(c, "numbers in parentheses are negative")
	}
	return c.digits[i], nil
}

// lostDigits reports whether a whole number was probably rounded. Spreadsheets keep 15 digits, and
// their CSV has only those that they show, such as 1.23E+11. R writes 1e+05 only if it is exact.
func (r *Reader) lostDigits(c *column, cell Cell, number []byte) bool {
	number = bytes.TrimPrefix(number, []byte("-"))
	e := bytes.IndexAny(number, "eE")
	if e < 0 {
		return cell.Kind == Literal && r.format == "xlsx" && countDigits(number) > 15
	}
	if f, _ := strconv.ParseFloat(string(number), 64); f >= 1e15 || cell.Kind == Literal || r.fromR {
		return f >= 1e15
	}
	if isWholeInR(number) {
		r.remark(c, "whole numbers such as 1e+05 are read as exact, as R writes them")
		return false
	}
	exponent, _ := strconv.Atoi(string(number[e+1:]))
	_, fraction, _ := bytes.Cut(number[:e], []byte("."))
	return exponent > len(fraction)
}

// More than two digits are left out, because other programs round to as few as three.
var exponentOfR = regexp.MustCompile(`^[1-9](\.[1-9])?e\+(0\d|1[0-4])$`)

// isWholeInR reports whether R writes a whole number like this, without its sign. It uses a small e,
// and only if that is shorter than all digits.
func isWholeInR(number []byte) bool {
	if len(number) < 5 || number[len(number)-4] != 'e' || !exponentOfR.Match(number) {
		return false
	}
	exponent, _ := strconv.Atoi(string(number[len(number)-2:]))
	return len(number) <= exponent
}
