//go:build unix

package sql

import (
	"flag"
	"fmt"
	"math"
	"os/exec"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/ncruces/go-sqlite3"
)

var (
	tpchScale   = flag.Float64("tpch.scale", 0.02, "the size of BenchmarkTPCH's data; 1 is six million lines")
	tpchQueries = flag.String("tpch.queries", "", "the numbers of BenchmarkTPCH's queries, with commas; all by default")
	tpchExplain = flag.Bool("tpch.explain", false, "print the plans of BenchmarkTPCH")
)

func processorTime() time.Duration {
	var u syscall.Rusage
	must(0, syscall.Getrusage(syscall.RUSAGE_SELF, &u))
	return time.Duration(u.Utime.Nano() + u.Stime.Nano())
}

// A virtual machine's speed changes within seconds. So a ratio compares times that were taken one
// after the other, and the median of several rounds counts.
const (
	tpchRounds = 5
	tpchRuns   = 2 // of a query in a round; the first warms the caches
	tpchLong   = 2 // seconds; a query that takes longer runs in only one round
)

// timings has the seconds that a query took in each round.
type timings []float64

func (t *timings) measure(seconds func() float64) {
	if len(*t) > 0 && (*t)[0] > tpchLong {
		*t = append(*t, (*t)[0])
	} else {
		*t = append(*t, seconds())
	}
}

func (t *timings) run(query func()) {
	t.measure(func() float64 {
		best := math.Inf(1)
		for range tpchRuns {
			start := processorTime()
			query()
			if best = min(best, (processorTime() - start).Seconds()); best > tpchLong {
				break
			}
		}
		return best
	})
}

func (t timings) ratio(to timings) float64 {
	if max(t[0], to[0]) > tpchLong {
		return t[0] / to[0]
	}
	ratios := make([]float64, len(t))
	for i := range t {
		ratios[i] = t[i] / to[i]
	}
	return median(ratios)
}

func median(list []float64) float64 {
	list = slices.Sorted(slices.Values(list))
	return (list[(len(list)-1)/2] + list[len(list)/2]) / 2
}

// programSeconds returns the processor time of a query in the program sqlite3.
func programSeconds(b *testing.B, file, query string) float64 {
	cmd := exec.Command("sqlite3", "-readonly", "-init", "/dev/null", file)
	cmd.Stdin = strings.NewReader("pragma cache_size=-160000;\n.timer on\n" + strings.Repeat(query+";\n", tpchRuns))
	best := math.Inf(1)
	for line := range strings.Lines(string(must(cmd.Output()))) {
		var wall, user, system float64
		if _, err := fmt.Sscanf(line, "Run Time: real %f user %f sys %f", &wall, &user, &system); err == nil {
			best = min(best, user+system)
		}
	}
	if math.IsInf(best, 1) {
		b.Fatal("sqlite3 printed no time")
	}
	return best
}

// BenchmarkTPCH compares processor times with those of SQLite on its own tables: of the library
// that we embed, and of the program sqlite3, which is compiled from C, if it is installed.
func BenchmarkTPCH(b *testing.B) {
	tables := func() []*tradeTable { return trade(*tpchScale) }
	b.Run("indexes", func(b *testing.B) { compareWithSQLite(b, tables(), true) })
	b.Run("keys", func(b *testing.B) { compareWithSQLite(b, tables(), false) })
}

func compareWithSQLite(b *testing.B, tables []*tradeTable, indexed bool) {
	g, file := tradeGroup(b, tables, indexed), filepath.Join(b.TempDir(), "trade.db")
	must(0, g.store.Flush())
	db := must(sqlite3.Open(file))
	defer db.Close()
	must(0, db.Exec("pragma cache_size=-160000; "+strings.Join(tradeScript(tables, indexed), ";")))
	_, missing := exec.LookPath("sqlite3")
	runtime.GC() // of the generated rows
	times := make([]struct{ own, library, program timings }, len(tradeQueries))
	for b.Loop() {
		for n := range tpchRounds * len(times) {
			i := n % len(times)
			if *tpchQueries != "" && !slices.Contains(strings.Split(*tpchQueries, ","), fmt.Sprint(i+1)) {
				continue
			}
			t, query := &times[i], tradeQueries[i]
			var got, want []string
			first := t.own == nil
			t.own.run(func() { got = g.lines(query, Options{}) })
			t.library.run(func() { want = plainRows(db, query) })
			if first && !sameRows(got, want) {
				b.Fatalf("query %d:\n got %.300s\nwant %.300s", i+1, fmt.Sprint(got), fmt.Sprint(want))
			}
			if missing == nil {
				t.program.measure(func() float64 { return programSeconds(b, file, query) })
			}
		}
	}
	ratios := map[string][]float64{}
	fmt.Println("\nquery       ms  library ms   ratio  program ms   ratio")
	for i, t := range times {
		if t.own == nil {
			continue
		}
		ratios["library"] = append(ratios["library"], t.own.ratio(t.library))
		fmt.Printf("%5d %8.1f %11.1f %7.2f", i+1, median(t.own)*1000, median(t.library)*1000, t.own.ratio(t.library))
		if missing == nil {
			ratios["program"] = append(ratios["program"], t.own.ratio(t.program))
			fmt.Printf(" %11.1f %7.2f", median(t.program)*1000, t.own.ratio(t.program))
		}
		if fmt.Println(); *tpchExplain {
			fmt.Println(g.answer("explain", tradeQueries[i]))
		}
	}
	for name, list := range ratios {
		b.ReportMetric(median(list), "median/"+name)
		b.ReportMetric(slices.Max(list), "max/"+name)
	}
}
