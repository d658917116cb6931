package report

import (
	"fmt"
	"io"
	"math"
	"slices"
	"strings"
	"text/tabwriter"

	"golang.org/x/perf/benchmath"
)

// Comparison compares results with the first one.
type Comparison struct {
	Names   []string
	Rows    []Row
	Differs []string // other differences, which may be the reason
	Failed  []string // results without figures, with the reason
	Notes   []string // remarks on the figures
}

// Row is one figure of all results.
type Row struct {
	Name  string
	Unit  string
	More  bool // larger values are better
	Cells []Cell
}

// Cell is the figure of one result. Value is empty if the result doesn't have it.
type Cell struct {
	Value      string
	Range      string // of the single runs
	Change     string // relative to the first result
	Conclusion Conclusion
	Why        string
	Share      float64 // relative to the largest value in the row, for a bar
}

// Conclusion says what the runs show about a change.
type Conclusion string

// The conclusions.
const (
	Better         Conclusion = "better"
	Worse          Conclusion = "worse"
	NotSignificant Conclusion = "no significant difference"
	TooFew         Conclusion = "too few runs to tell"
	Nothing        Conclusion = ""
)

// fewest is the least number of runs of each result with which the test can find a difference, at
// the usual significance level of 5%.
const fewest = 4

// Compare compares results with the first one.
func Compare(results ...Result) Comparison {
	var c Comparison
	all := make([]Result, len(results))
	for i, r := range results {
		all[i] = r.shown()
		c.Names = append(c.Names, all[i].name())
		if !r.OK() {
			c.Failed = append(c.Failed, all[i].name()+": "+r.failure())
			continue
		}
		for _, note := range r.Notes {
			c.Notes = append(c.Notes, all[i].name()+": "+note)
		}
	}
	for _, r := range all {
		for _, f := range r.Figures {
			if !slices.ContainsFunc(c.Rows, func(row Row) bool { return row.Name == f.Name }) {
				c.Rows = append(c.Rows, rowOf(f, all))
			}
		}
	}
	c.Differs = differences(all)
	return c
}

// failure returns the reason why a result has no figures.
func (r *Result) failure() string {
	if len(r.Checks) == 0 {
		return "there were no checks"
	}
	var failed []string
	for _, c := range r.Checks {
		if !c.OK {
			failed = append(failed, c.Name)
		}
	}
	return "failed " + strings.Join(failed, ", ")
}

func rowOf(of Figure, all []Result) Row {
	name, row := of.Name, Row{Name: of.Name, Unit: of.Unit, More: of.More}
	largest := 0.0
	for i := range all {
		if f, ok := all[i].figure(name); ok {
			largest = max(largest, f.Value)
		}
	}
	first, compared := all[0].figure(name)
	for i := range all {
		f, ok := all[i].figure(name)
		if !ok {
			row.Cells = append(row.Cells, Cell{})
			continue
		}
		cell := Cell{Value: number(f.Value)}
		if len(f.Runs) > 1 {
			cell.Range = number(slices.Min(f.Runs)) + " to " + number(slices.Max(f.Runs))
		}
		if largest > 0 {
			cell.Share = 100 * f.Value / largest
		}
		if i > 0 && compared {
			cell.judge(first, f)
		}
		row.Cells = append(row.Cells, cell)
	}
	return row
}

// judge compares a figure with an earlier one. It uses the Mann-Whitney test, which doesn't assume
// a distribution.
func (c *Cell) judge(old, now Figure) {
	if old.Value != 0 {
		c.Change = fmt.Sprintf("%+.1f%%", 100*(now.Value-old.Value)/old.Value)
	}
	a, b := len(old.Runs), len(now.Runs)
	if a == 0 || b == 0 {
		return // it is one value for all runs, such as a maximum
	}
	if min(a, b) < fewest {
		c.Conclusion, c.Why = TooFew, fmt.Sprintf("%d and %d runs, at least %d needed", a, b, fewest)
		return
	}
	level := benchmath.DefaultThresholds
	test := benchmath.AssumeNothing.Compare(
		benchmath.NewSample(slices.Clone(old.Runs), &level), benchmath.NewSample(slices.Clone(now.Runs), &level))
	c.Why = fmt.Sprintf("p=%.3f, %d and %d runs", test.P, a, b)
	switch {
	case test.P >= test.Alpha || old.Value == now.Value:
		c.Conclusion = NotSignificant
	case (now.Value > old.Value) == now.More:
		c.Conclusion = Better
	default:
		c.Conclusion = Worse
	}
}

// differences returns the settings and the properties of the machine that differ between results.
func differences(all []Result) (text []string) {
	var names []string
	facts := make([]map[string]string, len(all))
	for i, r := range all {
		facts[i] = map[string]string{}
		for _, f := range slices.Concat([]Fact{{"system", r.System}, {"measured", r.Kind}}, r.Settings, r.Machine) {
			facts[i][f.Name] = f.Value
			if !slices.Contains(names, f.Name) {
				names = append(names, f.Name)
			}
		}
	}
	for _, name := range names {
		values := make([]string, len(all))
		for i := range all {
			if values[i] = facts[i][name]; values[i] == "" {
				values[i] = "-"
			}
		}
		if len(slices.Compact(slices.Clone(values))) > 1 {
			text = append(text, name+": "+strings.Join(values, " | "))
		}
	}
	return text
}

// Write writes the comparison as a table for a terminal.
func (c *Comparison) Write(w io.Writer) error {
	tw := tabwriter.NewWriter(w, 0, 0, 2, ' ', 0)
	fmt.Fprint(tw, "figure")
	for i, name := range c.Names {
		fmt.Fprint(tw, "\t", name)
		if i > 0 {
			fmt.Fprint(tw, "\tchange\t")
		}
	}
	fmt.Fprintln(tw)
	for _, row := range c.Rows {
		fmt.Fprint(tw, row.Name)
		if row.Unit != "" {
			fmt.Fprintf(tw, " (%s)", row.Unit)
		}
		for i, cell := range row.Cells {
			if cell.Value == "" {
				cell.Value = "-"
			}
			fmt.Fprint(tw, "\t", cell.Value)
			if i > 0 {
				fmt.Fprint(tw, "\t", cell.Change, "\t", cell.conclusion())
			}
		}
		fmt.Fprintln(tw)
	}
	if err := tw.Flush(); err != nil {
		return fmt.Errorf("writing the comparison: %w", err)
	}
	for _, list := range []struct {
		title string
		lines []string
	}{{"no figures, because checks failed", c.Failed}, {"notes", c.Notes}, {"differences in the setup", c.Differs}} {
		if len(list.lines) == 0 {
			continue
		}
		if _, err := fmt.Fprintf(w, "\n%s:\n  %s\n", list.title, strings.Join(list.lines, "\n  ")); err != nil {
			return fmt.Errorf("writing the comparison: %w", err)
		}
	}
	return nil
}

func (c Cell) conclusion() string {
	if c.Conclusion == Nothing {
		return ""
	}
	return fmt.Sprintf("%s (%s)", c.Conclusion, c.Why)
}

// number formats a figure with at least three digits and thousands separators.
func number(f float64) string {
	digits := 0
	if size := math.Abs(f); size > 0 && size < 100 {
		digits = min(3, 2-int(math.Floor(math.Log10(size))))
	}
	text := fmt.Sprintf("%.*f", digits, f)
	if digits > 0 {
		return strings.TrimSuffix(strings.TrimRight(text, "0"), ".")
	}
	sign := strings.TrimRight(text, "0123456789")
	for i := len(text) - 3; i > len(sign); i -= 3 {
		text = text[:i] + "," + text[i:]
	}
	return text
}
