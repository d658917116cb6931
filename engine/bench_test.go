package engine

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"strconv"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/store"
	"lockstep/engine/value"
)

// manyRows is the size of the large table of BenchmarkRows. Ten million rows exceed every
// cache.
var manyRows = flag.Int("rows", 1_000_000, "rows of the large table of BenchmarkRows")

// benchStore adapts a store on a real disk to the machine.
type benchStore struct{ *store.Store }

func (s benchStore) NewIter(lo, hi []byte) keyspace.Iterator { return s.Store.NewIter(lo, hi) }
func (s benchStore) NewBatch() keyspace.Batch                { return s.Store.NewBatch() }

// benchBank is a machine with the bank's schema and accounts acc0, acc1, …
type benchBank struct {
	*Machine
	b        *testing.B
	accounts int
	rng      *rand.Rand
	counter  uint64
	sequence uint64
	transfer *program.Program
}

const benchSession = 0xbe7c4

func newBenchBank(b *testing.B, accounts int) *benchBank {
	env := newEnv(b)
	// As in a real node (package router/node/config). The cache includes the memtables.
	const memTable = 32 << 20
	cache := store.NewCache(64<<20 + 3*memTable)
	b.Cleanup(cache.Close)
	st, err := store.Open(store.Options{Dir: b.TempDir(), FS: vfs.Default, MemTableBytes: memTable, Cache: cache, TableEnd: TableEnd, AppendOnly: AppendOnly()})
	if err != nil {
		b.Fatal(err)
	}
	b.Cleanup(func() { _ = st.Close() })
	m, err := Open(benchStore{st}, Options{Local: benchSession, Env: env})
	if err != nil {
		b.Fatal(err)
	}
	bank := &benchBank{Machine: m, b: b, accounts: accounts, rng: rand.New(rand.NewPCG(1, uint64(accounts)))}
	text, err := os.ReadFile("../testdata/bank/schema.yaml")
	if err != nil {
		b.Fatal(err)
	}
	doc, problems := schema.Parse(text)
	if problems != nil {
		b.Fatal(problems)
	}
	bank.apply(entry.Encode(&entry.Schema{Document: doc.Canonical(), TimeMillis: 1}))
	bank.apply(entry.Encode(&entry.Feed{TimeMillis: 1})) // with row changes in the feed, as in production
	i, _ := m.compiled.Procedure("transfer")
	bank.transfer = m.compiled.Procs[i]
	bank.load()
	return bank
}

// load writes the accounts directly into the store, in key order, as a snapshot would.
func (p *benchBank) load() {
	t := p.compiled.Table("accounts")
	var k, v []byte
	p.loadEach(t, func(key []value.Value, row value.Value) {
		k, v = keyspace.AppendRowKey(k[:0], t, key), keyspace.AppendRow(v[:0], t, 1, row)
		p.batch.Set(k, v)
	})
	for _, x := range t.Indexes {
		p.loadEach(t, func(key []value.Value, row value.Value) {
			k, v = keyspace.AppendIndexKey(k[:0], x, key, row), keyspace.AppendTuple(v[:0], key)
			p.batch.Set(k, v)
		})
	}
}

// loadEach calls set for the accounts in the order of their names, and commits.
func (p *benchBank) loadEach(t *schema.Table, set func(key []value.Value, row value.Value)) {
	key, done := make([]value.Value, 1), 0
	var from func(first int)
	from = func(first int) {
		for i := first; i < min(first+10, p.accounts); i++ {
			key[0] = value.OfString("acc" + strconv.Itoa(i))
			set(key, p.account(t, key[0], 1_000_000))
			if done++; done%10_000 == 0 || done == p.accounts {
				if err := p.batch.Commit(); err != nil {
					p.b.Fatal(err)
				}
				p.batch.Reset()
			}
			if i > 0 {
				from(10 * i)
			}
		}
	}
	from(0)
}

func (p *benchBank) account(t *schema.Table, id value.Value, balance int64) value.Value {
	fields := make([]value.Value, len(t.Columns)+1)
	set := func(name string, v value.Value) {
		i, _ := t.Column(name)
		fields[i] = v
	}
	set("id", id)
	set("owner", value.OfString("owner"))
	set("balance", value.OfInt(balance))
	fields[t.RevisionIndex()] = value.OfInt(int64(p.revision))
	return value.OfObject(t.RowType.Shape, fields)
}

func (p *benchBank) apply(cmd []byte) {
	if err := p.Apply(entry.Raw{Index: p.index + 1, Cmd: cmd}); err != nil {
		p.b.Fatal(err)
	}
	if _, err := p.Commit(); err != nil {
		p.b.Fatal(err)
	}
}

// entry returns an entry of n transfers between random accounts.
func (p *benchBank) entry(n int) []byte {
	p.sequence++
	b := entry.Batch{
		Origin: entry.Origin{Proposer: benchSession, Sequence: p.sequence}, TimeMillis: 1 + int64(p.sequence),
		SchemaVersion: p.schema,
	}
	proc, _ := p.compiled.Procedure("transfer")
	for range n {
		from, to := p.rng.IntN(p.accounts), p.rng.IntN(p.accounts)
		doc := fmt.Sprintf(`{"procedure": "transfer", "params": {"from": "acc%d", "to": "acc%d", "amount": 1}}`, from, to)
		typed, refusal := program.ParseTransaction([]byte(doc), p.compiled)
		if refusal != nil {
			p.b.Fatal(refusal)
		}
		p.counter++
		b.Items = append(b.Items, entry.Item{ID: entry.ID{Session: benchSession, Counter: p.counter}, Proc: int32(proc), Params: typed.Params})
	}
	return entry.AppendBatch(nil, &b)
}

const benchEntry = 1000

// measure applies n transfers in entries of a given size and returns the time they took.
func (p *benchBank) measure(n, size int, apply func([]byte)) time.Duration {
	var took time.Duration
	const ahead = 32
	for done := 0; done < n; {
		var cmds [][]byte
		for ; done < n && len(cmds) < ahead; done += size {
			cmds = append(cmds, p.entry(size))
		}
		start := time.Now()
		for _, cmd := range cmds {
			apply(cmd)
		}
		took += time.Since(start)
	}
	return took
}

// BenchmarkRows compares 100,000 accounts with a table that is larger than the caches.
// The target for ten million accounts is 0.5 of the throughput. The two tables take
// turns, so that other load on the machine affects both.
func BenchmarkRows(b *testing.B) {
	small, large := newBenchBank(b, 100_000), newBenchBank(b, *manyRows)
	small.measure(100_000, benchEntry, small.apply)
	large.measure(100_000, benchEntry, large.apply)
	var few, many time.Duration
	for done := 0; b.Loop(); done++ { // with Loop, the tables are loaded only once
		if done%(32*benchEntry) != 0 {
			continue
		}
		few += small.measure(32*benchEntry, benchEntry, small.apply)
		many += large.measure(32*benchEntry, benchEntry, large.apply)
	}
	n := float64((b.N + 32*benchEntry - 1) / (32 * benchEntry) * 32 * benchEntry)
	b.ReportMetric(n/few.Seconds(), "tx/s-100k-rows")
	b.ReportMetric(n/many.Seconds(), "tx/s-large")
	b.ReportMetric(few.Seconds()/many.Seconds(), "ratio")
	b.ReportMetric(0, "ns/op")
}

// BenchmarkLanguageToNative compares a transfer as a procedure with the same transfer in
// Go against the engine's store. The target is 0.6 of the native throughput. Both record
// outcomes and digests; their entries alternate.
func BenchmarkLanguageToNative(b *testing.B) {
	bank := newBenchBank(b, 100_000)
	bank.measure(100_000, benchEntry, bank.apply)
	var language, native time.Duration
	b.ResetTimer()
	for done := 0; done < b.N; done += 8 * benchEntry {
		language += bank.measure(8*benchEntry, benchEntry, bank.apply)
		native += bank.measure(8*benchEntry, benchEntry, bank.applyNatively)
	}
	n := float64((b.N + 8*benchEntry - 1) / (8 * benchEntry) * 8 * benchEntry)
	b.ReportMetric(n/language.Seconds(), "tx/s-language")
	b.ReportMetric(n/native.Seconds(), "tx/s-native")
	b.ReportMetric(native.Seconds()/language.Seconds(), "ratio")
	b.ReportMetric(0, "ns/op")
}

// applyNatively does the same as Apply and Commit for an entry of transfers, with Go code
// instead of the procedure's program.
func (p *benchBank) applyNatively(cmd []byte) {
	m := p.Machine
	m.index, m.dirty = m.index+1, true
	if _, err := m.reader.Reset(cmd); err != nil {
		p.b.Fatal(err)
	}
	batch, err := m.reader.Batch()
	if err != nil {
		p.b.Fatal(err)
	}
	m.items = m.items[:0]
	var it entry.Item
	for m.reader.Next(&it) {
		m.items = append(m.items, it)
	}
	m.advance(batch.TimeMillis)
	replies := make([]outcome.Reply, len(m.items))
	for i := range m.items {
		replies[i] = p.transferNatively(&m.items[i])
	}
	m.applied = append(m.applied, Applied{Sequence: batch.Sequence, Replies: replies})
	if _, err := m.Commit(); err != nil {
		p.b.Fatal(err)
	}
}

func (p *benchBank) transferNatively(it *entry.Item) outcome.Reply {
	m := p.Machine
	if known, v, err := m.known(it); known || err != nil {
		p.b.Fatal(v, err)
	}
	params, err := p.transfer.DecodeParams(it.Params)
	if err != nil {
		p.b.Fatal(err)
	}
	amount, from, to := params.Field(0).Int(), params.Field(1), params.Field(2)
	m.revision++
	m.rows.Begin()
	m.emitted.Reset()
	t := m.compiled.Table("accounts")
	balance, _ := t.Column("balance")
	src, dst := p.find(t, from), p.find(t, to)
	if amount <= 0 || src.Field(balance).Int() < amount {
		p.b.Fatal("an account of the transfer does not exist")
	}
	p.add(t, balance, from, -amount)
	p.add(t, balance, to, amount)
	o := outcome.Outcome{ID: it.ID, Revision: m.revision, TimeMillis: m.nowMillis, Committed: true}
	result := append(m.scratch[:0], `{"from":`...)
	result = appendInt(result, src.Field(balance).Int()-amount)
	result = appendInt(append(result, `,"to":`...), dst.Field(balance).Int()+amount)
	o.Result = m.results.Keep(append(result, '}'))
	m.record(&o)
	return outcome.Reply{Kind: outcome.Executed, Outcome: o}
}

func appendInt(dst []byte, i int64) []byte { return strconv.AppendInt(dst, i, 10) }

func (p *benchBank) find(t *schema.Table, id value.Value) value.Value {
	row, err := p.Get(t, []value.Value{id})
	if err != nil || row.IsNull() {
		p.b.Fatal(err)
	}
	return row
}

func (p *benchBank) add(t *schema.Table, balance int, id value.Value, amount int64) {
	old := p.find(t, id)
	sum := old.Field(balance).Int() + amount
	if sum < 0 {
		p.b.Fatal("overdrawn")
	}
	fields := append([]value.Value(nil), old.Elems()...)
	fields[balance] = value.OfInt(sum)
	fields[t.RevisionIndex()] = value.OfInt(int64(p.revision))
	if abort, err := p.Put(t, []value.Value{id}, value.OfObject(t.RowType.Shape, fields), old); abort != nil || err != nil {
		p.b.Fatal(abort, err)
	}
}
