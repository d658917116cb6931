package sql

import (
	"encoding/json/jsontext"
	"strconv"
	"strings"
	"unicode/utf8"

	"lockstep/engine/value"
)

// The general parser takes a third of a direct transaction's time in the router. So the usual documents are
// read in one pass. Any other, and any mistake, is left to the general parser.

// plainReader reads JSON whose params are lists of strings, integers, bools and nulls.
type plainReader struct {
	rest   string
	failed bool
}

// parsePlain returns nil unless the document is usual and right.
func parsePlain(raw []byte) *Transaction {
	if len(raw) > maxDirectTextBytes || !utf8.Valid(raw) {
		return nil
	}
	r, tx := plainReader{rest: string(raw)}, new(Transaction)
	r.items('{', '}', func() {
		switch name := r.name(); {
		case name == "id" && tx.ID == "":
			tx.ID = strings.Clone(r.text()) // it outlasts the document
			r.require(tx.ID != "")
		case name == "statements" && tx.Statements == nil:
			r.items('[', ']', func() { tx.Statements = append(tx.Statements, r.statement()) })
			r.require(tx.Statements != nil)
		default:
			r.failed = true
		}
	})
	r.skipSpace()
	if r.failed || r.rest != "" || tx.Statements == nil {
		return nil
	}
	return tx
}

func (r *plainReader) statement() Statement {
	const usualParams = 4
	s, hasParams := Statement{Request: &Request{SchemaOrder: true}, Expect: -1}, false
	r.items('{', '}', func() {
		switch name := r.name(); {
		case name == "sql" && s.Text == "":
			s.Text = r.text()
			r.require(s.Text != "")
		case name == "params" && !hasParams:
			s.Positional, hasParams = make([]value.Value, 0, usualParams), true
			r.items('[', ']', func() { s.Positional = append(s.Positional, r.scalar()) })
		case name == "expect_changes" && s.Expect < 0:
			s.Expect = r.digits()
		default:
			r.failed = true
		}
	})
	s.written = &Request{Positional: make([]value.Value, len(s.Positional))}
	return s
}

func (r *plainReader) require(holds bool) { r.failed = r.failed || !holds }

func (r *plainReader) skipSpace() {
	for r.rest != "" && (r.rest[0] == ' ' || r.rest[0] == '\n' || r.rest[0] == '\t' || r.rest[0] == '\r') {
		r.rest = r.rest[1:]
	}
}

// take passes over the next character if it is the given one.
func (r *plainReader) take(c byte) bool {
	r.skipSpace()
	if r.rest == "" || r.rest[0] != c {
		return false
	}
	r.rest = r.rest[1:]
	return true
}

// items calls read for each element of a list or member of an object.
func (r *plainReader) items(opening, closing byte, read func()) {
	r.require(r.take(opening))
	if r.take(closing) {
		return
	}
	for more := true; more && !r.failed; more = r.take(',') {
		read()
	}
	r.require(r.take(closing))
}

func (r *plainReader) name() string {
	name := r.text()
	r.require(r.take(':'))
	return name
}

func (r *plainReader) text() string {
	r.require(r.take('"'))
	hasEscapes := false
	for i := 0; i < len(r.rest) && r.rest[i] >= ' '; i++ {
		if r.rest[i] == '\\' {
			hasEscapes = true
			i++
			continue
		}
		if r.rest[i] != '"' {
			continue
		}
		text := r.rest[:i]
		r.rest = r.rest[i+1:]
		if !hasEscapes {
			return text
		}
		unquoted, err := jsontext.AppendUnquote(nil, []byte(`"`+text+`"`))
		r.require(err == nil)
		return string(unquoted)
	}
	r.failed = true
	return ""
}

// digits reads a number without a sign. If a fraction follows, the caller finds no comma.
func (r *plainReader) digits() int64 {
	end := 0
	r.skipSpace()
	for end < len(r.rest) && '0' <= r.rest[end] && r.rest[end] <= '9' {
		end++
	}
	n, err := strconv.ParseInt(r.rest[:end], 10, 64)
	r.require(err == nil && (end == 1 || r.rest[0] != '0'))
	r.rest = r.rest[end:]
	return n
}

var plainWords = map[string]value.Value{"null": {}, "true": value.OfBool(true), "false": value.OfBool(false)}

// scalar returns the value that a parameter would have.
func (r *plainReader) scalar() value.Value {
	r.skipSpace()
	switch {
	case r.rest == "":
	case r.rest[0] == '"':
		return value.OfString(r.text())
	case '0' <= r.rest[0] && r.rest[0] <= '9':
		return value.OfUint(uint64(r.digits()))
	case len(r.rest) > 1 && r.rest[0] == '-' && '1' <= r.rest[1] && r.rest[1] <= '9':
		r.rest = r.rest[1:]
		return value.OfInt(-r.digits())
	}
	for word, v := range plainWords {
		if rest, found := strings.CutPrefix(r.rest, word); found {
			r.rest = rest
			return v
		}
	}
	r.failed = true
	return value.Value{}
}
