package calls

import (
	"fmt"
	"maps"
	"sync"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
	"go.uber.org/goleak"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/program"
	"lockstep/router/client"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func merged(t *Table) client.CallStatistics { return Merge("g", []Report{t.Report("n1", false)}) }

func TestEndlessNamesAndCodesStayBounded(t *testing.T) {
	table := New(time.Now)
	for i := range 3 * maxNames {
		x := engine.Execution{Nanos: 1000, Abort: &program.Abort{Code: fmt.Sprint("code", i)}}
		table.Add(Query, Steps, &x, nil)
		if i == 2*labelledNames {
			x.Nanos = int64(time.Second)
		}
		table.Add(SQL, fmt.Sprint("select c", i), &x, nil)
	}
	s, total := merged(table), uint64(0)
	for _, c := range s.Calls {
		if total += c.Calls; len(c.Aborts) > maxCodes+1 {
			t.Errorf("%s has %d codes", c.Name, len(c.Aborts))
		}
	}
	if total != 6*maxNames || len(s.Calls) > maxNames+2 || s.Evicted != 2*maxNames || len(table.period.Load().aborts) != maxRecent {
		t.Errorf("%d calls under %d names, %d evicted", total, len(s.Calls), s.Evicted)
	}
	if s.Calls[0].Statement != "select c200" || len(s.Slow) != 1 {
		t.Errorf("the slow statement is lost: %+v, %+v", s.Calls[0], s.Slow)
	}
	registry := prometheus.NewPedanticRegistry()
	registry.MustRegister(Collector(maps.All(map[string]*Table{"g": table})))
	families, err := registry.Gather()
	if err != nil || len(families) != 4 {
		t.Fatal(len(families), err)
	}
	for _, f := range families {
		if len(f.Metric) != labelledNames+2 {
			t.Errorf("%s has %d series", f.GetName(), len(f.Metric))
		}
	}
}

func TestAFrequentAbortLeavesRoomForARareOne(t *testing.T) {
	table := New(time.Now)
	table.Add(Query, "p", &engine.Execution{Nanos: 50e6, Abort: &program.Abort{Code: "rare"}}, []byte("first"))
	var callers sync.WaitGroup
	for range 4 {
		callers.Go(func() {
			for range 250 {
				table.Add(Query, "p", &engine.Execution{Nanos: 1e6, Abort: &program.Abort{Code: "frequent"}}, nil)
			}
		})
	}
	callers.Wait()
	s := merged(table)
	if len(s.Aborts) != maxAlike+1 || s.Aborts[maxAlike].ID != "first" {
		t.Errorf("%+v", s.Aborts)
	}
	if c := s.Calls[0]; c.Aborts["frequent"] != 1000 || c.TotalMillis != 1050 || c.MaxMillis != 50 || c.P99Millis < 0.9 || c.P99Millis > 1.1 {
		t.Errorf("%+v", c)
	}
}

func TestANoticeEnds(t *testing.T) {
	now := time.Now()
	table := New(func() time.Time { return now })
	for name, share := range map[string]float64{"far": 0.79, "near": 0.8, Steps: 1} {
		table.Add(Query, name, &engine.Execution{Schema: 1, Used: program.Usage{Share: share}}, nil)
	}
	present, changed := table.Troubles("g", 1), table.Troubles("g", 2)
	now = now.Add(nearFor)
	if later := table.Troubles("g", 1); len(present) != 1 || changed != nil || later != nil {
		t.Errorf("now %v, with a new schema %v, a day later %v", present, changed, later)
	}
}

func TestCountingAllocatesNothing(t *testing.T) {
	table := New(time.Now)
	for _, abort := range []*program.Abort{nil, {Code: "c", Step: "steps[0]", Message: "m"}} {
		if n := testing.AllocsPerRun(1000, func() {
			table.Add(Transaction, "p", &engine.Execution{ID: entry.ID{Session: 1, Counter: 1}, Abort: abort}, nil)
		}); n != 0 {
			t.Errorf("%v allocations with the abort %v", n, abort)
		}
	}
}

// BenchmarkQueries counts one procedure from all cores.
func BenchmarkQueries(b *testing.B) {
	table := New(time.Now)
	b.ReportAllocs()
	b.RunParallel(func(pb *testing.PB) {
		for pb.Next() {
			began := table.Nanos()
			table.Add(Query, "balance", &engine.Execution{Used: program.Usage{Rows: 1}, Nanos: table.Nanos() - began}, nil)
		}
	})
}
