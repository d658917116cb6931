package report

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"html/template"
	"maps"
	"slices"
	"strings"
)

//go:embed page.html
var pageText string

// page is the data for page.html.
type page struct {
	Title     string
	Results   []section
	Compared  *Comparison // if there are several results
	Timelines []figure
	Latency   template.HTML
	Gaps      template.HTML
}

// section is a result, with additional data for the page.
type section struct {
	Result
	Name   string
	Colour int // of the page's style
	When   string
}

// figure is a plot of one result.
type figure struct {
	Name  string
	Chart template.HTML
	Fault bool // the run had a fault
}

// Page returns an HTML file that compares results. It loads nothing.
func Page(results ...Result) ([]byte, error) {
	if len(results) == 0 {
		return nil, errors.New("a report needs a result")
	}
	all := make([]Result, len(results))
	p := page{Title: titleOf(results)}
	for i, r := range results {
		all[i] = r.shown()
		s := section{Result: all[i], Name: r.name(), Colour: int(seriesPaint(i))}
		if !r.Began.IsZero() {
			s.When = r.Began.UTC().Format("2 January 2006, 15:04 UTC")
		}
		p.Results = append(p.Results, s)
	}
	if len(all) > 1 {
		c := Compare(results...)
		p.Compared = &c
	}
	if err := p.draw(all); err != nil {
		return nil, err
	}
	t, err := template.New("page").Funcs(template.FuncMap{
		"number": number, "words": words, "counts": counts, "spread": rangeOf, "cell": cellOf, "isNumber": func(v any) bool { _, ok := v.(float64); return ok }, "css": func(s Conclusion) string { return strings.Fields(string(s) + " none")[0] },
	}).Parse(pageText)
	if err != nil {
		return nil, fmt.Errorf("the report's page: %w", err)
	}
	var text bytes.Buffer
	if err := t.Execute(&text, p); err != nil {
		return nil, fmt.Errorf("writing the report's page: %w", err)
	}
	return text.Bytes(), nil
}

// draw makes the plots. The timelines have the same scale, so that they can be compared.
func (p *page) draw(all []Result) (err error) {
	var seconds, most float64
	for _, r := range all {
		for _, m := range r.Timeline {
			seconds, most = max(seconds, m.At), max(most, m.PerSecond)
		}
	}
	for i := range all {
		if len(all[i].Timeline) < 2 || most == 0 {
			continue
		}
		chart, err := timelineChart(&all[i], seconds, most, seriesPaint(i))
		if err != nil {
			return err
		}
		p.Timelines = append(p.Timelines, figure{
			Name: all[i].name(), Chart: chart,
			Fault: slices.ContainsFunc(all[i].Events, func(e Event) bool { return e.Fault }),
		})
	}
	if p.Latency, err = latencyChart(all); err != nil {
		return err
	}
	p.Gaps, err = gapChart(all)
	return err
}

// titleOf returns the page's title.
func titleOf(results []Result) string {
	kinds, names := []string{}, []string{}
	for _, r := range results {
		if !slices.Contains(kinds, r.Kind) {
			kinds = append(kinds, r.Kind)
		}
		names = append(names, r.name())
	}
	last := len(names) - 1
	text := names[last]
	if last > 0 {
		text = strings.Join(names[:last], ", ") + " and " + text
	}
	return text + ": " + strings.Join(kinds, ", ")
}

// words converts a name to readable text.
func words(name string) string { return strings.ReplaceAll(name, "_", " ") }

// counts lists counts in the order of their names.
func counts(of map[string]int64) string {
	var text []string
	for _, name := range slices.Sorted(maps.Keys(of)) {
		text = append(text, fmt.Sprintf("%s %s", labels.Replace(name), number(float64(of[name]))))
	}
	if len(text) == 0 {
		return "none"
	}
	return strings.Join(text, ", ")
}

// cellOf formats a table cell. Numbers are aligned to the right.
func cellOf(value any) template.HTML {
	if f, ok := value.(float64); ok {
		return template.HTML(`<td class="number">` + number(f) + `</td>`)
	}
	return template.HTML("<td>" + template.HTMLEscapeString(fmt.Sprint(value)) + "</td>")
}

// rangeOf returns the range of a figure's runs.
func rangeOf(f Figure) string {
	if len(f.Runs) < 2 {
		return ""
	}
	return fmt.Sprintf("%s to %s in %d runs", number(slices.Min(f.Runs)), number(slices.Max(f.Runs)), len(f.Runs))
}
