package tabular

import (
	"bytes"
	"errors"
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

var errTotal = errors.New("this row is a total of other rows, which would then count twice; --totals skip leaves such rows out, and --totals keep imports them")

var (
	// aggregateOfRange matches the first column of a range in a formula such as SUBTOTAL(9,C2:C9).
	aggregateOfRange = regexp.MustCompile(`\b(?:SUM|SUBTOTAL|AGGREGATE|AVERAGE)\((?:\d+,)*\$?([A-Z]+)\$?\d+[:,]\$?([A-Z]+)\$?\d+`)
	// totalOfTable is what a spreadsheet writes into the last row of a formatted table.
	totalOfTable = regexp.MustCompile(`^SUBTOTAL\(\d+,[^\[(]*\[[^@#\[\]]+\]\)$`)
)

// totalsItsColumn reports whether the formula of a cell sums up the column that the cell is in.
func totalsItsColumn(formula []byte, place int) bool {
	for _, m := range aggregateOfRange.FindAllSubmatch(formula, -1) {
		if columnPlace(string(m[1])) == place && columnPlace(string(m[2])) == place {
			return true
		}
	}
	return totalOfTable.Match(formula)
}

// totalWords are those of English, German, French, Spanish, Italian and Dutch.
var totalWords = strings.Fields("total totals subtotal sub-total sum summe zwischensumme gesamt gesamtsumme gesamtergebnis ergebnis " +
	"somme sous-total suma totale totaal")

// totals finds the totals that have no formula: a row with a label such as "Total", and a number that
// is the sum of those above it. Either alone may be data.
type totals struct {
	columns []columnSums
}

// columnSums has a sum for each of decimalMarks, because a column's mark may not be decided yet.
type columnSums struct {
	all, recent [2]float64 // recent: since the last total
	hasAmounts  bool
}

// isTotal must get each record once, in their order.
func (t *totals) isTotal(rec *Record) bool {
	for len(t.columns) < len(rec.Cells) {
		t.columns = append(t.columns, columnSums{})
	}
	if rec.sumsUp || t.matches(rec.Cells) {
		for i := range t.columns {
			t.columns[i].recent = [2]float64{}
		}
		return true
	}
	for i, c := range rec.Cells {
		for mark, amount := range amountsOf(c.Text) {
			t.columns[i].all[mark] += amount
			t.columns[i].recent[mark] += amount
			t.columns[i].hasAmounts = t.columns[i].hasAmounts || amount != 0
		}
	}
	return false
}

// matches reports whether a row has a label, and to the right of it a sum. An id to its left may equal one by chance.
func (t *totals) matches(cells []Cell) bool {
	const tolerance = 0.005 // a saved sheet has rounded numbers, but the total of the exact ones
	const noise = 1e-6      // of a sum that should be zero
	label := slices.IndexFunc(cells, isTotalLabel)
	for i := label + 1; label >= 0 && i < len(cells); i++ {
		sums := &t.columns[i]
		isZero := sums.hasAmounts && len(cells[i].Text) > 0 && len(bytes.Trim(cells[i].Text, "0.,")) == 0
		for mark, amount := range amountsOf(cells[i].Text) {
			isNear := func(sum float64) bool { return math.Abs(sum-amount) <= tolerance*math.Abs(amount)+noise }
			if (amount != 0 || isZero) && (isNear(sums.all[mark]) || isNear(sums.recent[mark])) {
				return true
			}
		}
	}
	return false
}

// isTotalLabel reports whether a cell begins or ends with one of totalWords.
func isTotalLabel(c Cell) bool {
	const maxLabelBytes = 60
	if len(c.Text) > maxLabelBytes || looksNumeric(c.Text) {
		return false
	}
	label := bytes.Trim(c.Text, " :*")
	first, _, _ := bytes.Cut(label, []byte(" "))
	last := label[bytes.LastIndexByte(label, ' ')+1:]
	return isOneOf(first, totalWords...) || isOneOf(last, totalWords...)
}

// amountsOf returns the number in a text for each of decimalMarks, or 0. It passes over a currency or a unit.
func amountsOf(text []byte) (amounts [2]float64) {
	const maxAmountBytes, maxAffixBytes = 32, 6
	if len(text) > maxAmountBytes {
		return amounts
	}
	digits := bytes.TrimFunc(text, func(c rune) bool { return c < '0' || c > '9' })
	if len(digits) == 0 || len(text)-len(digits) > maxAffixBytes {
		return amounts
	}
	negative := len(digits) < len(text) && bytes.ContainsAny(text, "-−(")
	for mark := range amounts {
		var buffer [maxAmountBytes + 2]byte
		if number, ok := normalize(buffer[:0], digits, ".,"[mark]); ok {
			amounts[mark], _ = strconv.ParseFloat(string(number), 64) // an infinite sum matches nothing
		}
		if negative {
			amounts[mark] = -amounts[mark]
		}
	}
	return amounts
}

var errHidden = errors.New("this row is hidden or filtered out; --hidden skip leaves such rows out, and --hidden keep imports them")

// admits reports whether a record belongs to the data. A total and a hidden row need an option that
// decides that; without one, they get an error.
func (r *Reader) admits(rec *Record) bool {
	o := &r.options
	isWrittenByProgram := r.format == "json" || r.escapes
	if rec.hidden && o.Hidden == "skip" {
		return false
	}
	isTotal := !isWrittenByProgram && o.Totals != "keep" && r.totals.isTotal(rec)
	switch {
	case isTotal && o.Totals == "skip":
		r.note("Line %d is a total, and is left out.", rec.Line)
		return false
	case isTotal:
		rec.Err = errTotal
	case rec.hidden && o.Hidden == "":
		rec.Err = errHidden
	}
	return true
}
