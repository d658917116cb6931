package calls

import (
	"cmp"
	"crypto/sha256"
	"fmt"
	"maps"
	"math"
	"math/bits"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/engine"
)

const (
	// maxNames limits the names of each kind. The first labelledNames are never evicted, and only they
	// appear in metrics, so that changing statements can't create ever more series.
	maxNames      = 500
	labelledNames = 100
	// maxCodes limits the codes of one name, because a caller's own steps can make up any.
	maxCodes = 32
	// Bucket i counts the times below 2^i microseconds. The last one begins at about a minute.
	buckets = 28

	// A transaction delays all others of its group, so it is slow sooner than a read.
	slowTransaction = 10 * time.Millisecond
	slowRead        = 100 * time.Millisecond
)

// These stand for names, codes and values. No procedure or code has parentheses.
const (
	Steps   = "(steps)"
	Hidden  = "(hidden)"
	imports = "(import)"
	writes  = "(execute)"
	other   = "(other)"
)

// Kind says how a call ran.
type Kind uint8

// The kinds of calls.
const (
	Transaction Kind = iota
	Query
	SQL
	kinds
)

func (k Kind) String() string { return [kinds]string{"transaction", "query", "sql"}[k] }

// Table has the statistics of one replica. It is safe for concurrent use.
type Table struct {
	opened time.Time
	now    func() time.Time
	period atomic.Pointer[period]
}

// period has all that was counted since a reset.
type period struct {
	since time.Time
	names [kinds]atomic.Pointer[map[string]*counters] // a map is replaced, and never changed

	mu           sync.Mutex
	rest         [kinds]Totals // of the evicted names
	evicted      uint64
	aborts, slow recent
	near         []nearCall
}

// counters are those of one name.
type counters struct {
	kind            Kind
	name, statement string
	labelled        bool

	nanos, rows, maxNanos atomic.Uint64
	share                 atomic.Uint64 // a float's bits, which have the same order
	times                 [buckets]atomic.Uint64

	// period.mu guards these.
	aborts map[string]uint64
	faded  uint64 // the part of nanos that no longer protects it from eviction
}

// New returns an empty table. now dates what it shows.
func New(now func() time.Time) *Table {
	t := &Table{opened: time.Now(), now: now}
	t.period.Store(t.newPeriod())
	return t
}

func (t *Table) newPeriod() *period {
	p := &period{since: t.now()}
	for k := range kinds {
		p.names[k].Store(&map[string]*counters{})
		p.rest[k] = Totals{Kind: k.String(), Name: other}
	}
	return p
}

// Nanos implements engine.Observer.
func (t *Table) Nanos() int64 { return int64(time.Since(t.opened)) }

// Executed implements engine.Observer.
func (t *Table) Executed(x *engine.Execution) {
	name := cmp.Or(x.Program.Name, Steps)
	if x.Program.ImportsInto() != nil {
		name = imports
	} else if x.Program.IsSQL() {
		name = writes
	}
	t.Add(Transaction, name, x, nil)
}

// Add counts a call of a procedure, or of a statement's shape. A read has the id of its request.
func (t *Table) Add(kind Kind, name string, x *engine.Execution, request []byte) {
	p, nanos := t.period.Load(), uint64(max(x.Nanos, 0))
	c := (*p.names[kind].Load())[name]
	if c == nil {
		c = p.insert(kind, name)
	}
	c.times[min(bits.Len64(nanos/1000), buckets-1)].Add(1)
	c.nanos.Add(nanos)
	c.rows.Add(x.Used.Rows)
	raise(&c.maxNanos, nanos)
	raise(&c.share, math.Float64bits(x.Used.Share))
	slow := time.Duration(nanos) >= slowRead || kind == Transaction && time.Duration(nanos) >= slowTransaction
	near := x.Used.Share >= nearShare && kind != SQL && name != Steps && name != imports && name != writes
	if x.Abort == nil && !slow && !near {
		return
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	now := t.now()
	if x.Abort != nil {
		c.countAbort(x.Abort.Code)
		p.aborts.add(c, x, request, now)
	}
	if slow {
		p.slow.add(c, x, request, now)
	}
	if near {
		p.noteNear(nearCall{c.name, x.Schema, now})
	}
}

func raise(highest *atomic.Uint64, n uint64) {
	for old := highest.Load(); n > old && !highest.CompareAndSwap(old, n); {
		old = highest.Load()
	}
}

func (c *counters) countAbort(code string) {
	if len(c.aborts) >= maxCodes && c.aborts[code] == 0 && !slices.Contains(systemCodes, code) {
		code = other
	}
	c.aborts[code]++
}

func (p *period) insert(kind Kind, name string) *counters {
	p.mu.Lock()
	defer p.mu.Unlock()
	names := maps.Clone(*p.names[kind].Load())
	if c := names[name]; c != nil {
		return c
	}
	if len(names) == maxNames {
		p.evict(names)
	}
	key := strings.Clone(name)
	c := &counters{kind: kind, name: key, labelled: len(names) < labelledNames, aborts: map[string]uint64{}}
	if kind == SQL {
		c.name, c.statement = fmt.Sprintf("%.6x", sha256.Sum256([]byte(key))), key
	}
	names[key] = c
	p.names[kind].Store(&names)
	return c
}

// evict merges the tenth of the names that took the least time of late. A call that ends at this very
// moment may go uncounted.
func (p *period) evict(names map[string]*counters) {
	weights := map[string]uint64{}
	for key, c := range names {
		if !c.labelled {
			weights[key] = c.nanos.Load() - c.faded
			c.faded += weights[key] / 10
		}
	}
	for _, key := range slices.SortedFunc(maps.Keys(weights), func(a, b string) int { return cmp.Compare(weights[a], weights[b]) })[:maxNames/10] {
		p.rest[names[key].kind].add(names[key].totals().asOther())
		p.evicted++
		delete(names, key)
	}
}
