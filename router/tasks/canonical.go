package tasks

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"strconv"
	"strings"
)

// canonical returns a document's stored form (RFC 8785). Unlike the RFC, it never rounds a number
// to double precision: 9007199254740993 stays as it is.
func canonical(raw []byte) ([]byte, error) {
	v := jsontext.Value(bytes.Clone(raw))
	if err := v.Canonicalize(jsontext.CanonicalizeRawInts(false), jsontext.CanonicalizeRawFloats(false)); err != nil {
		return nil, fmt.Errorf("write the task: %w", err)
	}
	out := make([]byte, 0, len(v))
	for i := 0; i < len(v); {
		end := i + 1
		switch c := v[i]; {
		case c == '"':
			for ; v[end] != '"'; end++ {
				if v[end] == '\\' {
					end++
				}
			}
			end++
			out = append(out, v[i:end]...)
		case c == '-' || c >= '0' && c <= '9':
			for end < len(v) && strings.IndexByte("0123456789+-.eE", v[end]) >= 0 {
				end++
			}
			out = append(out, number(v[i:end])...)
		default:
			out = append(out, c)
		}
		i = end
	}
	return out, nil
}

// number returns the RFC 8785 form if that has the same value and is not longer.
func number(text jsontext.Value) []byte {
	if !bytes.ContainsAny(text, ".eE") {
		return text
	}
	short := text.Clone()
	if short.Canonicalize() != nil || len(short) > len(text) || decimalOf(short) != decimalOf(text) {
		return text
	}
	return short
}

// decimal is a number: its digits, without zeros at either end, times a power of ten.
type decimal struct {
	negative bool
	digits   string
	exponent int
	unparsed string // the original text, if it can't be parsed
}

func decimalOf(text []byte) (d decimal) {
	s := string(text)
	s, d.negative = strings.CutPrefix(s, "-")
	if at := strings.IndexAny(s, "eE"); at >= 0 {
		e, err := strconv.ParseInt(s[at+1:], 10, 32) // far more than a double has
		if err != nil {
			return decimal{unparsed: string(text)}
		}
		d.exponent, s = int(e), s[:at]
	}
	whole, part, _ := strings.Cut(s, ".")
	d.exponent -= len(part)
	d.digits = strings.TrimLeft(whole+part, "0")
	n := len(d.digits)
	d.digits = strings.TrimRight(d.digits, "0")
	d.exponent += n - len(d.digits)
	if d.digits == "" {
		d.exponent = 0
	}
	return d
}
