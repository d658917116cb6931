package cluster

import (
	"cmp"
	"fmt"
	"maps"
	"math"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

// frameOf renders one frame within width (0: 80) and height (0: unlimited).
func frameOf(last, now *sample, width, height int) string {
	width = cmp.Or(width, 80)
	lines := []string{""}
	add := func(format string, args ...any) { lines = append(lines, fmt.Sprintf(format, args...)) }
	if now.err != nil {
		lines[0] = "Lockstep  " + now.at.Format(time.TimeOnly) + "  no node answers; trying again"
		add("")
		add("%v", now.err)
		return cutFrame(lines, width, height)
	}
	s := now.status
	lines[0] = fmt.Sprintf("Lockstep  %s  %s, %s, %s wrong", now.at.Format(time.TimeOnly), cli.Counted(len(s.Nodes), "node"), cli.Counted(len(s.Groups), "group"), orNothing(len(s.Troubles)))
	add("")
	add("%-14s %-11s %5s %6s %6s  %s", "NODE", "STATUS", "CPU", "MEM", "DISK", "PRIMARY OF")
	for _, n := range s.Nodes {
		var leads []string
		for _, g := range s.Groups {
			if g.Primary == n.Name {
				leads = append(leads, g.Name)
			}
		}
		add("%-14s %-11s %5s %6s %6s  %s", cut(n.Name, 14), cut(n.Status, 11), percent(n.CPU), percentUsed(n.MemoryFree), percentUsed(n.DiskFree), strings.Join(leads, " "))
	}
	add("")
	add("%-14s %-10s %7s %6s %6s %10s  %s", "GROUP", "STATUS", "TX/S", "P50", "P99", "REVISION", "COPIES")
	for i := range s.Groups {
		g := &s.Groups[i]
		r := ratesOf(g.Name, last, now)
		add("%-14s %-10s %7s %6s %6s %10d  %s", cut(g.Name, 14), cut(g.Status, 10), r.perSecond, r.p50, r.most, g.Revision, replicasText(g))
	}
	if len(now.outside) > 0 {
		add("")
		lines = append(lines, wrap("The rates leave out "+cli.Plain(strings.Join(now.outside, ", "))+". Add them to the context's --server with lockstep context set.", width)...)
	}
	for _, t := range s.Troubles {
		add("")
		lines = append(lines, wrap(strings.ToUpper(t.Severity)+": "+t.What, width)...)
		if t.Do != "" {
			lines = append(lines, wrap("  Do: "+t.Do, width)...)
		}
	}
	return cutFrame(lines, width, height)
}

func orNothing(n int) string {
	if n == 0 {
		return "nothing"
	}
	return cli.Counted(n, "thing")
}

// percentUsed formats a free share as percent used, so that all columns grow with the load.
func percentUsed(share *float64) string {
	if share == nil {
		return ""
	}
	used := 1 - *share
	return percent(&used)
}

// replicasText lists a group's replicas: * for the primary, ! if unavailable, otherwise the lag.
// Standbys are in parentheses.
func replicasText(g *client.GroupStatus) string {
	var all []string
	for _, p := range g.Partitions {
		text := p.Node
		switch {
		case p.Status != "available":
			text += "!"
		case p.Node == g.Primary:
			text += "*"
		case p.Lag > 0:
			text += "-" + strconv.FormatUint(p.Lag, 10)
		}
		if p.Role == "standby" {
			text = "(" + text + ")"
		}
		all = append(all, text)
	}
	return strings.Join(all, " ")
}

// rates are a group's formatted figures since the last frame. Unknown ones are empty.
type rates struct{ perSecond, p50, most string }

func ratesOf(group string, last, now *sample) (r rates) {
	seconds := now.at.Sub(last.at).Seconds()
	if last.counts == nil || seconds <= 0 {
		return r
	}
	done, within := 0.0, map[float64]float64{}
	for key, is := range now.counts {
		was, ok := last.counts[key]
		if _, of, _ := strings.Cut(key, "/"); of != group || !ok || is.done < was.done { // a restart resets the counters
			continue
		}
		done += is.done - was.done
		for bound, n := range is.buckets {
			within[bound] += n - was.buckets[bound]
		}
	}
	r.perSecond = strconv.FormatFloat(done/seconds, 'f', 0, 64)
	r.p50, r.most = quantile(within, .5), quantile(within, .99)
	return r
}

// quantile formats a histogram's quantile in milliseconds, interpolating within the bucket.
func quantile(within map[float64]float64, share float64) string {
	bounds := slices.Sorted(maps.Keys(within))
	if len(bounds) == 0 || within[bounds[len(bounds)-1]] <= 0 {
		return "-"
	}
	wanted := share * within[bounds[len(bounds)-1]]
	below, before := 0.0, 0.0
	for _, bound := range bounds {
		n := within[bound]
		if n >= wanted && n > before {
			if math.IsInf(bound, 1) {
				return ">" + millis(below)
			}
			return millis(below + (bound-below)*(wanted-before)/(n-before))
		}
		below, before = bound, n
	}
	return "-"
}

func millis(seconds float64) string {
	if ms := seconds * 1000; ms < 100 {
		return strconv.FormatFloat(ms, 'f', 1, 64)
	}
	return strconv.FormatFloat(seconds*1000, 'f', 0, 64)
}

// wrap breaks text between words and indents continuation lines.
func wrap(text string, width int) (lines []string) {
	words := strings.Fields(cli.Plain(text))
	line := text[:len(text)-len(strings.TrimLeft(text, " "))] + words[0]
	for _, word := range words[1:] {
		if len([]rune(line))+1+len([]rune(word)) > width {
			lines, line = append(lines, line), "    "+word
			continue
		}
		line += " " + word
	}
	return append(lines, line)
}

func cut(text string, most int) string {
	if r := []rune(cli.Plain(text)); len(r) > most {
		return string(r[:most-1]) + "…"
	}
	return cli.Plain(text)
}

func cutFrame(lines []string, width, height int) string {
	if height > 0 && len(lines) > height-1 {
		lines = append(lines[:max(height-2, 1):max(height-2, 1)], "…")
	}
	var b strings.Builder
	for _, line := range lines {
		b.WriteString(strings.TrimRight(cut(line, width), " ") + "\n")
	}
	return b.String()
}
