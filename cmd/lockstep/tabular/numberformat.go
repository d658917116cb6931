package tabular

import (
	"cmp"
	"math"
	"math/big"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode"
)

// numberFormat says what a spreadsheet's number means, and how it is shown. Dates and times are numbers of days.
type numberFormat struct {
	date, clock, elapsed bool
	sections             []formatSection // for numbers; none: they are shown as they are
}

// formatSection is the part of a format for some numbers, such as the negative ones.
type formatSection struct {
	operator string // of its condition, such as <=; empty if it has none
	limit    float64

	whole, fraction []formatPiece // before and behind the point
	hasPoint        bool
	grouped         bool // in thousands
	shift           int  // the power of ten by which the shown number is larger; 2 for percent
	currency        string
	unit            string // other text beside the digits, such as kg
	opaque          bool   // it has General, an exponent or a fraction, which show doesn't write
}

// formatPiece is the place for a digit (0, # or ?), or else text.
type formatPiece struct {
	place byte
	text  string
}

var (
	formatDecoration = regexp.MustCompile(`"[^"]*"|[\\_*].|\[[^\]]*\]|general`)
	formatElapsed    = regexp.MustCompile(`\[(h+|m+|s+)\]`)
	formatToken      = regexp.MustCompile(`(?is)"[^"]*"|[\\_*].|\[[^\]]*\]|general|e[-+]|.`)
	formatCondition  = regexp.MustCompile(`^\[([<>=]{1,2})(-?[\d.]+)\]$`)
	currencySymbol   = regexp.MustCompile(`\p{Sc}`)
	wordOrSymbol     = regexp.MustCompile(`[\pL\p{Sc}°]`)
)

// builtInCodes has the formats for numbers that a file names only by their ids (ECMA-376, part 1, 18.8.30).
var builtInCodes = map[int]string{
	1: "0", 2: "0.00", 3: "#,##0", 4: "#,##0.00", 9: "0%", 10: "0.00%",
	37: "#,##0;(#,##0)", 38: "#,##0;(#,##0)", 39: "#,##0.00;(#,##0.00)", 40: "#,##0.00;(#,##0.00)",
	5: localCurrency, 6: localCurrency, 7: localCurrency, 8: localCurrency, 42: localCurrency, 44: localCurrency,
}

// localCurrency stands for the formats whose sign depends on the reader's country.
const localCurrency = "¤General"

// parseFormat interprets a format's code, or else its built-in id.
func parseFormat(id int, code string) (f numberFormat) {
	const maxCodeBytes = 1024 // spreadsheets allow 255 characters
	if code == "" {
		code = builtInCodes[id]
	}
	if code == "" || len(code) > maxCodeBytes {
		f.clock = id >= 18 && id <= 21 || id == 32 || id == 33 || id >= 45 && id <= 47
		f.date = !f.clock && (id >= 14 && id <= 22 || id >= 27 && id <= 36 || id >= 50 && id <= 58)
		f.clock = f.clock || id == 22 // it has both
		f.elapsed = id == 46
		return f
	}
	lower := strings.ToLower(code)
	bare := formatDecoration.ReplaceAllString(lower, "")
	f.elapsed = formatElapsed.MatchString(lower)
	f.clock = f.elapsed || strings.ContainsAny(bare, "hs")
	f.date = strings.ContainsAny(bare, "dy") || !f.clock && strings.Contains(bare, "m")
	if !f.date && !f.clock {
		f.sections = parseSections(formatToken.FindAllString(code, -1))
	}
	return f
}

// parseSections leaves out the section for text, which is the fourth one or has an @.
func parseSections(tokens []string) (sections []formatSection) {
	const maxSections = 3
	for len(tokens) > 0 && len(sections) < maxSections {
		end := slices.Index(tokens, ";")
		if end < 0 {
			end = len(tokens)
		}
		if !slices.Contains(tokens[:end], "@") {
			sections = append(sections, parseSection(tokens[:end]))
		}
		tokens = tokens[min(end+1, len(tokens)):]
	}
	return sections
}

func isPlace(token string) bool { return token == "0" || token == "#" || token == "?" }

func parseSection(tokens []string) (s formatSection) {
	var texts strings.Builder
	for i, token := range tokens {
		switch {
		case isPlace(token):
			s.add(formatPiece{place: token[0]})
		case token == "." && !s.hasPoint:
			s.hasPoint = true
		case token == "," && i+1 < len(tokens) && isPlace(tokens[i+1]):
			s.grouped = true
		case token == ",":
			s.shift -= 3
		case token == "/", strings.EqualFold(token, "general"), len(token) == 2 && token[0]|0x20 == 'e':
			s.opaque = true
		case formatCondition.MatchString(token):
			parts := formatCondition.FindStringSubmatch(token)
			s.operator = parts[1]
			s.limit, _ = strconv.ParseFloat(parts[2], 64) // a wrong limit is 0
		default:
			if token == "%" {
				s.shift += 2
			}
			text := formatText(token)
			s.add(formatPiece{text: text})
			texts.WriteString(text)
		}
	}
	name := strings.Trim(texts.String(), "()-+."+groupSpaces)
	hasDigits := s.opaque || slices.ContainsFunc(tokens, isPlace)
	switch {
	case isCurrency(name):
		s.currency = name
	case s.shift != 0: // the K of $5K only says how the number is shortened
		s.currency = currencySymbol.FindString(name)
	case hasDigits && wordOrSymbol.MatchString(name):
		s.unit = name
	}
	return s
}

// unitOf returns what the numbers of a section count, or "". The sections of one format share a unit, as in day and days.
func (f *numberFormat) unitOf(section *formatSection) string {
	unit := section.currency
	for _, s := range f.sections {
		unit = cmp.Or(unit, s.unit)
	}
	return unit
}

// formatText returns what a token shows. Colours and padding show nothing.
func formatText(token string) string {
	switch {
	case len(token) == 1:
		return token
	case token[0] == '"':
		return token[1 : len(token)-1]
	case token[0] == '\\':
		return token[1:]
	case strings.HasPrefix(token, "[$"): // a currency and its locale, as in [$€-407]
		sign, _, _ := strings.Cut(token[2:len(token)-1], "-")
		return sign
	case token[0] == '[', token[0] == '_', token[0] == '*':
		return ""
	}
	return token
}

func (s *formatSection) add(p formatPiece) {
	switch {
	case p == formatPiece{}:
	case s.hasPoint:
		s.fraction = append(s.fraction, p)
	default:
		s.whole = append(s.whole, p)
	}
}

// sectionFor returns the section that shows a number, or nil. signed says that it needs a minus in front.
func (f *numberFormat) sectionFor(n float64) (s *formatSection, signed bool) {
	switch count := len(f.sections); {
	case count == 0:
		return nil, false
	case f.sections[0].operator != "":
		i := slices.IndexFunc(f.sections, func(s formatSection) bool { return s.appliesTo(n) })
		if i < 0 {
			return nil, false
		}
		return &f.sections[i], n < 0
	case n < 0 && count > 1:
		return &f.sections[1], false
	case n == 0 && count > 2:
		return &f.sections[2], false
	}
	return &f.sections[0], n < 0
}

func (s *formatSection) appliesTo(n float64) bool {
	switch {
	case s.operator == "":
		return true
	case n < s.limit:
		return strings.Contains(s.operator, "<")
	case n > s.limit:
		return strings.Contains(s.operator, ">")
	}
	return strings.Contains(s.operator, "=")
}

func (p formatPiece) isPlace() bool { return p.place != 0 }

// isCode reports whether the section makes a code of a number, such as a postal code or a telephone
// number. It then adds zeros, letters in front, or signs between the digits.
func (s *formatSection) isCode() bool {
	first := slices.IndexFunc(s.whole, formatPiece.isPlace)
	if s.opaque || s.hasPoint || s.grouped || s.shift != 0 || s.currency != "" || first < 0 {
		return false
	}
	zeros, text := 0, "" // text follows the last place
	for i, p := range s.whole {
		hasLetters := i == first && strings.ContainsFunc(text, unicode.IsLetter)
		isDivided := i > first && p.isPlace() && strings.Trim(text, groupSpaces) != ""
		if hasLetters || isDivided {
			return true
		}
		if p.place == '0' {
			zeros++
		}
		text += p.text
		if p.isPlace() {
			text = ""
		}
	}
	isPadded := s.whole[first].place == '0' && slices.ContainsFunc(s.whole[first+1:], formatPiece.isPlace)
	return isPadded || zeros > 1
}

// show returns the text that a spreadsheet shows for a number, without its padding.
func (s *formatSection) show(n float64, signed bool) string {
	const shownDigits = 15
	places := 0
	for _, p := range s.fraction {
		if p.isPlace() {
			places++
		}
	}
	mantissa, exponent, _ := strings.Cut(strconv.FormatFloat(math.Abs(n), 'e', shownDigits-1, 64), "e")
	power, _ := strconv.Atoi(exponent)
	exact, _ := new(big.Rat).SetString(mantissa + "e" + strconv.Itoa(power+s.shift))
	whole, fraction, _ := strings.Cut(exact.FloatString(places), ".") // it rounds halves up, as spreadsheets do
	text := s.showWhole(strings.TrimLeft(whole, "0"))
	if s.hasPoint {
		text += "." + s.showFraction(strings.TrimRight(fraction, "0"))
	}
	if signed {
		text = "-" + text
	}
	return strings.TrimSpace(text)
}

// showWhole fills the places from the right. The first place takes all digits that are left.
func (s *formatSection) showWhole(digits string) (text string) {
	written := 0
	write := func(digit byte) {
		if s.grouped && written > 0 && written%3 == 0 {
			text = "," + text
		}
		text = string(digit) + text
		written++
	}
	first := slices.IndexFunc(s.whole, formatPiece.isPlace)
	for i, p := range slices.Backward(s.whole) {
		switch {
		case !p.isPlace():
			text = p.text + text
		case written < len(digits):
			write(digits[len(digits)-1-written])
		case p.place == '0':
			write('0')
		}
		for i == first && written < len(digits) {
			write(digits[len(digits)-1-written])
		}
	}
	if first < 0 && s.hasPoint { // as in .00
		text += digits
	}
	return text
}

func (s *formatSection) showFraction(digits string) (text string) {
	for _, p := range s.fraction {
		switch {
		case !p.isPlace():
			text += p.text
		case digits != "":
			text, digits = text+digits[:1], digits[1:]
		case p.place == '0':
			text += "0"
		}
	}
	return text
}
