package sqlitefile

import (
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/ncruces/go-sqlite3"

	"lockstep/engine/lang"
)

// These match a default without its spaces.
var (
	currentDate  = regexp.MustCompile(`(?i)^(current_date|date\(('now')?\))$`)
	currentTime  = regexp.MustCompile(`(?i)^(current_timestamp|datetime\(('now')?\))$`)
	currentClock = regexp.MustCompile(`(?i)^(current_time|time\(('now')?\))$`)
	formattedNow = regexp.MustCompile(`^(?i:strftime)\('((?:%[YmdjHMSf]|[^%'])*)'(?i:,'now')?\)$`)
	wholeTime    = regexp.MustCompile(`^%Y-%m-%d[T ]%H:%M:%[Sf]Z?$`)

	castToInteger = regexp.MustCompile(`(?i)^cast\((.*)asint(?:eger)?\)`)
	seconds       = regexp.MustCompile(`^(?i:unixepoch\(('now')?\))$|^(?i:strftime)\('%s'(?i:,'now')?\)$`)
	milliseconds  = regexp.MustCompile(`(?i)^(unixepoch\(('now',)?'subsec(ond)?'\)\*1000|\(julianday\('now'\)-2440587\.5\)\*86400000)$`)
)

// compactDefault returns a default without spaces, and without parentheses around it.
func (c *Column) compactDefault() string {
	var texts []string
	for _, k := range tokens(c.sqlDefault) {
		texts = append(texts, k.text)
	}
	for len(texts) > 2 && texts[0] == "(" && closing(texts) == len(texts)-1 {
		texts = texts[1 : len(texts)-1]
	}
	return strings.Join(texts, "")
}

// closing returns the position of the parenthesis that closes the first one, or -1.
func closing(texts []string) int {
	depth := 0
	for i, text := range texts {
		switch text {
		case "(":
			depth++
		case ")":
			depth--
		}
		if depth == 0 {
			return i
		}
	}
	return -1
}

// chooseDefault translates a default that is a constant or the current time.
func (t *Table) chooseDefault(c *Column) (err error) {
	const maxDefaultBytes = 1000 // keeps the expression within the language's limit
	sql := c.sqlDefault
	if len(sql) >= 2 && sql[0] == '"' { // in a default, SQLite takes this as text
		sql = sqlite3.Quote(strings.ReplaceAll(sql[1:len(sql)-1], `""`, `"`))
	}
	switch {
	case sql == "" || strings.EqualFold(c.compactDefault(), "null"):
		return nil
	case len(sql) > maxDefaultBytes:
	case isConstant(sql):
		if c.declaredType() == "string" {
			sql = "CAST((" + sql + "\n) AS TEXT)"
		}
		err = t.db.each("SELECT "+sql, func(s *sqlite3.Stmt) {
			var v cell
			v.read(s, 0)
			c.celDefault = c.literal(&v)
		})
	default:
		c.celDefault = t.presentTime(c)
	}
	if c.celDefault == "" {
		t.omit("default %s of %s", c.sqlDefault, c.Name)
	}
	return err
}

// isConstant reports whether an expression has only values, operators, and functions that always give the same.
func isConstant(sql string) bool {
	words := []string{"x", "true", "false", "json", "json_array", "json_object"}
	list := tokens(sql)
	for i, k := range list {
		word := strings.ToLower(k.text)
		isValueOrSign := strings.ContainsRune("'0123456789.+-*/|(),", rune(word[0]))
		needsMore := word != "true" && word != "false" && i == len(list)-1 // a bare word is text
		if !isValueOrSign && (needsMore || !slices.Contains(words, word)) {
			return false
		}
	}
	return true
}

// presentTime returns the expression for a default that is the time of the insert, or "".
func (t *Table) presentTime(c *Column) string {
	sql := c.compactDefault()
	if c.Type == "int" {
		return sinceEpoch(sql)
	}
	var pattern string
	switch formatted := formattedNow.FindStringSubmatch(sql); {
	case currentTime.MatchString(sql):
		pattern = "%Y-%m-%d %H:%M:%S"
	case currentDate.MatchString(sql):
		pattern = "%Y-%m-%d"
	case currentClock.MatchString(sql):
		pattern = "%H:%M:%S"
	case formatted != nil:
		pattern = formatted[1]
	default:
		return ""
	}
	switch {
	case c.Type == "timestamp" && wholeTime.MatchString(pattern):
		return "tx.now"
	case c.Type == "date" && pattern == "%Y-%m-%d":
		return `date(tx.now, "UTC")`
	case c.Type == "string" && t.Language >= lang.ApplicationsVersion:
		return formatNow(pattern)
	}
	return ""
}

// formatNow takes a pattern of strftime, in which %f is the seconds with three more digits.
func formatNow(pattern string) string {
	format := func(pattern string) string { return "tx.now.format(" + strconv.Quote(pattern) + `, "UTC")` }
	before, after, found := strings.Cut(pattern, "%f")
	switch {
	case !found:
		return format(pattern)
	case strings.Contains(after, "%"):
		return ""
	}
	return format(before+"%S.") + ` + tx.now.getMilliseconds().format("000") + ` + strconv.Quote(after)
}

// sinceEpoch translates the usual ways to store a time as seconds or milliseconds since 1970.
func sinceEpoch(sql string) string {
	sql = castToInteger.ReplaceAllString(sql, "$1")
	inSeconds, scaled := strings.CutSuffix(sql, "*1000")
	switch {
	case milliseconds.MatchString(sql):
		return "int(tx.now) * 1000 + tx.now.getMilliseconds()"
	case !seconds.MatchString(inSeconds):
		return ""
	case scaled:
		return "int(tx.now) * 1000"
	}
	return "int(tx.now)"
}
