package sql

import (
	"fmt"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/value"
)

// SQLite has no timestamps, bools or uints, and compares anything with anything. This file makes
// comparisons with our types correct, and rejects common forms that would silently be wrong.

var comparisons = []string{"=", "==", "!=", "<>", "<", "<=", ">", ">=", "is", "between"}

// word returns a token in lower case, and a name without its quotes. It is empty outside the text.
func (s *statement) word(at int) string {
	if at < 0 || at >= len(s.tokens) {
		return ""
	}
	return strings.ToLower(strings.Trim(s.tokens[at].text, "\"`[]"))
}

// columnKind returns the type of the column that a token names, or KNull.
func (s *statement) columnKind(at int) lang.Kind {
	if next := s.word(at + 1); next == "(" || next == "." {
		return lang.KNull
	}
	return s.kindsByName[s.word(at)]
}

// before returns the position before a token and the name of its table.
func (s *statement) before(at int) int {
	for s.word(at-1) == "." {
		at -= 2
	}
	return at - 1
}

// otherSide returns the last token of the operand that a token is compared with, or -1.
func (s *statement) otherSide(at int) (other int, inList bool) {
	skipNot := func(i int) int {
		if s.word(i) == "not" {
			return i - 1
		}
		return i
	}
	left, right, open := skipNot(s.before(at)), s.word(at+1), s.tokens[at].open
	switch word := s.word(left); {
	case right == "collate" || right == "||" || word == "-" || word == "||":
	case slices.Contains(comparisons, word):
		return skipNot(left - 1), false
	case word == "and" && s.word(s.before(left-1)) == "between":
		return skipNot(s.before(left-1) - 1), false
	case slices.Contains(comparisons, right) && s.word(at+3) == ".":
		return at + 4, false
	case slices.Contains(comparisons, right):
		return at + 2, false
	case (word == "(" || word == ",") && (right == ")" || right == ",") && s.word(open-1) == "in" && s.word(open+1) != "select" && s.word(open+1) != "with":
		return skipNot(open - 2), true
	}
	return -1, false
}

// adapt returns the statement's text with comparisons that are correct for our types.
func (s *statement) adapt(args []value.Value) (string, error) {
	if s.reads&(1<<lang.KTimestamp|1<<lang.KUint|1<<lang.KBool|1<<lang.KDuration|1<<lang.KBytes) == 0 {
		return s.text, nil
	}
	var out strings.Builder
	copied, last := 0, -1
	for i, t := range s.tokens {
		var constant value.Value
		switch first := t.text[0]; {
		case first == '\'':
			constant = value.OfString(strings.Trim(t.text, "'"))
		case '0' <= first && first <= '9':
			constant, _ = value.ParseUintDigits(t.text)
		case strings.IndexByte("?:@$", first) >= 0:
			at := last + 1
			if t.text != "?" {
				at = slices.Index(s.params, t.text)
			}
			if last = max(last, at); at >= 0 && at < len(args) {
				constant = args[at]
			}
		}
		replacement, err := s.adaptOperand(i, constant)
		if err != nil {
			return "", err
		}
		if replacement != "" {
			out.WriteString(s.text[copied:t.start] + " " + replacement + " ")
			copied = t.end
		}
	}
	return out.String() + s.text[copied:], nil
}

// yearOrMonth is text that sorts correctly among timestamps without being one.
var yearOrMonth = regexp.MustCompile(`^(\d{4}(-\d\d)?)?$`)

// adaptOperand returns a replacement for a token, if it needs one.
func (s *statement) adaptOperand(at int, constant value.Value) (string, error) {
	if constant.IsNull() && s.columnKind(at) != lang.KTimestamp {
		return "", nil
	}
	other, inList := s.otherSide(at)
	if other < 0 {
		return "", nil
	}
	token, kind, isText := s.tokens[at].text, s.columnKind(other), constant.Kind() == value.String
	if s.word(s.before(other)) == "||" || s.word(other+1) == "||" {
		kind = lang.KNull
	}
	text := string(value.AppendText(nil, constant))
	instant, isInstant := parseTimestamp(text)
	isInstant = isInstant && s.readsKind(lang.KTimestamp)
	switch {
	// SQLite takes the collation of the left column, and loses it in expressions like max(column).
	case !inList && (constant.IsNull() && other < at || isInstant && kind == lang.KNull):
		return token + " collate " + constantCollation, nil
	case constant.IsNull():
	case isInstant && kind == lang.KNull: // a list ignores the collations of its values
		return fmt.Sprintf("%s, '%s'", token, appendTimestamp(nil, instant)), nil
	case kind == lang.KTimestamp && !isInstant && !yearOrMonth.MatchString(text):
		return "", invalid("%s is a timestamp, and %.40q is not: write it like '2026-03-01' or '2026-03-01T12:00:00Z'", s.word(other), text)
	case kind == lang.KUint:
		u, err := strconv.ParseUint(text, 10, 64)
		if err == nil && u > math.MaxInt64 && token == text { // SQLite would round the literal
			return "'" + uintText(u) + "'", nil
		}
		if err == nil && u <= math.MaxInt64 && isText { // JSON has large numbers as text
			return "cast(" + token + " as integer)", nil
		}
	case isText && literalForms[kind] != "":
		return "", invalid("%s has the type %s, and %.40q is text: write %s", s.word(other), sqlTypes[kind].name, text, literalForms[kind])
	}
	return "", nil
}

var literalForms = map[lang.Kind]string{lang.KBool: "true or false without quotes", lang.KDuration: "duration('90s')", lang.KBytes: "bytes('aGk=') or x'6869'"}

// foreignCasts are types that SQLite doesn't have. It would convert to a number instead.
var foreignCasts = map[string]string{
	"date": "date(x)", "time": "time(x)", "datetime": "timestamp(x)", "timestamp": "timestamp(x)", "timestamptz": "timestamp(x)",
	"interval": "duration(x)", "duration": "duration(x)", "bool": "x != 0", "boolean": "x != 0",
	"json": "json(x)", "jsonb": "json(x)", "string": "cast(x as text)", "uuid": "cast(x as text)", "bytes": "cast(x as blob)",
}

// checkTypes rejects casts and arithmetic that would take a timestamp for the number of its year.
func (s *statement) checkTypes() error {
	for i, t := range s.tokens {
		if s.word(i-1) != "as" {
			continue
		}
		if form := foreignCasts[s.word(i)]; form != "" && s.word(t.open-1) == "cast" {
			return invalid("SQLite can't cast to %s: write %s", s.word(i), form)
		}
		delete(s.kindsByName, s.word(i)) // the name may now mean an expression
	}
	adds := func(at int) bool { return s.word(at) == "+" || s.word(at) == "-" }
	for i := range s.tokens {
		word := s.word(i)
		if (s.columnKind(i) == lang.KTimestamp || word == "current_date" || word == "current_timestamp") && (adds(s.before(i)) || adds(i+1)) {
			return invalid("+ and - don't work on the timestamp %s: write datetime(t, '-30 days'), or julianday(b) - julianday(a) for days", word)
		}
	}
	return nil
}
