package client_test

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"path"
	"slices"
	"strings"
	"sync"
	"testing"

	"lockstep/router/client"
)

// lineNode has the messages a, b and c, and says that the lease of b is lost when it is acknowledged.
type lineNode struct {
	// acks is what it does with receipts in a receive: takes, refuses or forbids them.
	acks string

	got  chan struct{} // has an element after each request
	mu   sync.Mutex
	next int
	seen []string

	reported []error // by the worker
}

func (n *lineNode) serve(w http.ResponseWriter, r *http.Request, body string) {
	var doc struct {
		Ack, Receipts []string
		Count         *bool
	}
	_ = json.Unmarshal([]byte(body), &doc) // the test compares what was understood
	n.mu.Lock()
	defer n.mu.Unlock()
	action := path.Base(r.URL.Path)
	if doc.Count != nil {
		action = "release"
	}
	n.seen = append(n.seen, action+strings.Join(append(doc.Ack, doc.Receipts...), ""))
	n.got <- struct{}{}
	switch {
	case action == "ack" && doc.Receipts[0] == "B":
		w.WriteHeader(http.StatusConflict)
		fmt.Fprint(w, `{"code":"lease_lost","receipts":["B"]}`)
	case action != "receive":
		fmt.Fprint(w, `{}`)
	case doc.Ack != nil && n.acks == "refuses":
		refuse(w, client.Problem{Status: 400, Code: "malformed", Outcome: client.NotApplied, Errors: []client.Detail{{Pointer: "/ack"}}})
	case doc.Ack != nil && n.acks == "forbids":
		refuse(w, client.Problem{Status: 403, Code: "forbidden", Outcome: client.NotApplied})
	default:
		answer := map[string]any{"lease": "3s"}
		if n.next < 3 {
			answer["messages"] = []any{map[string]string{"id": "abc"[n.next:][:1], "receipt": "ABC"[n.next:][:1]}}
			n.next++
		}
		if doc.Ack != nil && n.acks == "takes" {
			answer["acknowledged"], answer["lost"] = 0, slices.DeleteFunc(doc.Ack, func(receipt string) bool { return receipt != "B" })
		}
		_ = json.NewEncoder(w).Encode(answer) // the client would report a broken answer
	}
}

func (n *lineNode) requests() string {
	n.mu.Lock()
	defer n.mu.Unlock()
	return strings.Join(n.seen, " ")
}

// work runs a worker until it has handled the last message, and returns the requests and the lost
// receipts. A handler ends when the requests contain the text that awaited has for its message.
func (n *lineNode) work(t *testing.T, fetchAhead bool, last string, awaited map[string]string) (requests string, lost []string) {
	n.got = make(chan struct{}, 100)
	var fake *node
	fake = newNode(t, func(i int, w http.ResponseWriter, r *http.Request) { n.serve(w, r, fake.requests()[i].body) })
	ctx, stop := context.WithCancel(t.Context())
	defer stop()
	o := client.WorkOptions{FetchAhead: fetchAhead, OnError: func(err error) {
		n.reported, lost = append(n.reported, err), append(lost, client.LostReceipts(err)...)
	}}
	err := newClient(t, client.Config{}, fake.URL).Topic("g", "t").Consumer("c").Work(ctx, o, func(_ context.Context, d *client.Delivery) error {
		for !strings.Contains(n.requests(), awaited[d.ID]) {
			<-n.got
		}
		if d.ID == last {
			stop()
		}
		return nil
	})
	if err != nil {
		t.Error(err)
	}
	return n.requests(), lost
}

func TestWorkAcknowledgesWithTheNextReceive(t *testing.T) {
	for acks, want := range map[string]string{
		"takes":   "receive receiveA receiveB ackC",
		"refuses": "receive receiveA ackA receive ackB receive ackC",
	} {
		got, lost := (&lineNode{acks: acks}).work(t, false, "c", nil)
		if got != want || !slices.Equal(lost, []string{"B"}) {
			t.Errorf("a node that %s receipts got %q, and %q were lost; want %q", acks, got, lost, want)
		}
	}
}

func TestWorkFetchesAhead(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		got, _ := (&lineNode{acks: "takes"}).work(t, true, "c", map[string]string{"a": "receive receive", "b": "receiveA", "c": "receiveB"})
		if want := "receive receive receiveA receiveB ackC"; got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	})
}

func TestMessagesThatWereFetchedAheadAreRenewedAndGivenBack(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		got, _ := (&lineNode{acks: "takes"}).work(t, true, "a", map[string]string{"a": "extendB"})
		if strings.NewReplacer(" extendA", "", " extendB", "").Replace(got) != "receive receive ackA releaseB" {
			t.Errorf("got %q", got)
		}
	})
}

func TestWorkContinuesAfterAFailedAcknowledgement(t *testing.T) {
	n := &lineNode{acks: "forbids"}
	got, _ := n.work(t, false, "b", nil)
	var p *client.Problem
	if got != "receive receiveA receive ackB" || len(n.reported) != 2 || !errors.As(n.reported[0], &p) || p.Code != "forbidden" {
		t.Errorf("got %q, and the errors %v", got, n.reported)
	}
}

func TestAnAnswerMustConfirmTheReceipts(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		n := newNode(t, func(_ int, w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, `{"lease":"3s","messages":[]}`) })
		_, _, err := newClient(t, client.Config{}, n.URL).Topic("g", "t").Consumer("c").AckAndReceive(t.Context(), []string{"A"}, client.ReceiveOptions{})
		var p *client.Problem
		if !errors.As(err, &p) || p.Code != "unexpected_answer" || p.Outcome != client.Unknown {
			t.Errorf("got %v", err)
		}
	})
}

// A newer node may have taken the receipts before an older one refused the next attempt.
func TestReceiptsThatAnEarlierAttemptMayHaveUsedAreInDoubt(t *testing.T) {
	for receipt, inDoubt := range map[string]bool{"A": false, "B": true} {
		older := &lineNode{acks: "refuses", got: make(chan struct{}, 100)}
		var fake *node
		fake = newNode(t, func(i int, w http.ResponseWriter, r *http.Request) {
			if i == 0 {
				w.WriteHeader(http.StatusBadGateway)
				return
			}
			older.serve(w, r, fake.requests()[i].body)
		})
		_, lost, err := newClient(t, client.Config{}, fake.URL).Topic("g", "t").Consumer("c").AckAndReceive(t.Context(), []string{receipt}, client.ReceiveOptions{})
		var p *client.Problem
		if lost != nil || errors.As(err, &p) != inDoubt || inDoubt && (p.Outcome != client.Unknown || len(client.LostReceipts(err)) != 1) || !strings.Contains(older.requests(), "ack"+receipt) {
			t.Errorf("%s: got %q, %v after %q", receipt, lost, err, older.requests())
		}
	}
}

func TestEveryFailureOfTheSeparateAckIsInDoubt(t *testing.T) {
	for _, last := range []client.Problem{
		{Status: 403, Code: "forbidden", Outcome: client.NotApplied},
		{Status: 409, Code: "unknown_consumer", Outcome: client.NotApplied, Revision: 7, ID: "k"},
		{Status: 503, Code: "no_quorum", Outcome: client.NotApplied, Retryable: true},
	} {
		inFakeTime(t, func(t *testing.T) {
			n := newNode(t, func(i int, w http.ResponseWriter, _ *http.Request) {
				switch i {
				case 0:
					w.WriteHeader(http.StatusBadGateway)
				case 1:
					refuse(w, client.Problem{Status: 400, Code: "malformed", Outcome: client.NotApplied, Errors: []client.Detail{{Pointer: "/ack"}}})
				default:
					refuse(w, last)
				}
			})
			_, _, err := newClient(t, client.Config{}, n.URL).Topic("g", "t").Consumer("c").AckAndReceive(t.Context(), []string{"A"}, client.ReceiveOptions{})
			var p *client.Problem
			if !errors.As(err, &p) || p.Code != last.Code || p.Outcome != client.Unknown || p.Recorded() || p.Raw == nil || strings.Contains(string(p.Raw), "revision") {
				t.Errorf("%s: got %v, %#v", last.Code, err, p)
			}
		})
	}
}
