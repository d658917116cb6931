package router

import (
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"strings"
	"testing"
	"time"

	"lockstep/engine/entry"
	"lockstep/engine/file"
	"lockstep/engine/outcome"
	"lockstep/router/callers"
	"lockstep/router/order"
	"lockstep/router/settings"
)

// filingBank is a bank that can have files.
type filingBank struct{ *fakeGroup }

func (b filingBank) Catalog() Catalog { return filingCatalog{b.fakeGroup.Catalog()} }

type filingCatalog struct{ Catalog }

func (filingCatalog) FileSettings() (settings.Files, error) { return settings.Files{}, nil }
func (filingCatalog) CheckCancelling() error                { return nil }

type filingCluster struct {
	*fakeCluster
	bank filingBank
}

func (c filingCluster) Lookup(string) (Group, bool) { return c.bank, true }

// A step is repeated while the group is held, so its last attempt may have too little time.
func TestAHoldThatUsesUpTheTimeOfAnUpload(t *testing.T) {
	const large = pieceBytes + 1 // it looks for an earlier upload before it writes
	for _, c := range []struct {
		size   int
		stored bool // by an earlier request
		last   error
		want   string
	}{
		{4, false, order.ErrDeadline, `"code":"row_held"`},
		{4, false, order.ErrOutcomeUnknown, `"code":"outcome_unknown"`},
		{large, false, order.ErrOutcomeUnknown, `"code":"row_held"`},
		{large, true, order.ErrDeadline, `"size":262145`},
		{large, true, order.ErrOutcomeUnknown, `"size":262145`},
	} {
		inFakeTime(t, func(t *testing.T) {
			bank, began, content := newBank(t), time.Now(), strings.Repeat("x", c.size)
			if c.stored {
				stored, _ := json.Marshal(file.Stored{Size: large, SHA256: file.Hash(sha256.Sum256([]byte(content))).String(), Modified: "2027-01-15T08:00:00Z"})
				id := entry.ID{Key: "k"}
				bank.outcomes[id] = outcome.Outcome{ID: id, Fingerprint: finishing(&file.Write{Path: "a"}).Fingerprint, Revision: 2, Committed: true, Result: stored}
			}
			bank.submit = func(r *order.Request) bool {
				if time.Since(began) < 2*heldPatience {
					r.Done(order.Answer{Reply: outcome.Reply{Kind: outcome.Held}})
				} else {
					r.Done(order.Answer{Err: c.last})
				}
				return true
			}
			cluster := &fakeCluster{}
			_, ln := startServer(t, cluster, func(c *Config) { c.Cluster = filingCluster{cluster, filingBank{bank}} })
			if _, _, got := send(t, clientOf(t, ln), "PUT", "/v1/groups/bank/files/a", content, "Idempotency-Key", "k"); !strings.Contains(got, c.want) {
				t.Errorf("%d bytes, stored: %t, after %v: got %s, want %s", c.size, c.stored, c.last, got, c.want)
			}
		})
	}
}

// A file of unknown size runs out of pieces, which takes a real group 65,536 requests. The engine advises
// larger ones.
func TestAnUploadThatRunsOutOfPiecesNamesTheCallersLimit(t *testing.T) {
	for _, c := range []struct {
		limit    int
		received int64
		want     string
	}{
		{1024, 1024 * file.MaxPieces, "lockstep token limit till --max-bytes 64KiB"},
		{1024, 100 * file.MaxPieces, "send more"},
		{64 << 10, 3 << 30, "send more"},
		{0, 3 << 30, "send more"},
	} {
		bank, cluster := newBank(t), &fakeCluster{}
		next := outcome.Outcome{Committed: true, Result: fmt.Appendf(nil, `{"content": 1, "received": %d}`, c.received)}
		bank.submit = func(r *order.Request) bool {
			answer := next
			next = outcome.Outcome{Code: file.CodeTooLarge, Message: "send more"}
			r.Done(order.Answer{Reply: outcome.Reply{Kind: outcome.Executed, Outcome: answer}})
			return true
		}
		secret, directory := tillWith(callers.Limits{MaxBytes: c.limit})
		_, ln := startServer(t, cluster, func(c *Config) {
			c.Cluster, c.Callers = filingCluster{cluster, filingBank{bank}}, fakeCallers{directory: directory}
		})
		status, _, got := send(t, clientOf(t, ln), "PUT", "/v1/groups/bank/files/a", "more", "Authorization", "Bearer "+secret,
			"Idempotency-Key", "k", "Content-Range", fmt.Sprintf("bytes %d-%d/*", c.received, c.received+3))
		if status != 413 || !strings.Contains(got, c.want) {
			t.Errorf("after %d bytes with a limit of %d: %d %s", c.received, c.limit, status, got)
		}
	}
}
