package calls

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/cockroachdb/pebble/v2/vfs"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/partition"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/store"
	"lockstep/testdata/bank"
)

const local, accounts = 7, 1000

// replica is a bank with accounts.
type replica struct {
	*partition.Partition
	t              testing.TB
	index, counter uint64
}

func newReplica(t testing.TB, o engine.Observer, cores int) *replica {
	env, err := lang.NewEnv()
	if err != nil {
		t.Fatal(err)
	}
	r := &replica{t: t, Partition: partition.New(partition.Config{
		Group: "bank", Env: env, Local: local, Observer: o, Cores: engine.Cores{Many: cores, Always: true},
		Store:   store.Options{Dir: t.TempDir(), FS: vfs.Default, MemTableBytes: 32 << 20},
		Applied: func([]engine.Applied) {}, Fatal: func(err error) { t.Error(err) },
	})}
	if _, err := r.Open(nil); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = r.Close() })
	doc, _ := schema.Parse([]byte(bank.Schema))
	r.apply(entry.Encode(&entry.Feed{TimeMillis: 1}))
	r.apply(entry.Encode(&entry.Schema{Document: doc.Canonical(), TimeMillis: 1}))
	r.apply(r.entry(local+1, accounts, func(n uint64) string {
		return fmt.Sprintf(`{"procedure": "open", "params": {"id": "a%d", "owner": "o", "balance": 1000000}}`, n%accounts)
	}))
	return r
}

func (r *replica) apply(cmd []byte) time.Duration {
	began := time.Now()
	r.index++
	if err := r.Apply([]entry.Raw{{Index: r.index, Cmd: cmd}}); err != nil {
		r.t.Fatal(err)
	}
	return time.Since(began)
}

func (r *replica) entry(proposer uint64, items int, document func(n uint64) string) []byte {
	b := entry.Batch{Origin: entry.Origin{Proposer: proposer, Sequence: r.index}, TimeMillis: int64(r.index), SchemaVersion: r.Compiled().Version}
	for range items {
		r.counter++
		typed, refusal := program.ParseTransaction([]byte(document(r.counter)), r.Compiled())
		if refusal != nil {
			r.t.Fatal(refusal)
		}
		b.Items = append(b.Items, entry.Item{ID: entry.ID{Session: local, Counter: r.counter}, Proc: int32(typed.Proc), Params: typed.Params})
	}
	return entry.AppendBatch(nil, &b)
}

// transfer aborts every tenth time.
func transfer(n uint64) string {
	return fmt.Sprintf(`{"procedure": "transfer", "params": {"from": "a%d", "to": "a%d", "amount": %d}}`, n%accounts, (n*7+1)%accounts, n%10)
}

func TestOnlyTheProposerCountsAndTheStateStaysTheSame(t *testing.T) {
	for _, cores := range []int{1, 3} {
		table := New(time.Now)
		plain, counting := newReplica(t, nil, 1), newReplica(t, table, cores)
		own := plain.entry(local, 200, transfer)
		for _, cmd := range [][]byte{own, own, plain.entry(local+1, 200, transfer)} {
			plain.apply(cmd)
			counting.apply(cmd)
		}
		got := merged(table).Calls
		if len(got) != 1 || got[0].Calls != 200 || got[0].Aborts["bad_amount"] != 20 || got[0].RowsRead != 4*180 {
			t.Errorf("%d cores: %+v", cores, got)
		}
		if plain.Position().Digest != counting.Position().Digest {
			t.Errorf("%d cores: the digests differ", cores)
		}
	}
}

// BenchmarkCounting reports what counting adds to a transfer in the engine of the primary. Two replicas
// take turns, so that other load affects both.
func BenchmarkCounting(b *testing.B) {
	const items = 100
	both := []*replica{newReplica(b, nil, 1), newReplica(b, New(time.Now), 1)}
	var took [2][]time.Duration
	for turn := 0; b.Loop(); turn++ {
		cmd := both[0].entry(local, items, transfer)
		for _, i := range []int{turn % 2, 1 - turn%2} {
			took[i] = append(took[i], both[i].apply(cmd))
		}
	}
	median := func(all []time.Duration) float64 {
		return float64(slices.Sorted(slices.Values(all))[len(all)/2]) / items
	}
	b.ReportMetric(median(took[0]), "ns/transfer")
	b.ReportMetric(median(took[1])-median(took[0]), "added-ns/transfer")
}
