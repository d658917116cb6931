package sql

import (
	"flag"
	"fmt"
	"math"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/ncruces/go-sqlite3"

	"lockstep/engine"
	"lockstep/engine/keyspace"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

var planSeeds = flag.Int("plan.seeds", 4, "the number of tables on which chosen plans are compared with all others")

// Work is counted in steps of a scan.
const (
	searchWork          = 7  // to find a key in the store
	instructionsPerWork = 10 // of SQLite
	// statementWork is for binding, starting and ending a statement, whatever its plan.
	statementWork = 100
)

// meter counts the work in a store.
type meter struct {
	keyspace.Reader
	work int
}

func (m *meter) Get(key, dst []byte) ([]byte, bool, error) {
	m.work += searchWork
	return m.Reader.Get(key, dst)
}

func (m *meter) NewIter(low, high []byte) keyspace.Iterator {
	m.work += searchWork
	return meteredIterator{m.Reader.NewIter(low, high), m}
}

type meteredIterator struct {
	keyspace.Iterator
	meter *meter
}

func (it meteredIterator) Next() bool {
	it.meter.work++
	return it.Iterator.Next()
}

func (it meteredIterator) Prev() bool {
	it.meter.work++
	return it.Iterator.Prev()
}

// measured is one execution of a statement.
type measured struct {
	lines []string
	work  int
}

// measure runs a statement, with the planner's own choice unless one is made.
func (g *group) measure(request *Request, forced choice) (m measured) {
	store := &meter{Reader: g.store}
	view := must(engine.OpenView(store, g.machine.Compiled(), g.env))
	rows := must(g.pool.Query(view, request, Options{}))
	defer rows.Close()
	rows.run.choice = forced
	must(0, rows.start(request))
	store.work = 0
	for rows.Next() {
		m.lines = append(m.lines, string(value.AppendJSON(nil, value.OfList(rows.Values()))))
	}
	must(0, rows.Err())
	m.work = statementWork + store.work + rows.run.statement.Status(sqlite3.STMTSTATUS_VM_STEP, true)/instructionsPerWork
	return m
}

var skewedColumns = []string{"id", "tenant", "a", "b", "c", "name"}

// skewedTable has random indexes, and columns that are even, skewed, or follow the key.
func skewedTable(rng *rand.Rand) *tradeTable {
	count := 500 << rng.IntN(5)
	spread := func() func(int) int {
		values := []int{2, 8, 50, 1000}[rng.IntN(4)]
		return []func(int) int{
			func(int) int { return rng.IntN(values) },
			func(int) int { return int(float64(values) * math.Pow(rng.Float64(), 6)) },
			func(int) int { return rng.IntN(values) * (rng.IntN(20) / 19) },
			func(i int) int { return i * values / count },
		}[rng.IntN(4)]
	}
	tenant, a, b, c, name := spread(), spread(), spread(), spread(), spread()
	key := []string{"id", "tenant, id", "tenant, id", "tenant, a, id"}[rng.IntN(4)]
	t := filled("t", "id int, tenant int, a int, b int, c int, name string, amount int", key, count, func(i int) []any {
		return []any{i, tenant(i), a(i), b(i), c(i), fmt.Sprintf("n%03d", name(i)), i % 97}
	})
	for range 2 + rng.IntN(3) {
		var columns []string
		if rng.IntN(2) == 0 {
			columns = append(columns, "tenant")
		}
		for _, at := range rng.Perm(4)[:1+rng.IntN(2)] {
			columns = append(columns, skewedColumns[2+at])
		}
		if link := strings.Join(columns, ", "); !slices.Contains(t.links, link) {
			t.links = append(t.links, link)
		}
	}
	return t
}

// skewedStatement takes its form from one source and its values from another, so that a text recurs with other params.
func skewedStatement(t *tradeTable, form, values *rand.Rand) *Request {
	r, withParams := &Request{}, form.IntN(2) == 0
	write := func(x any) string {
		v, literal := value.OfString(fmt.Sprint(x)), fmt.Sprintf("'%v'", x)
		if n, ok := x.(int); ok {
			v, literal = value.OfInt(int64(n)), fmt.Sprint(n)
		}
		if !withParams {
			return literal
		}
		r.Positional = append(r.Positional, v)
		return "?"
	}
	conditions := []string{"true"}
	for at, column := range skewedColumns {
		if form.IntN(4) > 0 && (column != "tenant" || form.IntN(2) == 0) {
			continue
		}
		x := t.rows[values.IntN(len(t.rows))][at]
		other := x
		for tries := 0; other == x && tries < 100; tries++ { // so it is often a rare value
			other = t.rows[values.IntN(len(t.rows))][at]
		}
		if values.IntN(2) == 0 {
			x, other = other, x
		}
		switch kind := form.IntN(7); {
		case kind == 0:
			column += " >= " + write(x)
		case kind == 1:
			column += " between " + write(x) + " and " + write(other)
		case kind == 2:
			column += " in (" + write(x) + ", " + write(other) + ")"
		case kind == 3 && column == "name":
			column += " like " + write(x.(string)[:3]+"%")
		default:
			column += " = " + write(x)
		}
		conditions = append(conditions, column)
	}
	forms := []string{
		"select * FROM", "select count(*) FROM", "select sum(amount) FROM", "select max(X) FROM", "select distinct X FROM",
		"select X, sum(amount) FROM group by X", "select X, sum(amount) s FROM group by X order by s, X limit ",
		"select * FROM order by X, id", "select * FROM order by X, id limit ", "select X, amount * 0 FROM order by X desc limit ",
	}
	parts := strings.NewReplacer("FROM", "from t where "+strings.Join(conditions, " and "), "X", skewedColumns[form.IntN(len(skewedColumns))])
	r.Text = parts.Replace(forms[form.IntN(len(forms))])
	if strings.HasSuffix(r.Text, "limit ") {
		r.Text += write([]int{1, 10, 50, 2000}[values.IntN(4)])
	}
	return r
}

func TestTheChosenPlanCostsAtMostThreeTimesTheBest(t *testing.T) {
	for seed := range uint64(*planSeeds) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			t.Parallel()
			rng := rand.New(rand.NewPCG(seed, 0))
			table := skewedTable(rng)
			g := tradeGroup(t, []*tradeTable{table}, true)
			must(g.pool.samples.of(g.view, g.view.Compiled().Table("t"))) // all statements share this work
			t.Logf("%d rows, key %q, indexes %q", len(table.rows), table.key, table.links)
			for i := range uint64(30) {
				g.comparePlans(skewedStatement(table, rand.New(rand.NewPCG(seed, 1+i/2)), rng))
			}
		})
	}
}

// comparePlans runs a statement with the key and with each index. All must give the same rows.
func (g *group) comparePlans(request *Request) {
	free, plan := g.measure(request, choice{}), g.planOf(request, Options{})
	best, chosen := math.MaxInt, free.work
	for _, x := range append([]*schema.Index{nil}, g.view.Compiled().Table("t").Indexes...) {
		forced := g.measure(request, choice{made: true, index: x})
		if !strings.Contains(request.Text, "order by") {
			slices.Sort(free.lines)
			slices.Sort(forced.lines)
		}
		if !slices.Equal(free.lines, forced.lines) {
			g.Errorf("%s %v has other rows with the index %v", request.Text, request.Positional, x)
		}
		best = min(best, forced.work)
		if x == nil && !strings.Contains(plan, "by index") || x != nil && strings.Contains(plan, x.Name) {
			chosen = forced.work
		}
	}
	// A trial may go about as far with each of five plans as with the best.
	if chosen > 3*best || free.work-chosen > 5*best {
		g.Errorf("%s %v costs %d, and %d with its trial, but the best plan %d: %s", request.Text, request.Positional, chosen, free.work, best, plan)
	}
}
