package load

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"fmt"
	"strconv"
	"sync/atomic"

	"lockstep/bench/check"
	"lockstep/bench/cluster"
)

//go:embed ycsb.yaml
var ycsbSchema string

const (
	ycsbFields = 10
	ycsbBytes  = 100 // of a field
	ycsbScan   = 100 // most records in a scan
	ycsbBatch  = 100 // records loaded in one request, about 100 kB
)

// ycsbMix is one of the published workloads.
type ycsbMix struct {
	name, what    string
	read          int  // percentage of requests that read
	scan, latest  bool // how it reads: ranges; the records inserted last
	insert, fetch bool // how it writes: new records; fields that it reads first
}

func ycsbMixes() []ycsbMix {
	return []ycsbMix{
		{name: "ycsb-a", what: "YCSB A: half reads, half updates", read: 50},
		{name: "ycsb-b", what: "YCSB B: 95% reads, 5% updates", read: 95},
		{name: "ycsb-c", what: "YCSB C: reads alone", read: 100},
		{name: "ycsb-d", what: "YCSB D: 95% reads of the latest, 5% inserts", read: 95, latest: true, insert: true},
		{name: "ycsb-e", what: "YCSB E: 95% scans, 5% inserts", read: 95, scan: true, insert: true},
		{name: "ycsb-f", what: "YCSB F: half reads, half read-modify-writes", read: 50, fetch: true},
	}
}

// ycsb is a table of records. A record's fields are a function of the transaction that wrote them,
// so the expected contents follow from the book.
type ycsb struct {
	ycsbMix
	run      string
	seed     uint64
	records  int
	skew     *zipfian
	level    string
	inserted []atomic.Int64 // by worker: number of committed inserts
}

func (m ycsbMix) workload(cfg *Options) workload {
	return &ycsb{
		ycsbMix: m, run: NewRun(), seed: cfg.Seed, records: cfg.Size, skew: newZipfian(cfg.Size, cfg.Skew),
		level: cfg.Consistency, inserted: make([]atomic.Int64, cfg.Connections),
	}
}

// loaded is the worker number that stands for the initial records.
const loaded = -1

// appendKey appends the key of a record: the i-th initial record, or the one that a worker's i-th
// transaction inserts. The keys are scattered, as YCSB specifies.
func appendKey(dst []byte, worker, i int) []byte {
	return fmt.Appendf(dst, "user%016x", Mix(uint64(worker+1)<<40+uint64(i)))
}

// appendField appends the value that a transaction writes to a field: a hundred letters and digits.
func appendField(dst []byte, worker, number, field int) []byte {
	x := hash(uint64(field), worker+1, number)
	for end := len(dst) + ycsbBytes; len(dst) < end; x = Mix(x) {
		for y, n := x, 0; n < 12 && len(dst) < end; y, n = y>>5, n+1 {
			dst = append(dst, "abcdefghijklmnopqrstuvwxyz234567"[y&31])
		}
	}
	return dst
}

func appendInsert(dst, id []byte, worker, number int) []byte {
	dst = append(append(append(dst, `{"id":"`...), id...), `","procedure":"insert","params":{"key":"`...)
	dst = append(appendKey(dst, worker, number), `","fields":["`...)
	for field := range ycsbFields {
		if field > 0 {
			dst = append(dst, `","`...)
		}
		dst = appendField(dst, worker, number, field)
	}
	return append(dst, `"]}}`...)
}

func (y *ycsb) schema() string { return ycsbSchema }

func (y *ycsb) fill(ctx context.Context, g *Group) error {
	return sequence{
		what: "records", run: y.run, count: y.records, workers: loadConnections, batch: ycsbBatch,
		document: func(dst, id []byte, i int) []byte { return appendInsert(dst, id, loaded, i) },
	}.send(ctx, g.servers, g.progress)
}

func (y *ycsb) appendID(dst []byte, worker, number int) []byte {
	return appendNumbers(dst, y.run, worker, number)
}

// target returns the record and the field that a transaction changes.
func (y *ycsb) target(worker, number int) (record, field int) {
	x := hash(y.seed, worker, number)
	return y.skew.pick(x, y.records), int(Mix(x) % ycsbFields)
}

func (y *ycsb) appendDocument(dst []byte, worker, number int) []byte {
	id := y.appendID(nil, worker, number)
	if y.insert {
		return appendInsert(dst, id, worker, number)
	}
	record, field := y.target(worker, number)
	name := strconv.Itoa(field)
	dst = append(append(append(dst, `{"id":"`...), id...), `","steps":[`...)
	if y.fetch {
		dst = append(dst, `{"get":{"table":"usertable","key":["params.key"],"as":"old"}},`...)
	}
	dst = append(append(dst, `{"update":{"table":"usertable","key":["params.key"],"set":{"field`...), name...)
	dst = appendKey(append(dst, `":"params.value"}}}],"params":{"key":"`...), loaded, record)
	dst = appendField(append(dst, `","value":"`...), worker, number, field)
	if dst = append(dst, `"}`...); y.fetch {
		dst = append(append(append(dst, `,"return":"old.field`...), name...), '"')
	}
	return append(dst, '}')
}

func (y *ycsb) consistency() string { return y.level }

// chance returns the random number of a request. It is independent of those for transactions.
func (y *ycsb) chance(worker, op int) uint64 { return Mix(^hash(y.seed, worker, op)) }

func (y *ycsb) isRead(worker, op int) bool { return int(y.chance(worker, op)%100) < y.read }

func (y *ycsb) appendRead(path, body []byte, worker, op int) ([]byte, []byte) {
	x := Mix(y.chance(worker, op))
	if y.scan {
		body = appendKey(append(body, `{"procedure":"range","params":{"start":"`...), loaded, y.skew.pick(x, y.records))
		return append(path, "/query?"...), fmt.Appendf(body, `","count":%d}}`, 1+Mix(x)%ycsbScan)
	}
	path = append(path, "/tables/usertable/rows?key="...)
	if y.latest {
		writer, i := y.recent(x)
		return appendKey(path, writer, i), body
	}
	return appendKey(path, loaded, y.skew.pick(x, y.records)), body
}

// recent returns a record that was inserted recently; the last ones are the most frequent. All
// workers insert at the same rate, so the last record of any worker is one of the last of all.
func (y *ycsb) recent(x uint64) (worker, number int) {
	rank := int(x % uint64(y.records))
	if y.skew != nil {
		rank = y.skew.rank(x)
	}
	worker = int(Mix(x) % uint64(len(y.inserted)))
	own := int(y.inserted[worker].Load())
	if back := rank / len(y.inserted); back < own {
		return worker, own - 1 - back
	}
	return loaded, max(0, y.records-1-max(0, rank-own*len(y.inserted)))
}

// heard records an insert, so that reads of the latest records can find it.
func (y *ycsb) heard(worker, number int, _ []byte, committed bool) {
	if y.insert && committed {
		y.inserted[worker].Store(int64(number) + 1)
	}
}

func (y *ycsb) checkRead(answer []byte, _, _ int) error {
	switch {
	case answer == nil && y.latest && y.level != "linearizable":
		return nil // another client's insert, which this copy doesn't have yet
	case answer == nil:
		return fmt.Errorf("the record does not exist")
	case !y.scan && len(answer) < ycsbFields*ycsbBytes, !bytes.Contains(answer, []byte(`"field9":"`)):
		return fmt.Errorf("the answer is not a record: %.200q", answer)
	}
	return nil
}

// writer identifies the transaction that wrote a field.
type writer struct{ worker, number int }

// expected returns the contents that result from the acknowledged transactions.
func (y *ycsb) expected(b book) map[string]*[ycsbFields]writer {
	table := make(map[string]*[ycsbFields]writer, y.records)
	put := func(worker, number int) {
		var fields [ycsbFields]writer
		for f := range fields {
			fields[f] = writer{worker, number}
		}
		table[string(appendKey(nil, worker, number))] = &fields
	}
	for i := range y.records {
		put(loaded, i)
	}
	for _, d := range b.ordered() {
		if !d.answer.committed() {
			continue
		}
		if y.insert {
			put(d.worker, d.number)
			continue
		}
		record, field := y.target(d.worker, d.number)
		table[string(appendKey(nil, loaded, record))][field] = writer{d.worker, d.number}
	}
	return table
}

func (y *ycsb) check(ctx context.Context, g *Group, b book) (check.Results, error) {
	var f check.Finding
	want := y.expected(b)
	records := len(want)
	err := cluster.EachRow(ctx, g.cluster, g.Name, "usertable", func(row map[string]json.RawMessage) {
		var key string
		if json.Unmarshal(row["key"], &key) != nil || want[key] == nil {
			f.Add("record %s exists, but was never inserted", row["key"])
			return
		}
		for field, by := range want[key] {
			if value := bytes.Trim(row["field"+strconv.Itoa(field)], `"`); !bytes.Equal(value, appendField(nil, by.worker, by.number, field)) {
				f.Add("field %d of %s lacks the value of its last write, transaction %d of connection %d", field, key, by.number, by.worker)
			}
		}
		delete(want, key)
	})
	if len(want) > 0 {
		f.Add("%d records are missing", len(want))
	}
	return check.Results{f.Result("records_as_acknowledged", "%d records, written by %d transactions in the order of their revisions", records, b.size())}, err
}
