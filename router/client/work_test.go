package client_test

import (
	"context"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/client"
)

// queueNode delivers the messages a, b and c, and lets the test answer renewals.
func queueNode(t *testing.T, mode, lease string, extend http.HandlerFunc) (*node, *client.Consumer) {
	n := newNode(t, func(_ int, w http.ResponseWriter, r *http.Request) {
		switch path.Base(r.URL.Path) {
		case "receive":
			fmt.Fprintf(w, `{"lease":%q,"messages":[{"id":"a","receipt":"a"},{"id":"b","receipt":"b","attempt":2},{"id":"c","receipt":"c"}]}`, lease)
		case "extend":
			extend(w, r)
		default:
			fmt.Fprintf(w, `{"mode":%q}`, mode)
		}
	})
	return n, newClient(t, client.Config{}, n.URL).Topic("g", "t").Consumer("c")
}

// workOneBatch tells Work to stop as soon as it has a batch, and checks how it settles that.
func workOneBatch(t *testing.T, n *node, c *client.Consumer, grace time.Duration, handleB func(context.Context) error, want ...string) {
	t.Helper()
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	err := c.Work(ctx, client.WorkOptions{
		Batch: 3, Grace: grace, OnError: func(err error) { t.Log(err) },
		Backoff: func(attempt int) time.Duration { return time.Duration(attempt) * time.Minute },
	}, func(ctx context.Context, d *client.Delivery) error {
		if d.ID != "b" {
			return nil
		}
		stop()
		return handleB(ctx)
	})
	var got []string
	for _, r := range n.requests() {
		if action := path.Base(r.path); action == "ack" || action == "retry" {
			got = append(got, action+strings.NewReplacer(`"receipts":`, "", `"`, "").Replace(r.body))
		}
	}
	if err != nil || !slices.Equal(got, want) {
		t.Errorf("got %q, %v; want %q", got, err, want)
	}
}

func untilCancelled(ctx context.Context) error {
	<-ctx.Done()
	return ctx.Err()
}

func TestWorkSettlesEveryMessage(t *testing.T) {
	const failed = "retry{[b],after:120s,reason:no}"
	for _, x := range []struct {
		mode string
		err  error
		want []string
	}{
		{client.Shared, nil, []string{"ack{[a,b,c]}"}},
		{client.Shared, client.ErrAcknowledged, []string{"ack{[a,c]}"}},
		{client.Shared, errors.New("no"), []string{"ack{[a]}", failed, "ack{[c]}"}},
		{client.Ordered, errors.New("no"), []string{"ack{[a]}", failed, "retry{[c],count:false}"}},
	} {
		n, c := queueNode(t, x.mode, "1d", nil)
		workOneBatch(t, n, c, 0, func(context.Context) error { return x.err }, x.want...)
	}
}

func TestWorkGivesMessagesBackAfterTheGrace(t *testing.T) {
	n, c := queueNode(t, client.Shared, "1h", nil)
	workOneBatch(t, n, c, time.Millisecond, untilCancelled, "ack{[a]}", "retry{[b],reason:the worker stopped}", "retry{[c],count:false}")
}

func TestWorkRenewsUntilALeaseIsLost(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		var renewals atomic.Int64
		n, c := queueNode(t, client.Shared, "1500ms", func(w http.ResponseWriter, _ *http.Request) {
			if renewals.Add(1) == 4 { // later than the first lease lasts
				w.WriteHeader(http.StatusConflict)
				fmt.Fprint(w, `{"code":"lease_lost","receipts":["b"]}`)
			}
		})
		workOneBatch(t, n, c, 0, untilCancelled, "ack{[a]}", "ack{[c]}")
	})
}

func TestWorkCancelsHandlersIfItCannotRenew(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		n, c := queueNode(t, client.Shared, "500ms", func(_ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
		workOneBatch(t, n, c, 0, func(ctx context.Context) error {
			if <-ctx.Done(); !errors.Is(context.Cause(ctx), client.ErrLeaseLost) {
				t.Errorf("the cause is %v", context.Cause(ctx))
			}
			return ctx.Err()
		}, "ack{[a]}")
	})
}

func TestWorkOutlastsOutagesButNotRefusals(t *testing.T) {
	var reported atomic.Bool
	n := newNode(t, func(_ int, w http.ResponseWriter, _ *http.Request) {
		if reported.Load() {
			refuse(w, client.Problem{Status: 404, Code: "unknown_consumer", Outcome: client.NotApplied})
		} else {
			refuse(w, client.Problem{Status: 503, Code: "no_quorum", Outcome: client.NotApplied, Retryable: true})
		}
	})
	c := newClient(t, client.Config{QuorumPatience: time.Nanosecond}, n.URL).Topic("g", "t").Consumer("c")
	err := c.Work(t.Context(), client.WorkOptions{Concurrency: 3, OnError: func(error) { reported.Store(true) }}, nil)
	if !client.HasCode(err, "unknown_consumer") {
		t.Errorf("got %v", err)
	}
}
