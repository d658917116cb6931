package tabular

import (
	"bytes"
	"cmp"
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"
	"unicode"

	"golang.org/x/text/currency"
)

const blanks = `[` + groupSpaces + `]*`

var (
	// amountForm has the sign inside or outside of the currency: -$5, $-5, ($5), $(5), 5- €, 5 €-.
	// A dash stands for no cents, as in 12.–, or for zero.
	amountForm = regexp.MustCompile(`^` + strings.Join([]string{
		`([-−–+(]?)`, `([\pL\p{Sc}]+|\pL+\.|)`, `([-−–+(]?)`,
		`([.,]?\d(?:[\d.,'’` + groupSpaces + `]*\d)?|-)([.,](?:--?|[–—])|)`,
		`([-)]?)`, `([\pL\p{Sc}]+|\pL+\.|)`, `([-)]?)`,
	}, blanks) + `$`)
	currencySign = regexp.MustCompile(`^[A-Z]{0,3}\p{Sc}$`)
	// currencyWords are usual in place of a sign. Single letters are left out: R5 is more often a code.
	currencyWords = strings.Fields("Fr SFr kr Kr zł Kč Ft lei лв руб грн TL Rs Rp RM 円 元 원")
	debitOrCredit = regexp.MustCompile(`(?i)\d ?(CR|DR)$`)
	// dashForZero is 50 centimes in Switzerland, and a debt elsewhere.
	dashForZero = regexp.MustCompile(`^[^\d$£]*[-–][.,]\d[^$£]*$`)
	// nearAmount is money for a person, so a proposal says why it isn't read.
	nearAmount = regexp.MustCompile(`^\W*(\p{Sc} ?\d[\d.,]* ?\pL{1,3}|\pL{1,3}\.? [-–\d.,'’ ]+[.,]\d\d)$`)
	cents      = regexp.MustCompile(`[.,]\d\d`)
)

func isCurrency(word string) bool {
	if _, err := currency.ParseISO(word); err == nil {
		return word == strings.ToUpper(word)
	}
	return word != "¢" && currencySign.MatchString(word) || slices.Contains(currencyWords, word)
}

// cutCurrency returns an amount as a number for normalize. It leaves any other text as it is.
func cutCurrency(text []byte) (number []byte, name string) {
	if len(bytes.TrimLeft(text, "0123456789.,-+eE")) == 0 && !bytes.HasSuffix(text, []byte("-")) { // the common case
		return text, ""
	}
	m := amountForm.FindSubmatch(text)
	if m == nil || dashForZero.Match(text) {
		return text, ""
	}
	if len(m[2]) > 0 && len(m[7]) > 0 {
		if !currencySign.Match(m[2]) || currencySign.Match(m[7]) {
			return text, ""
		}
		m[2] = nil // $5.00 USD
	}
	if name = strings.TrimSuffix(string(m[2])+string(m[7]), "."); !isCurrency(name) && (name != "" || len(m[5]) == 0) {
		return text, ""
	}
	if number = m[4]; bytes.HasPrefix(number, []byte(".")) && name != "" && bytes.Contains(text, append([]byte(name), number...)) && !currencySign.MatchString(name) {
		number = number[1:] // the point of Rs.50 belongs to the word
	} else if string(number) == "-" {
		number = []byte("0")
	}
	if len(m[5]) > 0 {
		number = slices.Concat(number, m[5][:1], []byte("00"))
	}
	return slices.Concat(bytes.ReplaceAll(slices.Concat(m[1], m[3]), []byte("–"), []byte("-")), number, m[6], m[8]), name
}

// takesMoney is false for whole numbers, which may count cents.
func (c *column) takesMoney() bool { return c.is.Fractional }

func (c *column) whyNoNumber(text []byte) error {
	if _, name := cutCurrency(text); name != "" && !c.takesMoney() {
		return fmt.Errorf("a column of type %s may count cents or whole units: write the number without %s, or give the column the type decimal", c.kind, name)
	} else if debitOrCredit.Match(text) {
		return errors.New("the sign of CR and DR depends on the kind of account: write a minus or nothing instead")
	} else if dashForZero.Match(text) {
		return errors.New("the dash may be a minus or a zero: write a 0 before the decimal mark")
	}
	return errNumber
}

// money collects whether the cells of a column are amounts in one currency. Their decimal mark is
// decided when they are read.
type money struct {
	count    int64  // of numbers, with or without a currency
	others   int64  // cells that are none
	marked   bool   // a cell has a currency, or a form that only accounts use
	certain  bool   // unlike PHP 8 or the footnote (3)
	currency string // of the first number other than zero
	first    string // names that cell
	stray    string // the first reason for text
}

func (m *money) add(text []byte, line int64) {
	if m.others > m.count+headerLines { // plain text needs no more work
		return
	}
	number, name := cutCurrency(text)
	var buffer [40]byte
	digits, ok := normalize(buffer[:0], number, '.')
	if !ok {
		digits, ok = normalize(buffer[:0], number, ',')
	}
	place := func() string { return fmt.Sprintf("%.40q in line %d", text, line) }
	bare, _ := cutSign(number)
	if !ok || bytes.ContainsAny(bare, "eE") || bare[0] == '0' && countDigits(bare) > 1 {
		if !ok && (nearAmount.Match(text) || debitOrCredit.Match(text) && cents.Match(text)) {
			m.count, m.marked = m.count+1, true
		}
		if m.others++; m.stray == "" {
			m.stray = place() + " is no amount"
		}
		return
	}
	if m.count++; !bytes.Equal(number, text) || bytes.ContainsAny(number, "('’") || number[len(number)-1] == '-' {
		m.marked = true
	}
	m.certain = m.certain || cents.Match(number) || bytes.ContainsAny(number, "'’") || strings.ContainsFunc(name, func(r rune) bool { return r > unicode.MaxASCII || r == '$' })
	switch {
	case name == "" && len(bytes.Trim(digits, "-0.")) == 0:
	case m.first == "":
		m.currency, m.first = name, place()
	case name != m.currency && m.stray == "":
		m.stray = m.first + " and " + place() + " don't have the same currency"
	}
}

// choose returns no type unless the column looks like money.
func (m *money) choose(values int64) (kind, remark string) {
	switch {
	case !m.marked || 2*m.count < values:
		return "", ""
	case m.stray != "" || !m.certain:
		return "string", "text, because " + cmp.Or(m.stray, "the values may be codes; for amounts, change the type to decimal in the output of --print-schema")
	case m.currency == "":
		return "decimal", "amounts"
	}
	return "decimal", "amounts in " + m.currency
}
