package importer

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"lockstep/cmd/lockstep/tabular"
	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/value"
	"lockstep/router/columntype"
)

const (
	// earlyRepeats is the row at which a proposal stops watching the columns that have repeated a value.
	earlyRepeats = 1000
	// maxProposedKey is the size in bytes from which a unique text is a description, not a key.
	maxProposedKey = 256
	// Amounts of money have between these numbers of digits after the point.
	minMoneyScale, maxMoneyScale = 2, 4
	// maxPriceScale applies instead if a column's name says that it has money, such as a price for each unit.
	maxPriceScale = 8
)

var moneyName = regexp.MustCompile(`(^|_)(price|amount|cost|fee|balance|total|tax|salary|revenue|preis|betrag|prix|montant|precio)s?(_|$)`)

// Proposal is a table that holds all rows of a file.
type Proposal struct {
	input   *io.SectionReader
	options tabular.Options
	columns []*proposed // in the order of the input
	ignored []string
	key     *proposed // nil: the rows are numbered

	withoutDecimals bool
}

type proposed struct {
	tabular.Described
	name   string // in the table; empty if it is left out
	mapped bool   // by a flag
	unique bool   // so far
	plain  bool   // it has numbers without a currency, and is a decimal while they look like amounts
	scale  int    // the most digits after the point, if it is a double or a decimal
	whole  int    // the most before it
}

// Propose reads the input, and names and types its columns. o.Table names the table. mapped and ignored
// are the values of --map and --ignore.
func Propose(ctx context.Context, in *io.SectionReader, o tabular.Options, mapped, ignored []string) (*Proposal, error) {
	flags := &Matcher{}
	for _, text := range mapped {
		name, column, found := strings.CutLast(text, "=")
		if !found || !lang.IsColumnName(column) {
			return nil, fmt.Errorf("--map %q: write NAME=COLUMN, where COLUMN is a name such as unit_price", text)
		}
		flags.rules = append(flags.rules, rule{"--map", name, column})
	}
	for _, text := range ignored {
		flags.rules = append(flags.rules, rule{"--ignore", text, ""})
	}
	described, err := tabular.Describe(ctx, in, o)
	if err != nil {
		return nil, err
	}
	p := &Proposal{input: in, options: o, ignored: ignored}
	var names []string
	var given, others []*proposed
	for _, d := range described {
		c := &proposed{Described: d}
		p.columns, names = append(p.columns, c), append(names, d.Name)
		i := flags.ruleFor(d.Name)
		if i >= 0 && flags.rules[i].name != d.Name && slices.ContainsFunc(described, func(o tabular.Described) bool { return o.Name == flags.rules[i].name }) {
			i = -1 // --ignore ID keeps id
		}
		switch {
		case i >= 0 && flags.rules[i].column != "":
			if c.name, c.mapped = flags.rules[i].column, true; slices.ContainsFunc(given, func(g *proposed) bool { return g.name == c.name }) {
				return nil, fmt.Errorf("--map gives two columns the name %s: change one", c.name)
			}
			given = append(given, c)
		case i < 0 && d.Name != "" && d.Name != schema.RevisionField:
			others = append(others, c)
		}
	}
	AssignNames(append(given, others...), func(c *proposed) (string, *string) { return cmp.Or(c.name, c.Title), &c.name }, func(c *proposed) string {
		name, _ := columnName(c.Title)
		return cmp.Or(name, tabular.PlaceName(slices.Index(p.columns, c)))
	})
	return p, flags.unusedRule(names)
}

// Matcher matches the input with the table in a schema document, which may be older than the proposal.
func (p *Proposal) Matcher(document []byte, notify func(string)) (*Matcher, error) {
	m, err := NewMatcher(document, p.options.Table, nil, nil)
	if err != nil {
		return nil, err
	}
	var mapped []string
	var byName []Match
	for _, c := range p.columns {
		if _, has := m.table.Columns[c.name]; has || c.mapped {
			mapped = append(mapped, c.Name+"="+c.name)
			switch {
			case c.mapped:
			case m.namedOrDerived(c.Name) == c.name:
				byName = append(byName, Match{Name: c.Name, Column: c.name})
			default:
				notify(fmt.Sprintf("%q is imported as %s because of its position; --map changes this", c.Title, c.name))
			}
		}
	}
	m.NoteDerived(byName, notify)
	final, err := NewMatcher(document, p.options.Table, mapped, p.ignored)
	if err != nil {
		return nil, err
	}
	// Otherwise the rule for a column such as "Revision" would also take this one.
	if slices.ContainsFunc(p.columns, func(c *proposed) bool { return c.Name == schema.RevisionField && c.name == "" }) {
		if i := final.ruleFor(schema.RevisionField); i >= 0 && final.rules[i].column != "" {
			final.rules = append(final.rules, rule{"--ignore", schema.RevisionField, ""})
		}
	}
	return final, nil
}

// Verify reads the input as the import will. A column becomes text if a value doesn't convert, for
// example because a date has two readings. The converted values decide the key.
func (p *Proposal) Verify(ctx context.Context) error {
	kept := slices.DeleteFunc(slices.Clone(p.columns), func(c *proposed) bool { return c.name == "" })
	if len(kept) == 0 {
		return errors.New("the input has no columns, so no table can be derived from it")
	} else if len(kept) >= schema.MaxColumns {
		return fmt.Errorf("the input has %d columns, and at most %d fit a new table: leave some out with --ignore", len(kept), schema.MaxColumns-1)
	}
	for _, c := range kept {
		if c.Type == "double" && !p.withoutDecimals { // a sum of doubles such as 0.10 and 0.20 isn't exact
			c.Type, c.plain = "decimal", true
		}
	}
	for again := true; again; {
		var err error
		if again, err = p.convertAll(ctx); err != nil {
			return err
		}
	}
	rank := func(c *proposed) int {
		return slices.Index([]bool{c.name == "id", c == kept[0], strings.HasSuffix(c.name, "id") || strings.HasSuffix(c.name, "code"), true}, true)
	}
	for _, c := range kept {
		if c.unique && (p.key == nil || rank(c) < rank(p.key)) {
			p.key = c
		}
	}
	return nil
}

// convertAll reports whether a column changed its type, so that its values must be read again.
func (p *Proposal) convertAll(ctx context.Context) (again bool, err error) {
	o, byName := p.options, map[string]*proposed{}
	var readAs []string
	for _, c := range p.columns {
		readAs = append(readAs, c.Type)
		if c.unique = c.name != "" && slices.Contains([]string{"int", "uint", "string", "bytes", "timestamp"}, c.Type); c.Name != "" {
			byName[c.Name] = c
		}
	}
	o.Type = func(name string) string {
		if c := byName[name]; c != nil {
			return c.Type
		}
		return ""
	}
	r, err := tabular.Open(io.NewSectionReader(p.input, 0, p.input.Size()), o)
	if err != nil {
		return false, err
	}
	defer r.Close()
	seen := newRepeats()
	defer seen.close()
	var text []byte
	for rows := 1; ctx.Err() == nil; rows++ {
		rec, err := r.Next()
		if err == io.EOF {
			break
		} else if err != nil {
			return false, err
		}
		for i, c := range p.columns {
			if rec.Err != nil || c.name == "" || c.Type == "string" && !c.unique {
				continue
			}
			if i >= len(rec.Cells) { // a later JSON object brings it
				c.unique = false
				continue
			}
			text, err = r.AppendJSON(text[:0], rec, i)
			if err == nil && c.Type == "decimal" {
				c.measure(bytes.Trim(text, `"-`))
			}
			failed := err != nil && rec.Cells[i].Kind != tabular.Broken
			switch {
			case c.plain && (failed || !c.looksLikeMoney()):
				c.Type, c.plain, again = "double", false, true
			case c.Type != readAs[i]: // the next pass reads it with its new type
			case failed && c.Type != "string":
				c.Type, c.Remark, again = "string", whyText(err, rec.Line), true
			}
			if c.unique = c.unique && err == nil && canBeKey(text); c.unique {
				seen.add(i, columntype.Of(c.Type).Canonical(text), rec.Line)
			}
		}
		if rows == earlyRepeats && p.dropRepeated(ctx, seen) != nil {
			break // the next call returns the error again
		}
	}
	return again, p.dropRepeated(ctx, seen)
}

func (p *Proposal) dropRepeated(ctx context.Context, seen *repeats) error {
	found, err := seen.find(ctx)
	for i := range found {
		p.columns[i].unique = false
	}
	return err
}

func (c *proposed) measure(number []byte) {
	whole, _, _ := bytes.Cut(number, []byte("."))
	c.whole, c.scale = max(c.whole, len(whole)), max(c.scale, scaleOf(number), minMoneyScale)
	if !c.plain && c.whole+c.scale > value.MaxScale {
		c.Type, c.Remark = "string", "text, because no type of number keeps all digits"
	}
}

// looksLikeMoney reports whether the numbers so far have few enough digits. Others are measurements.
func (c *proposed) looksLikeMoney() bool {
	fewDigits := c.scale <= maxMoneyScale || c.scale <= maxPriceScale && moneyName.MatchString(c.name)
	return fewDigits && c.whole+c.scale <= value.MaxScale
}

// WithoutDecimals keeps amounts as text, for a group whose language lacks the type. Call it before Verify.
func (p *Proposal) WithoutDecimals() {
	p.withoutDecimals = true
	for _, c := range p.columns {
		if c.Type == "decimal" {
			c.Type, c.Remark = "string", fmt.Sprintf("%s; text, because decimal needs language %d", c.Remark, lang.ApplicationsVersion)
		}
	}
}

// scaleOf counts the digits after the point. A number with an exponent is no amount.
func scaleOf(number []byte) int {
	if bytes.ContainsAny(number, "eE") {
		return maxPriceScale + 1
	}
	_, fraction, _ := bytes.Cut(number, []byte("."))
	return len(fraction)
}

func canBeKey(json []byte) bool {
	return len(json) <= maxProposedKey && string(json) != "null" && string(json) != `""`
}

func whyText(err error, line int64) string {
	if a, ok := errors.AsType[*tabular.AmbiguousError](err); ok {
		return fmt.Sprintf("text, because %.40q has two readings; choose with %s or %s", a.Value, a.Flags[0], a.Flags[1])
	}
	return fmt.Sprintf("text, because of line %d: %s", line, strings.Join(strings.Fields(err.Error()), " "))
}

// CheckNames fails if a column of an existing table matches only without its title's currency.
func (p *Proposal) CheckNames(document []byte) error {
	m, err := NewMatcher(document, p.options.Table, nil, nil)
	if err != nil {
		return err
	}
	for _, c := range p.columns {
		if _, has := m.table.Columns[c.name]; has && !c.mapped {
			err = cmp.Or(err, m.checkCurrency(Match{Name: c.Name, Column: c.name}))
		}
	}
	return err
}

// Numbered reports whether the verified proposal has no unique column.
func (p *Proposal) Numbered() bool { return p.key == nil }

const whyKey = "chosen because it is unique in this file; for another key, edit the output of --print-schema"

// keyIsGuessed reports whether the key may be unique only by chance.
func (p *Proposal) keyIsGuessed() bool { return p.key != nil && p.key.name != "id" }

// NoteChoices explains the header, the names and the key of the verified proposal, unless they are obvious.
func (p *Proposal) NoteChoices(notify func(string)) {
	var lossy []string
	var example string
	for _, c := range p.columns {
		if c.Doubt != "" {
			notify("Check the header: " + c.Doubt + ".")
		}
		if _, complete := columnName(c.Title); !complete && c.name != "" && !c.mapped {
			lossy, example = append(lossy, fmt.Sprintf("%q as %s", c.Title, c.name)), cmp.Or(example, c.Name)
		}
	}
	if len(lossy) > 0 {
		notify(fmt.Sprintf("A name has only Latin letters, and the table doesn't keep these headers: %s. Choose names with flags such as --map %q.",
			strings.Join(lossy, ", "), example+"=NAME"))
	}
	if p.keyIsGuessed() {
		notify(fmt.Sprintf("The key %s was %s and apply it before you import.", p.key.name, whyKey))
	}
}

// Schema returns the verified proposal as YAML. Only the key is required, because a file doesn't say
// what later rows may lack.
func (p *Proposal) Schema() []byte {
	var columns strings.Builder
	key, taken := p.key, map[string]bool{}
	for _, c := range p.columns {
		taken[c.name] = true
	}
	all := p.columns
	if key == nil {
		key = &proposed{name: FreeName(numberColumn, taken)}
		key.Title, key.Type, key.Remark = key.name, "int", "no column is unique, so the import numbers the rows"
		all = slices.Concat([]*proposed{key}, all)
	}
	for _, c := range all {
		optional := ", optional: true"
		if c == key {
			optional = ""
		}
		kind := c.Type
		if columntype.Of(kind).Scaled {
			kind += fmt.Sprint(", scale: ", c.scale)
		}
		if c.name != "" {
			fmt.Fprintf(&columns, "      %s: {type: %s%s}%s\n", c.name, kind, optional, Comment(c.Title, c.name, c.Remark))
		}
	}
	var why string
	if p.keyIsGuessed() {
		why = " # " + whyKey
	}
	return fmt.Appendf(nil, "tables:\n  %s:\n    key: [%s]%s\n    columns:\n%s", p.options.Table, key.name, why, &columns)
}

// Comment returns the end of a line in a proposal, which explains a name and a type.
func Comment(source, name, remark string) string {
	if source != name {
		remark = strings.TrimSuffix("from "+strconv.Quote(source)+"; "+remark, "; ")
	}
	if remark == "" {
		return ""
	}
	return " # " + remark
}

// Extend adds a proposal in YAML to a schema in JSON. It keeps everything that the schema has, and the order of the columns.
func Extend(current, proposed []byte) ([]byte, error) {
	proposal, problems := schema.Parse(proposed)
	if len(problems) > 0 {
		return nil, fmt.Errorf("the proposed schema: %s; import fewer tables", problems[0])
	}
	var doc, added Parts
	if err := json.Unmarshal(current, &doc); err != nil {
		return nil, fmt.Errorf("reading the group's schema: %w", err)
	}
	if err := json.Unmarshal(proposal.AsWritten(), &added); err != nil {
		return nil, err
	}
	for section, parts := range added {
		maps.Copy(parts, doc[section])
		doc[section] = parts
	}
	return json.Marshal(doc)
}

// Preview counts the rows that can be read. It checks none of a table's rules; Run with an EmptyGroup does.
func Preview(ctx context.Context, s Source, table string) (*Report, error) {
	j := &job{Options: Options{DryRun: true}, columns: s.Columns(), report: Report{Table: table, DryRun: true}}
	for ctx.Err() == nil {
		r, err := s.Next()
		if err != nil {
			if j.report.Done = err == io.EOF; j.report.Done {
				err = nil
			}
			return &j.report, err
		}
		if j.report.Records++; r.Rejected != nil {
			r.Rejected.Line = r.Line
		} else {
			j.report.Inserted++
		}
		j.show(&r)
	}
	return &j.report, ctx.Err()
}
