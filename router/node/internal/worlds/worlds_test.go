package worlds

import (
	"flag"
	"fmt"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"

	"go.uber.org/goleak"
)

// briefSeeds are enough for each route to succeed, and to find each planted bug.
const briefSeeds = 15

var (
	seeds    = flag.Int("worlds.seeds", briefSeeds, "run the seeds from 1 to this one")
	onlySeed = flag.Int("worlds.seed", 0, "run only this seed, and show all its requests")
)

func TestMain(m *testing.M) {
	slog.SetDefault(slog.New(slog.NewTextHandler(os.Stderr, &slog.HandlerOptions{Level: slog.LevelError})))
	goleak.VerifyTestMain(m,
		// These stop later than their server, or never.
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.updateServerDate.func1"),
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.(*workerPool).Start.func2"))
}

// pairs is the number of seeds that run at once. A seed waits for the disk much of the time.
const pairs = 2

func TestSlowTwoWorldsGiveATenantTheSameAnswers(t *testing.T) {
	t.Parallel()
	first, last := 1, *seeds
	if *onlySeed != 0 {
		first, last = *onlySeed, *onlySeed
	}
	counts := &tally{sent: map[string]int{}, succeeded: map[string]int{}}
	runSeeds(t, first, last, counts)
	if !t.Failed() && counts.seeds.Load() >= briefSeeds {
		counts.check(t)
	}
}

func runSeeds(t *testing.T, first, last int, counts *tally) {
	routes := readRoutes(t)
	var running sync.WaitGroup
	defer running.Wait()
	for i := range min(pairs, last-first+1) {
		alone, shared := startWorld(t), startWorld(t)
		running.Go(func() {
			for seed := first + i; seed <= last && !t.Failed(); seed += pairs {
				t.Run(fmt.Sprint("seed ", seed), func(t *testing.T) {
					tr := &trial{t: t, seed: seed, routes: routes, tally: counts, alone: alone, shared: shared}
					tr.run()
					counts.seeds.Add(1)
				})
			}
		})
	}
}

// A node keeps prepared statements for all its callers.
func TestARefusalDoesNotShowWhetherAStatementIsNew(t *testing.T) {
	t.Parallel()
	w := startPlainWorld(t)
	r := request{by: bolt.users()[0], verb: "POST", path: "execute", query: "dry_run=true",
		body: `{"statements": [{"sql": "select tenant, n from memos union all select tenant, user from members order by 1, 2"}]}`}
	for range 2 {
		if got := w.send(r); !strings.HasSuffix(got.field("detail"), "read: [members]") {
			t.Errorf("the refusal names another table than the first by name: %s", got)
		}
	}
}

// tally counts bolt's requests by route. Equal refusals would prove little.
type tally struct {
	seeds           atomic.Int64
	mu              sync.Mutex
	sent, succeeded map[string]int
}

// leastSuccessPercent leaves room for the requests that name the other tenant or come from a former member.
const leastSuccessPercent = 70

func (c *tally) add(r request, got answer) {
	if r.by.tenant != bolt {
		return
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	c.sent[r.route]++
	if got.succeeded() {
		c.succeeded[r.route]++
	}
}

func (c *tally) check(t *testing.T) {
	sent, succeeded := 0, 0
	for _, name := range slices.Sorted(maps.Keys(generators)) {
		t.Logf("%-24s %6d of %6d succeeded", name, c.succeeded[name], c.sent[name])
		switch refused := generators[name].refused; {
		case refused && c.succeeded[name] > 0:
			t.Errorf("%s now serves users: give it stories", name)
		case !refused && c.succeeded[name] == 0:
			t.Errorf("%s never succeeded: mend its stories", name)
		}
		sent += c.sent[name]
		succeeded += c.succeeded[name]
	}
	t.Logf("%d of %d requests succeeded", succeeded, sent)
	if 100*succeeded < leastSuccessPercent*sent {
		t.Errorf("less than %d%% of the requests succeeded", leastSuccessPercent)
	}
}
