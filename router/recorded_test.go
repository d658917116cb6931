package router

import (
	"context"
	"errors"
	"strings"
	"sync/atomic"
	"testing"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/value"
	"lockstep/router/order"
)

const (
	// withoutTransfer is a schema that refuses the bank's transfers.
	withoutTransfer = "tables: {accounts: {columns: {id: {type: string}, balance: {type: int}}, key: [id]}}"
	keyedTransfer   = `{"id":"k","procedure":"transfer","params":{"from":"alice","to":"bob","amount":1}}`
)

// executedElsewhere executes keyedTransfer as if another node had sent it.
func executedElsewhere(t *testing.T, g *fakeGroup) {
	t.Helper()
	print, err := value.Fingerprint([]byte(keyedTransfer), "id")
	if err != nil {
		t.Fatal(err)
	}
	g.execute(&entry.Item{ID: entry.ParseID("k"), Fingerprint: print, Proc: -1}, g.schema.version)
}

// A retry returns the recorded outcome after any failover. Here the replica has seen neither the
// transaction nor the schemas before and after it.
func TestReplicaCatchesUpBeforeRefusing(t *testing.T) {
	for _, kind := range []string{"application/json", "application/x-ndjson"} {
		bank := newBank(t)
		took, last := bank.schema, catalogOf(t, withoutTransfer, 9)
		bank.schema = catalogOf(t, withoutTransfer, 0)
		bank.readIndex = func(context.Context) (uint64, error) {
			bank.advance(func() { bank.schema = took })
			executedElsewhere(t, bank)
			bank.advance(func() { bank.schema = last })
			return 8, nil
		}
		_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
		if _, _, body := send(t, clientOf(t, ln), "POST", transactionsPath, keyedTransfer, "Content-Type", kind); !strings.Contains(body, `"status":"committed"`) {
			t.Errorf("%s: %s", kind, body)
		}
	}
}

// Permanent refusals must not hide an earlier outcome. A transaction's size depends on the schema,
// and a diverged group may be held for hours.
func TestPermanentRefusalLooksUpID(t *testing.T) {
	for code, err := range map[string]error{"too_large": order.ErrTooLarge, "diverged": order.ErrDiverged, "disk_full": order.ErrDiskFull, "held": order.ErrHeld} {
		for _, kind := range []string{"application/json", "application/x-ndjson"} {
			bank := newBank(t)
			bank.submit = func(r *order.Request) bool { r.Done(order.Answer{Err: err}); return true }
			_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
			c := clientOf(t, ln)
			if _, _, body := send(t, c, "POST", transactionsPath, keyedTransfer, "Content-Type", kind); !strings.Contains(body, `"code":"`+code+`","outcome":"not_applied"`) {
				t.Errorf("a new one as %s: %s", kind, body)
			}
			executedElsewhere(t, bank)
			if _, _, body := send(t, c, "POST", transactionsPath, keyedTransfer, "Content-Type", kind); !strings.Contains(body, `"status":"committed"`) {
				t.Errorf("%s hides the outcome from %s: %s", code, kind, body)
			}
		}
	}
}

// If the schema has changed and there is no majority, an earlier attempt's outcome is unknown. With
// a majority, not_applied is certain, except for a router id, whose outcome may have expired.
func TestOutcomeOfSchemaRefusal(t *testing.T) {
	bank := newBank(t)
	next := catalogOf(t, withoutTransfer, 9)
	bank.submit = func(r *order.Request) bool {
		bank.advance(func() { bank.schema = next })
		r.Attempted = true
		r.Done(order.Answer{Reply: outcome.Reply{Kind: outcome.StaleSchema}})
		return true
	}
	var majority atomic.Bool
	bank.readIndex = func(context.Context) (uint64, error) {
		if !majority.Load() {
			return 0, errors.New("no leader")
		}
		return 7, nil
	}
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
	c := clientOf(t, ln)
	if _, _, body := send(t, c, "POST", transactionsPath+"?timeout=0.05", keyedTransfer); !strings.Contains(body, `"code":"outcome_unknown"`) {
		t.Errorf("without a majority: %s", body)
	}
	majority.Store(true)
	bank.advance(func() { bank.schema = catalogOf(t, bankSchema(t), 1) })
	for id, want := range map[string]string{"k": "not_applied", "ls-00000000000000ab-7": "unknown"} {
		if _, _, body := send(t, c, "POST", transactionsPath, transferOfOne, "Idempotency-Key", id); !strings.Contains(body, `"code":"unknown_procedure","outcome":"`+want+`"`) {
			t.Errorf("%s: %s", id, body)
		}
	}
}

// Earlier releases have executed text that is now refused as misleading.
func TestMisleadingTextDoesNotHideAnOutcome(t *testing.T) {
	for _, body := range []string{`return 8 // 2`, `pass # why\u2028 not`, `if true:\n  pass\n\t\tpass`} {
		bank, doc := newBank(t), `{"id":"k","body":"`+body+`"}`
		_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
		c := clientOf(t, ln)
		if _, _, answer := send(t, c, "POST", transactionsPath, doc); !strings.Contains(answer, `"outcome":"not_applied"`) {
			t.Errorf("a new %s: %s", body, answer)
		}
		print, _ := value.Fingerprint([]byte(doc), "id")
		bank.execute(&entry.Item{ID: entry.ParseID("k"), Fingerprint: print, Proc: -1}, bank.schema.version)
		if _, _, answer := send(t, c, "POST", transactionsPath, doc); !strings.Contains(answer, `"status":"committed"`) {
			t.Errorf("a retry of %s: %s", body, answer)
		}
	}
}

// oneRecord knows only the transaction across groups with the id k.
type oneRecord struct {
	Across
	record *coordinator.Record
}

func (o oneRecord) Status(_ context.Context, _ string, id entry.ID) (*coordinator.Record, error) {
	if id.Key != "k" {
		return nil, nil
	}
	return o.record, nil
}

func TestMisleadingTextDoesNotHideAnOutcomeAcrossGroups(t *testing.T) {
	const doc = `{"parts": [{"group": "bank", "body": "return params.n", "with": {"n": "8 // 2"}}]}`
	print, _ := value.Fingerprint([]byte(doc), "id")
	known := oneRecord{record: &coordinator.Record{Fingerprint: print, Status: coordinator.Committed, Finished: true}}
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": newBank(t)}}, func(cfg *Config) { cfg.Across = known })
	for id, want := range map[string]string{"k": `"status":"committed"`, "new": "/parts/0/with/n: "} {
		if _, _, answer := send(t, clientOf(t, ln), "POST", transactionsPath, doc, "Idempotency-Key", id); !strings.Contains(answer, want) {
			t.Errorf("%s: %s", id, answer)
		}
	}
}
