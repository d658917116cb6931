package tabular

import (
	"bytes"
	"fmt"
	"math/bits"
	"slices"

	"lockstep/router/columntype"
)

// readings is a set of ways to read a cell. Its bits are indexes into a convention.
type readings uint8

func (s readings) first() int     { return bits.TrailingZeros8(uint8(s)) }
func (s readings) has(i int) bool { return s&(1<<i) != 0 }

// convention is something that countries write differently.
type convention struct {
	flag          string
	values, names []string
}

var (
	decimalMarks = convention{"--decimal", []string{"point", "comma"}, []string{"a decimal point", "a decimal comma"}}
	dateOrders   = convention{"--date-order", []string{"dmy", "mdy", "ymd"}, []string{"the day first", "the month first", "the year first"}}
)

// column holds what is known about how a column is written.
type column struct {
	name, kind string
	is         columntype.Type // the traits of kind
	convention *convention
	allowed    readings
	given      bool // by an option
	decided    bool // the look-ahead is over
	mixed      bool // the look-ahead has cells that contradict each other
	voters     int
	votes      [3]int
	evidence   [3]evidence
	announced  bool
	rowNumbers bool // it has no name, and its numbers are left out
	remarks    []string
	digits     [2][]byte // the current number in each reading

	hasLocalTimes bool // a cell has a time without an offset, so a mere day needs the zone too
	hasElapsed    bool // a cell has a format such as [h]:mm, so it is no time of day

	currency     string // of the first amount that has one; in a sheet also another unit
	currencyLine int64
}

// evidence is the first cell that supports a reading best.
type evidence struct {
	text  string
	count int // of its readings
}

func (c *column) isText() bool { return c.is.Text }

// keepsText reports whether every character of a cell is stored.
func (c *column) keepsText() bool { return c.kind == "string" || c.kind == "" && c.name != "" }

func (r *Reader) addColumn(name string) {
	c := &column{}
	if name != "" { // otherwise nameColumns decides
		c = r.newColumn(name)
	}
	r.names, r.columns = append(r.names, name), append(r.columns, c)
}

func (r *Reader) newColumn(name string) *column {
	c := &column{name: name, kind: r.options.Type(name), decided: r.streaming}
	c.is = *columntype.Of(c.kind)
	option := ""
	switch {
	case c.is.Number:
		c.convention, c.allowed, option = &decimalMarks, 0b11, r.options.Decimal
	case c.is.Calendar:
		c.convention, c.allowed, option = &dateOrders, 0b111, r.options.DateOrder
	}
	if option != "" {
		c.allowed, c.given = 1<<slices.Index(c.convention.values, option), true
	}
	return c
}

// observe learns from a record. Conversion learns nothing, so skipped records have the same effect as
// converted ones.
func (r *Reader) observe(rec *Record) {
	if rec.Err != nil {
		return
	}
	for i, c := range r.columns {
		cell := rec.Cells[i]
		if c.takesMoney() && c.currency == "" {
			if number, currency := cutCurrency(r.scalarText(cell)); currency != "" && c.readNumber(number) != 0 {
				c.currency, c.currencyLine = currency, rec.Line
			}
		}
		if c.allowed&(c.allowed-1) == 0 || c.mixed || cell.Kind == Literal || allDigits(cell.Text) {
			continue
		}
		var possible readings
		if text := r.scalarText(cell); c.convention == &decimalMarks {
			possible = c.readNumber(text)
			if possible == 0b11 && r.impliesPoint(c, cell) && string(c.digits[0]) != string(c.digits[1]) {
				possible = 0b01
			}
		} else if len(text) > 4 && !allDigits(text[:4]) {
			m, _ := parseMoment(text)
			possible = m.possible
		}
		if possible &= c.allowed; possible != 0 && possible != c.allowed {
			c.vote(possible, cell.Text, rec.Line)
		}
	}
}

// impliesPoint reports whether the format itself says that a point is the decimal mark.
func (r *Reader) impliesPoint(c *column, cell Cell) bool {
	if _, currency := cutCurrency(r.scalarText(cell)); currency != "" { // €1.234 was formatted for people
		return false
	}
	if c.is.Quoted && cell.Kind == String { // the API's form
		return bytes.IndexByte(cell.Text, ',') < 0
	}
	if !c.is.Fractional || cell.Kind != Plain {
		return false
	}
	return r.separator == ',' || (r.options.hasEscapes() || r.fromR && r.separator != ';') && bytes.IndexByte(cell.Text, ',') < 0
}

func (c *column) vote(possible readings, text []byte, line int64) {
	c.voters++
	count := bits.OnesCount8(uint8(possible))
	for i := range c.votes {
		if possible.has(i) {
			c.votes[i]++
			if e := &c.evidence[i]; e.count == 0 || count < e.count {
				*e = evidence{fmt.Sprintf("%.40q in line %d", text, line), count}
			}
		}
	}
	if c.decided {
		c.allowed = possible
	}
}

// decide keeps the readings that fit most cells of the look-ahead.
func (c *column) decide() {
	most := slices.Max(c.votes[:])
	for i, n := range c.votes {
		if n < most {
			c.allowed &^= 1 << i
		}
	}
	c.decided, c.mixed = true, most < c.voters
	if c.mixed {
		c.allowed = 1 << c.allowed.first()
	}
}

// choose returns the column's reading for a cell. If other isn't negative, the cell is ambiguous, and
// other is a reading with another value.
func (c *column) choose(possible readings, same func(i, j int) bool) (chosen, other int, err error) {
	if possible&c.allowed == 0 {
		i, has := c.allowed.first(), c.convention.names[possible.first()]
		if c.given {
			return 0, 0, fmt.Errorf("the value needs %s, but %s is %s", has, c.convention.flag, c.convention.values[i])
		}
		return 0, 0, fmt.Errorf("the value needs %s, but %s has %s; write the whole column in one way", has, c.evidence[i].text, c.convention.names[i])
	}
	if !c.mixed {
		possible &= c.allowed
	}
	chosen = possible.first()
	for i := chosen + 1; i < len(c.votes); i++ {
		if possible.has(i) && !same(chosen, i) {
			return chosen, i, nil
		}
	}
	return chosen, -1, nil
}

// ambiguous returns the error for two readings. AppendJSON adds the cell.
func (c *column) ambiguous(i, j int, a, b string) error {
	flag, values := c.convention.flag+" ", c.convention.values
	return &AmbiguousError{Column: c.name, Readings: [2]string{a, b}, Flags: [2]string{flag + values[i], flag + values[j]}}
}

// announce reports once that other cells have decided a column's reading.
func (r *Reader) announce(c *column, i int) {
	if !c.announced && !c.given && c.allowed == 1<<i {
		c.announced = true
		r.note("Column %q is read with %s, because of %s. %s changes this.", c.name, c.convention.names[i], c.evidence[i].text, c.convention.flag)
	}
}

// remark adds a note about a column once. It doesn't allocate after that.
func (r *Reader) remark(c *column, text string) {
	if !slices.Contains(c.remarks, text) {
		c.remarks = append(c.remarks, text)
		r.note("Column %q: %s.", c.name, text)
	}
}
