package report

import (
	"bytes"
	"fmt"
	"html/template"
	"image/color"
	"math"
	"regexp"

	"gonum.org/v1/plot"
	"gonum.org/v1/plot/plotter"
	"gonum.org/v1/plot/vg"
	"gonum.org/v1/plot/vg/draw"
	"gonum.org/v1/plot/vg/vgsvg"
)

// paint is a colour of the page's style, which has a light and a dark version. A plot is drawn with
// placeholder colours, which svg replaces with references to the style.
type paint uint8

const (
	ink   paint = iota // text
	faint              // grid
	alarm              // faults
	first              // first result; the others follow
)

// series is the number of results with a colour of their own.
const series = 6

func seriesPaint(i int) paint { return first + paint(i%series) }

// of returns the colour with the given opacity.
func (p paint) of(share float64) color.Color {
	return color.NRGBA{G: uint8(p)<<4 + 8, A: uint8(math.Round(255 * share))}
}

func placeholders() *regexp.Regexp { return regexp.MustCompile(`#00([0-9A-F])[0-9A-F]00`) }

// Size of a plot in points. The page scales it to its width.
const (
	chartWidth  = 640
	chartHeight = 210
	textSize    = 9.5
)

// blank returns an empty plot.
func blank(x, y string) *plot.Plot {
	p := plot.New()
	p.BackgroundColor = nil
	for _, axis := range []*plot.Axis{&p.X, &p.Y} {
		axis.Color, axis.LineStyle.Color, axis.LineStyle.Width = ink.of(1), faint.of(1), vg.Points(0.8)
		axis.Tick.Length, axis.Tick.LineStyle.Color = 0, faint.of(1)
		axis.Tick.Label.Color, axis.Label.TextStyle.Color = ink.of(0.8), ink.of(0.8)
		axis.Tick.Label.Font.Size, axis.Label.TextStyle.Font.Size = textSize, textSize
		axis.Padding = 4
		for _, style := range []*draw.TextStyle{&axis.Tick.Label, &axis.Label.TextStyle} {
			style.Font.Variant = "Sans"
		}
	}
	p.X.Label.Text, p.Y.Label.Text = x, y
	grid := plotter.NewGrid()
	grid.Vertical.Color, grid.Horizontal.Color = faint.of(1), faint.of(1)
	grid.Vertical.Width, grid.Horizontal.Width = vg.Points(0.5), vg.Points(0.5)
	p.Add(grid)
	return p
}

// svg renders a plot for a page.
func svg(p *plot.Plot, height vg.Length) template.HTML {
	c := vgsvg.New(chartWidth, height)
	p.Draw(draw.Crop(draw.New(c), 2, -8, 2, -4))
	var text bytes.Buffer
	_, _ = c.WriteTo(&text) // writing to a buffer never fails
	drawn := text.Bytes()
	drawn = drawn[bytes.Index(drawn, []byte("<svg")):]
	// The plot package escapes all texts.
	return template.HTML(placeholders().ReplaceAll(drawn, []byte("var(--paint-$1)")))
}

// timelineChart shows the throughput over time, and the events.
func timelineChart(r *Result, seconds, most float64, colour paint) (template.HTML, error) {
	p := blank("seconds", "transactions per second")
	levels, lines := namesApart(r.Events, seconds)
	p.X.Min, p.X.Max, p.Y.Min, p.Y.Max = 0, seconds, 0, most*(1.02+nameShare*float64(lines))
	p.X.Tick.Marker, p.Y.Tick.Marker = evenTicks(seconds, 10), evenTicks(most*1.02, 5)
	for i, e := range r.Events {
		band, err := plotter.NewPolygon(plotter.XYs{{X: e.At, Y: 0}, {X: max(e.At, e.Until), Y: 0}, {X: max(e.At, e.Until), Y: p.Y.Max}, {X: e.At, Y: p.Y.Max}})
		if err != nil {
			return "", fmt.Errorf("drawing an event: %w", err)
		}
		colour := ink
		if e.Fault {
			colour = alarm
		}
		band.Color, band.LineStyle.Width = colour.of(0.1), 0
		top := most * 1.02
		if levels[i] >= 0 {
			top = p.Y.Max - most*nameShare*float64(levels[i])
		}
		line, err := plotter.NewLine(plotter.XYs{{X: e.At, Y: 0}, {X: e.At, Y: top}})
		if err != nil {
			return "", fmt.Errorf("drawing an event: %w", err)
		}
		line.Color, line.Width = colour.of(0.8), vg.Points(1)
		p.Add(band, line)
		if levels[i] < 0 {
			continue
		}
		at := plotter.XY{X: e.At, Y: top - most*nameShare*0.85}
		name, err := plotter.NewLabels(plotter.XYLabels{XYs: plotter.XYs{at}, Labels: []string{e.What}})
		if err != nil {
			return "", fmt.Errorf("drawing an event: %w", err)
		}
		name.TextStyle[0].Color, name.TextStyle[0].Font.Size, name.TextStyle[0].Font.Variant = colour.of(1), textSize, "Sans"
		name.Offset.X = 3
		p.Add(name)
	}
	points := make(plotter.XYs, len(r.Timeline))
	for i, m := range r.Timeline {
		points[i] = plotter.XY{X: m.At, Y: m.PerSecond}
	}
	line, err := plotter.NewLine(points)
	if err != nil {
		return "", fmt.Errorf("drawing the throughput over time: %w", err)
	}
	line.Color, line.Width, line.FillColor = colour.of(1), vg.Points(1.5), colour.of(0.15)
	p.Add(line)
	return svg(p, chartHeight+textSize*vg.Length(lines)), nil
}

// The names of events are above the plot, on up to nameLines lines. nameShare is a line's height
// relative to the highest value.
const (
	nameLines = 5
	nameShare = 0.1
)

// namesApart assigns a line to the name of each event, counted from the top, so that names don't
// overlap each other or the vertical marks of other events. -1: there is no room. lines is the
// number of lines used.
func namesApart(events []Event, seconds float64) (line []int, lines int) {
	var free [nameLines]float64 // the position from which on the line is free
	for _, e := range events {
		level := nameLines
		for level > 0 && e.At >= free[level-1] {
			level--
		}
		if level == nameLines {
			level = -1
		}
		if line = append(line, level); level >= 0 {
			free[level] = e.At + seconds*float64(len(e.What)+2)*textSize*0.62/chartWidth
			lines = max(lines, level+1)
		}
	}
	return line, lines
}

// leastMillis is the smallest value on an axis of latencies.
const leastMillis = 0.001

func logMillis(ms float64) float64 { return math.Log10(max(ms, leastMillis)) }

// latencyChart shows the latency by percentile. At each step of the axis there remain a tenth of
// the requests.
func latencyChart(all []Result) (template.HTML, error) {
	p := blank("percentile", "latency in ms")
	low, high, far := math.Inf(1), math.Inf(-1), 1.0
	for i, r := range all {
		var points plotter.XYs
		for _, one := range r.Latency {
			if one.Percent >= 100 || one.Percent < 0 {
				continue // this axis can't show the maximum; it is among the figures
			}
			at := plotter.XY{X: -math.Log10(1 - one.Percent/100), Y: logMillis(one.Millis)}
			points = append(points, at)
			low, high, far = min(low, at.Y), max(high, at.Y), max(far, at.X)
		}
		if len(points) == 0 {
			continue
		}
		line, err := plotter.NewLine(points)
		if err != nil {
			return "", fmt.Errorf("drawing the latency: %w", err)
		}
		line.Color, line.Width = seriesPaint(i).of(1), vg.Points(1.8)
		p.Add(line)
	}
	if low > high {
		return "", nil
	}
	p.X.Min, p.X.Max = 0, far
	ticks := plot.ConstantTicks{{Value: 0, Label: "0"}, {Value: -math.Log10(0.5), Label: "50"}}
	for nines := 1; float64(nines) <= far; nines++ {
		ticks = append(ticks, plot.Tick{Value: float64(nines), Label: fmt.Sprintf("%.*f", max(0, nines-2), 100*(1-math.Pow10(-nines)))})
	}
	p.X.Tick.Marker = ticks
	logAxis(&p.Y, low, high)
	return svg(p, chartHeight+20), nil
}

// gapChart shows a row of dots for each result, one dot for each gap, with a line at the median.
func gapChart(all []Result) (template.HTML, error) {
	p := blank("gap in ms (a dot for each fault, a line at the median)", "")
	low, high := math.Inf(1), math.Inf(-1)
	names := plot.ConstantTicks{}
	for i, r := range all {
		f, ok := r.figure(GapName)
		if !ok || len(f.Runs) == 0 {
			continue
		}
		row := -float64(len(names))
		names = append(names, plot.Tick{Value: row, Label: r.name()})
		var points plotter.XYs
		for n, gap := range f.Runs {
			// Move equal values apart.
			at := plotter.XY{X: logMillis(gap), Y: row + 0.12*float64(n%3-1)}
			points = append(points, at)
			low, high = min(low, at.X), max(high, at.X)
		}
		dots, err := plotter.NewScatter(points)
		if err != nil {
			return "", fmt.Errorf("drawing the gaps: %w", err)
		}
		dots.Shape, dots.Radius, dots.Color = draw.CircleGlyph{}, 4, seriesPaint(i).of(0.6)
		middle, err := plotter.NewLine(plotter.XYs{{X: logMillis(f.Value), Y: row - 0.33}, {X: logMillis(f.Value), Y: row + 0.33}})
		if err != nil {
			return "", fmt.Errorf("drawing the gaps: %w", err)
		}
		middle.Color, middle.Width = ink.of(1), vg.Points(1.8)
		p.Add(dots, middle)
	}
	if len(names) == 0 {
		return "", nil
	}
	logAxis(&p.X, low, high)
	rows := len(names)
	p.Y.Min, p.Y.Max = -float64(rows)+0.5, 0.5
	if p.Y.Tick.Marker = names; len(all) == 1 {
		p.Y.Tick.Marker = plot.ConstantTicks{}
	}
	return svg(p, vg.Length(50+36*rows)), nil
}

// logAxis labels a logarithmic axis with 1, 2 and 5 times the powers of ten in its range.
func logAxis(axis *plot.Axis, low, high float64) {
	steps := []float64{1, 2, 5}
	if high-low > 3 {
		steps = steps[:1]
	}
	var ticks plot.ConstantTicks
	for power := int(math.Floor(low)) - 1; power <= int(math.Ceil(high))+1; power++ {
		for _, s := range steps {
			value := s * math.Pow10(power)
			ticks = append(ticks, plot.Tick{Value: math.Log10(value), Label: number(value)})
		}
	}
	// The axis begins and ends at a tick.
	axis.Min, axis.Max = ticks[0].Value, ticks[len(ticks)-1].Value
	for _, t := range ticks {
		if t.Value <= low {
			axis.Min = t.Value
		}
	}
	for i := len(ticks) - 1; i >= 0; i-- {
		if ticks[i].Value >= high && ticks[i].Value > axis.Min {
			axis.Max = ticks[i].Value
		}
	}
	axis.Tick.Marker = ticks
}

// evenTicks returns at most the given number of ticks from 0 on, at multiples of 1, 2 or 5 times a
// power of ten.
func evenTicks(to float64, most int) plot.ConstantTicks {
	if to <= 0 || math.IsInf(to, 0) {
		return nil
	}
	step := math.Pow10(int(math.Floor(math.Log10(to / float64(most)))))
	for _, times := range []float64{2, 2.5, 2} {
		if to/step > float64(most) {
			step *= times
		}
	}
	var ticks plot.ConstantTicks
	for n := 0; float64(n)*step <= to && n <= 2*most; n++ {
		ticks = append(ticks, plot.Tick{Value: float64(n) * step, Label: number(float64(n) * step)})
	}
	return ticks
}
