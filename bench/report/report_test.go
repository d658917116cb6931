package report

import (
	"bytes"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

func loaded(t *testing.T, names ...string) []Result {
	t.Helper()
	for i := range names {
		names[i] = filepath.Join("testdata", names[i]+".json")
	}
	results, err := Load(names...)
	if err != nil {
		t.Fatal(err)
	}
	return results
}

// A report is one HTML page that loads nothing.
func TestAPageStandsAlone(t *testing.T) {
	foreign := regexp.MustCompile(`(?i)<script|<link|<img|<iframe|src=|href=["'][^#]|@import|url\(`)
	for _, one := range []struct {
		names  []string
		charts int
		says   []string
	}{
		{[]string{"failover"}, 2, []string{">kill</text>", "all 7 checks passed", "gap at a fault", "connection_broken 33"}},
		{[]string{"before"}, 2, []string{">warm-up</text>", ">99.9</text>", "other programs had 80%", "empty HTTP handler"}},
		{[]string{"before", "after"}, 3, []string{"Side by side", "transactions per request: 1 | 20", `class="better">better`}},
	} {
		page, err := Page(loaded(t, one.names...)...)
		if err != nil {
			t.Fatal(err)
		}
		text := string(page)
		if found := foreign.FindString(text); found != "" {
			t.Errorf("the page of %v loads %s", one.names, found)
		}
		if n := strings.Count(text, "<svg"); n != one.charts {
			t.Errorf("the page of %v has %d plots, want %d", one.names, n, one.charts)
		}
		if placeholders().MatchString(text) {
			t.Errorf("the page of %v has a colour that isn't in its style", one.names)
		}
		for _, part := range one.says {
			if !strings.Contains(text, part) {
				t.Errorf("the page of %v does not contain %s", one.names, part)
			}
		}
	}
}

// Compare reports only significant differences. One of the two runs has 20 transactions in each
// request, the other one 1.
func TestComparison(t *testing.T) {
	c := Compare(loaded(t, "before", "after")...)
	var text bytes.Buffer
	if err := c.Write(&text); err != nil {
		t.Fatal(err)
	}
	const want = `figure                                before  after   change
throughput (transactions per second)  780     14,820  +1798.8%  better (p=0.008, 5 and 5 runs)
p50 latency (ms)                      37.2    38.1    +2.6%     no significant difference (p=0.310, 5 and 5 runs)
p99 latency (ms)                      93.1    134     +44.3%    no significant difference (p=0.222, 5 and 5 runs)
p99.9 latency (ms)                    122     143     +17.0%    no significant difference (p=0.222, 5 and 5 runs)
longest latency (ms)                  122     151     +23.9%    no significant difference (p=0.095, 5 and 5 runs)

notes:
  before: other programs had 80% of this machine
  after: other programs had 49% of this machine

differences in the setup:
  transactions per request: 1 | 20
  empty HTTP handler: 18127 requests per second | 11395 requests per second
  disk sync of 4 kB: p50 1.64 ms, p99 11.22 ms | p50 2.02 ms, p99 14.25 ms
`
	if got := regexp.MustCompile(` +\n`).ReplaceAllString(text.String(), "\n"); got != want {
		t.Errorf("the comparison is\n%s", got)
	}
}

// For latencies, lower values are better. With too few runs there is no conclusion, however large the
// difference is.
func TestConclusions(t *testing.T) {
	low, high := []float64{1, 1.1, 1.2, 1.3}, []float64{9, 9.1, 9.2, 9.3}
	for _, one := range []struct {
		old, now []float64
		more     bool
		want     Conclusion
	}{
		{low, high, true, Better},
		{low, high, false, Worse},
		{high, low, false, Better},
		{low, low, true, NotSignificant},
		{low[:3], high[:3], true, TooFew},
		{nil, nil, true, Nothing},
	} {
		figure := func(runs []float64) Result {
			f := Figure{Name: "f", More: one.more, Runs: runs}
			if len(runs) > 0 {
				f.Value = runs[len(runs)/2]
			}
			return Result{Figures: []Figure{f}, Checks: []Check{{Name: "all", OK: true}}}
		}
		c := Compare(figure(one.old), figure(one.now))
		if got := c.Rows[0].Cells[1].Conclusion; got != one.want {
			t.Errorf("%v and %v: got %s, want %s", one.old, one.now, got, one.want)
		}
	}
}

// If a run's checks failed, neither a page nor a comparison nor a saved file shows its figures,
// even if the loaded file has them.
func TestAFailedRunHasNoFigures(t *testing.T) {
	results := loaded(t, "before", "after")
	results[1].Checks[3].OK = false
	c := Compare(results...)
	var table bytes.Buffer
	if err := c.Write(&table); err != nil {
		t.Fatal(err)
	}
	if !strings.Contains(table.String(), "after: failed money_conserved") {
		t.Errorf("the comparison does not give the reason:\n%s", table.String())
	}
	folder := filepath.Join(t.TempDir(), "new")
	if err := Save(folder, results...); err != nil {
		t.Fatal(err)
	}
	texts := map[string]string{"comparison": table.String()}
	for _, name := range []string{ResultFile, PageFile} {
		text, err := os.ReadFile(filepath.Join(folder, name))
		if err != nil {
			t.Fatal(err)
		}
		texts[name] = string(text)
	}
	for name, text := range texts {
		if strings.Contains(text, "14,820") || strings.Contains(text, "14820") {
			t.Errorf("the %s contains a figure of the failed run", name)
		}
		if !strings.Contains(text, "780") {
			t.Errorf("the %s lacks a figure of the successful run", name)
		}
	}
	if none := (&Result{Figures: results[0].Figures}).checked(); none.Figures != nil {
		t.Error("a run without checks has figures")
	}
}

// Load rejects other files, and says what it needs.
func TestLoadRefuses(t *testing.T) {
	other := filepath.Join(t.TempDir(), "other.json")
	for text, says := range map[string]string{"{}": "give the result.json that --out wrote", "nothing": "is not a result of bench"} {
		if err := os.WriteFile(other, []byte(text), 0o644); err != nil {
			t.Fatal(err)
		}
		if _, err := Load(other); err == nil || !strings.Contains(err.Error(), says) {
			t.Errorf("%q: %v", text, err)
		}
	}
}

// The names of close events are on different lines, so that they don't overlap. If there is no
// room, only the name is left out: the event keeps its mark, and its row in the table.
func TestNamesOfEventsStandApart(t *testing.T) {
	events := []Event{
		{At: 0, What: "kill"}, {At: 1, What: "handover"}, {At: 6, What: "its mark would cross the name below"},
		{At: 50, What: "kill"}, {At: 50, What: "return"}, {At: 50, What: "move"}, {At: 50, What: "night"}, {At: 50, What: "noon"}, {At: 50, What: "morning"},
	}
	line, lines := namesApart(events, 100)
	if want := []int{0, 1, 2, 0, 1, 2, 3, 4, -1}; !slices.Equal(line, want) || lines != 5 {
		t.Errorf("got the lines %v of %d, want %v", line, lines, want)
	}
}

// A saved result keeps the names by which older ones are matched. Only reports show the labels.
func TestLabelsAreNotSaved(t *testing.T) {
	folder := t.TempDir()
	if err := Save(folder, loaded(t, "before")...); err != nil {
		t.Fatal(err)
	}
	for name, want := range map[string]string{ResultFile: "to keep 4 kB on the disk", PageFile: "disk sync of 4 kB"} {
		if text, err := os.ReadFile(filepath.Join(folder, name)); err != nil || !bytes.Contains(text, []byte(want)) {
			t.Errorf("%s lacks %q: %v", name, want, err)
		}
	}
}
