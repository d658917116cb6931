package sqlitefile

import (
	"bytes"
	"errors"
	"io"
	"math"
	"unicode/utf8"

	"github.com/ncruces/go-sqlite3"

	"lockstep/engine/value"
)

// survey summarises the values of a column. Each flag is set if at least one value is like that.
type survey struct {
	null, integer, real, text, blob bool

	big, infinite                      bool // numbers that a double column can't hold
	notUTF8, notBool, notTime, notJSON bool
	notDate, notDecimal                bool
	offset                             bool   // a time that isn't in UTC
	timeLayout                         string // of the first time
	otherLayout                        bool   // different texts may mean the same time
	keyBytes                           int    // an upper bound for the longest value in a key
	scale, wholeDigits                 int    // the most digits of a decimal behind and before its point
	textScales                         uint64 // a bit for each scale that a decimal in text has
}

func (s *survey) number() bool { return s.integer || s.real }

// mixed reports whether different values may have the same text.
func (s *survey) mixed() bool { return s.number() && (s.text || s.blob) || s.text && s.blob }

func (s *survey) add(v *cell) {
	switch v.class {
	case sqlite3.NULL:
		s.null = true
		return
	case sqlite3.INTEGER:
		s.integer, s.big = true, s.big || v.integer > value.MaxSafeInt || v.integer < -value.MaxSafeInt
	case sqlite3.FLOAT:
		s.real, s.infinite = true, s.infinite || math.IsInf(v.real, 0)
	case sqlite3.TEXT:
		s.text, s.notUTF8 = true, s.notUTF8 || !utf8.Valid(v.data)
	case sqlite3.BLOB:
		s.blob = true
	}
	const overhead = 32 // also enough for any number
	s.keyBytes = max(s.keyBytes, len(v.data)+bytes.Count(v.data, []byte{0})+overhead)
	if !s.notJSON && !v.isNumber() {
		doc, err := value.FromJSON(v.data)
		// JSON's null would become the same as SQL's NULL.
		s.notJSON = err != nil || doc.Kind() == value.Null || hasLongFraction(v.data)
	}
	if !s.notBool {
		_, ok := v.bool()
		s.notBool = !ok
	}
	if !s.notDate {
		_, err := value.ParseDate(v.text())
		s.notDate = err != nil
	}
	if !s.notDecimal {
		s.addDecimal(v)
	}
	if !s.notTime {
		s.addTime(v)
	}
}

// hasLongFraction reports whether text has a decimal number with more digits than a double keeps.
func hasLongFraction(text []byte) bool {
	const doubleDigits = 17
	for number := range bytes.FieldsFuncSeq(text, func(r rune) bool { return r != '.' && (r < '0' || r > '9') }) {
		significant := bytes.Trim(number, "0.")
		if bytes.ContainsRune(number, '.') && len(significant)-bytes.Count(significant, []byte(".")) > doubleDigits {
			return true
		}
	}
	return false
}

// addDecimal takes text only in its usual form, because 007 and 7 would become equal.
func (s *survey) addDecimal(v *cell) {
	d, err := value.ParseDecimal(v.text())
	if s.notDecimal = err != nil; s.notDecimal {
		return
	}
	text := value.AppendDecimal(nil, d)
	whole, _, _ := bytes.Cut(bytes.TrimLeft(text, "-0"), []byte("."))
	s.scale, s.wholeDigits = max(s.scale, d.Scale()), max(s.wholeDigits, len(whole))
	if !v.isNumber() {
		s.notDecimal, s.textScales = !bytes.Equal(text, v.data), s.textScales|1<<d.Scale()
	}
}

func (s *survey) addTime(v *cell) {
	_, offset, ok := v.timestamp()
	if s.notTime = !ok; s.notTime {
		return
	}
	layout := bytes.Map(func(r rune) rune {
		if r >= '0' && r <= '9' {
			return '0'
		}
		return r
	}, v.data)
	if s.timeLayout == "" {
		s.timeLayout = string(layout)
	}
	s.offset, s.otherLayout = s.offset || offset, s.otherLayout || s.timeLayout != string(layout)
}

// survey reads all rows.
func (t *Table) survey() error {
	for _, c := range t.Columns {
		c.seen.notDecimal = !scaledDecimal.MatchString(c.declared) // saves the work
	}
	rows, err := t.Rows()
	if err != nil {
		return err
	}
	defer rows.Close()
	for {
		if err := rows.Next(); errors.Is(err, io.EOF) {
			t.Count = rows.Number
			return nil
		} else if err != nil {
			return err
		}
		for i, c := range t.Columns {
			c.seen.add(&rows.cells[i])
		}
	}
}
