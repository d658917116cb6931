package importer

import (
	"fmt"
	"regexp"
	"strconv"
	"strings"
	"unicode"

	"golang.org/x/text/unicode/norm"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
)

// AssignNames gives each item a valid, unique name. Names that are already valid are kept, and convert
// proposes the others.
func AssignNames[T any](items []T, fields func(T) (source string, name *string), convert func(T) string) {
	taken := map[string]bool{}
	for _, item := range items {
		if source, name := fields(item); lang.IsColumnName(source) && !taken[source] {
			*name, taken[source] = source, true
		}
	}
	for _, item := range items {
		if _, name := fields(item); *name == "" {
			*name = FreeName(convert(item), taken)
		}
	}
}

// FreeName takes base, or base with a number.
func FreeName(base string, taken map[string]bool) string {
	name := base
	for n := 2; taken[name]; n++ {
		suffix := "_" + strconv.Itoa(n)
		name = base[:min(len(base), schema.MaxNameBytes-len(suffix))] + suffix
	}
	taken[name] = true
	return name
}

var (
	accents    = regexp.MustCompile(`\p{Mn}`)
	wordStart  = regexp.MustCompile(`([a-z0-9])([A-Z])`)
	acronymEnd = regexp.MustCompile(`([A-Z])([A-Z][a-z]{2})`)
	separators = regexp.MustCompile(`[^a-z0-9]+`)
	letters    = strings.NewReplacer("ß", "ss", "æ", "ae", "œ", "oe", "ø", "o", "ł", "l")
)

// SnakeCase converts a name such as CustomerID to customer_id. If the result doesn't start with a
// letter, kind is put in front.
func SnakeCase(source, kind string) string {
	name := accents.ReplaceAllString(norm.NFKD.String(source), "")
	name = acronymEnd.ReplaceAllString(wordStart.ReplaceAllString(name, "${1}_$2"), "${1}_$2")
	name = strings.Trim(separators.ReplaceAllString(letters.Replace(strings.ToLower(name)), "_"), "_")
	if name == "" || name[0] <= '9' {
		name = strings.TrimSuffix(kind+"_"+name, "_")
	}
	if name = name[:min(len(name), schema.MaxNameBytes)]; !lang.IsColumnName(name) {
		name += "_" // a reserved word
	}
	return name
}

// transliteration spells signs and the Cyrillic and Greek letters in Latin ones. Accents are removed first.
var transliteration = strings.NewReplacer(strings.Fields(`% _percent_ # _number_ № _number_ ı i đ d ð d þ th
	а a б b в v г g ґ g д d ђ dj е e є ye ж zh з z и i і i ј j к k л l љ lj м m н n њ nj о o п p р r с s т t ћ c у u ф f х kh
	ц ts ч ch џ dz ш sh щ shch ъ ' ы y ь ' э e ю yu я ya
	α a β v γ g δ d ε e ζ z η i θ th ι i κ k λ l μ m ν n ξ x ο o π p ρ r σ s ς s τ t υ y φ f χ ch ψ ps ω o`)...)

// columnName converts a title such as "Unit Price ($)" to unit_price. It returns "" if nothing of the
// title is left. complete says that no letter was left out.
func columnName(title string) (name string, complete bool) {
	var latin strings.Builder
	for _, r := range accents.ReplaceAllString(norm.NFKD.String(title), "") {
		lower := string(unicode.ToLower(r))
		if spelled := letters.Replace(transliteration.Replace(lower)); spelled != lower {
			latin.WriteString(spelled)
		} else {
			latin.WriteRune(r)
		}
	}
	text := strings.NewReplacer("'", "", "’", "").Replace(latin.String())
	complete = !strings.ContainsFunc(text, func(r rune) bool { return r > unicode.MaxASCII && unicode.IsLetter(r) })
	if !strings.ContainsFunc(text, func(r rune) bool {
		return r <= unicode.MaxASCII && (unicode.IsLetter(r) || complete && unicode.IsDigit(r))
	}) {
		return "", false
	}
	return SnakeCase(text, "column"), complete
}

// namedOrDerived returns the column for a name in the input, which may have the name that a proposal
// gives it. It returns "" if there is none.
func (m *Matcher) namedOrDerived(title string) string {
	if column := m.named(title); column != "" {
		return column
	}
	if name, complete := columnName(title); complete && m.table.Columns[name].Type != "" {
		return name
	}
	return ""
}

// checkCurrency refuses a match that rests on a derived name without the title's currency: "Price (€)" and
// "Price ($)" both give price.
func (m *Matcher) checkCurrency(c Match) error {
	hasCurrency := strings.ContainsFunc(c.Name, func(r rune) bool { return unicode.Is(unicode.Sc, r) })
	if !hasCurrency || c.Column == "" || m.ruleFor(c.Name) >= 0 {
		return nil
	}
	return fmt.Errorf("%q names a currency, and %s.%s may have another one; if it is the same, add --map %q", c.Name, m.name, c.Column, c.Name+"="+c.Column)
}

// NoteDerived reports the matches that rest on a derived name alone.
func (m *Matcher) NoteDerived(matches []Match, notify func(string)) {
	var pairs []string
	for _, c := range matches {
		if c.Column != "" && m.ruleFor(c.Name) < 0 && m.named(c.Name) == "" {
			pairs = append(pairs, fmt.Sprintf("%q as %s", shortened(c.Name), c.Column))
		}
	}
	if len(pairs) > 0 {
		notify(fmt.Sprintf("Only derived names match in %s: importing %s. Check that they mean the same; --map confirms or changes this.",
			m.name, strings.Join(pairs, ", ")))
	}
}
