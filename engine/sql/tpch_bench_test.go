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

// Each query runs this often, or once if it takes over a second. The shortest time counts.
const tpchRuns = 7

func shortest(run func()) float64 {
	best := math.Inf(1)
	for range tpchRuns {
		start := processorTime()
		run()
		if best = min(best, (processorTime() - start).Seconds()); best > 1 {
			break
		}
	}
	return best
}

// programSeconds returns the processor time of a query in the program sqlite3.
func programSeconds(b *testing.B, file, query string, runs int) float64 {
	cmd := exec.Command("sqlite3", "-readonly", "-init", "/dev/null", file)
	cmd.Stdin = strings.NewReader("pragma cache_size=-160000;\n.timer on\n" + strings.Repeat(query+";\n", runs))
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
	ratios := map[string][]float64{}
	for b.Loop() {
		fmt.Println("\nquery   rows       ms  library ms   ratio  program ms   ratio")
		for i, query := range tradeQueries {
			if *tpchQueries != "" && !slices.Contains(strings.Split(*tpchQueries, ","), fmt.Sprint(i+1)) {
				continue
			}
			var got, want []string
			own := shortest(func() { got = g.lines(query, Options{}) })
			library := shortest(func() { want = plainRows(db, query) })
			if !sameRows(got, want) {
				b.Fatalf("query %d:\n got %.300s\nwant %.300s", i+1, fmt.Sprint(got), fmt.Sprint(want))
			}
			ratios["library"] = append(ratios["library"], own/library)
			fmt.Printf("%5d %6d %8.1f %11.1f %7.2f", i+1, len(got), own*1000, library*1000, own/library)
			if missing == nil {
				runs := tpchRuns
				if library > 1 {
					runs = 1
				}
				program := programSeconds(b, file, query, runs)
				ratios["program"] = append(ratios["program"], own/program)
				fmt.Printf(" %11.1f %7.2f", program*1000, own/program)
			}
			if fmt.Println(); *tpchExplain {
				fmt.Println(g.answer("explain", query))
			}
		}
	}
	for name, list := range ratios {
		slices.Sort(list)
		b.ReportMetric((list[(len(list)-1)/2]+list[len(list)/2])/2, "median/"+name)
		b.ReportMetric(slices.Max(list), "max/"+name)
	}
}
