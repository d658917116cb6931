package client_test

import (
	"context"
	"errors"
	"net/http"
	"strings"
	"testing"
	"time"

	"lockstep/router/client"
)

func committing(_ int, w http.ResponseWriter, _ *http.Request) { commit(w, "x") }

// followerOf commits everything and names the primary.
func followerOf(t *testing.T, primary *node) *node {
	return newNode(t, func(_ int, w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Lockstep-Primary", primary.Listener.Addr().String())
		commit(w, "x")
	})
}

func transact(t *testing.T, c *client.Client, group string, ids ...string) {
	t.Helper()
	for _, id := range ids {
		if _, err := c.Transact(t.Context(), group, []byte(transfer), id); err != nil {
			t.Fatal(err)
		}
	}
}

func wantKeys(t *testing.T, n *node, want string) {
	t.Helper()
	got := ""
	for _, r := range n.requests() {
		got += r.key
	}
	if got != want {
		t.Errorf("the node got the transactions %q, want %q", got, want)
	}
}

// patientClient doesn't give up a shortcut on a busy machine.
func patientClient(t *testing.T, servers ...string) *client.Client {
	c := newClient(t, client.Config{Timeout: time.Hour, AttemptTimeout: time.Hour}, servers...)
	c.SetShortcutPatience(time.Minute)
	return c
}

func TestTransactionsFollowTheirGroupsPrimary(t *testing.T) {
	primary := newNode(t, committing)
	former := followerOf(t, primary)
	usual := followerOf(t, former)
	c := patientClient(t, usual.URL, primary.URL, former.URL)
	transact(t, c, "bank", "a", "b", "c", "d")
	transact(t, c, "shop", "e")
	wantKeys(t, usual, "ae")
	wantKeys(t, former, "b")
	wantKeys(t, primary, "cd")
}

func TestAPrimaryThatIsNotConfiguredIsNeverAsked(t *testing.T) {
	primary := newNode(t, committing)
	transact(t, patientClient(t, followerOf(t, primary).URL), "bank", "a", "b")
	wantKeys(t, primary, "")
}

func TestAFrozenPrimaryDelaysOneTransactionBriefly(t *testing.T) {
	primary := newNode(t, func(_ int, _ http.ResponseWriter, r *http.Request) { <-r.Context().Done() })
	usual, retries := followerOf(t, primary), 0
	c := newClient(t, client.Config{AttemptTimeout: time.Hour, OnRetry: func(string, error) { retries++ }}, usual.URL, primary.URL)
	transact(t, c, "bank", "a", "b", "c")
	wantKeys(t, usual, "abc")
	if retries != 1 {
		t.Errorf("%d retries, want 1", retries)
	}
}

func TestARefusalAfterALostShortcutIsNotDefinite(t *testing.T) {
	primary := newNode(t, func(int, http.ResponseWriter, *http.Request) { panic(http.ErrAbortHandler) })
	usual := newNode(t, func(n int, w http.ResponseWriter, _ *http.Request) {
		if n > 0 {
			refuse(w, client.Problem{Status: 422, Code: "invalid", Outcome: client.NotApplied})
			return
		}
		w.Header().Set("Lockstep-Primary", primary.Listener.Addr().String())
		commit(w, "x")
	})
	c := patientClient(t, usual.URL, primary.URL)
	transact(t, c, "bank", "a")
	_, err := c.Transact(t.Context(), "bank", []byte(transfer), "b")
	if p, ok := errors.AsType[*client.Problem](err); !ok || p.Outcome != client.Unknown {
		t.Errorf("got %v, want an unknown outcome", err)
	}
}

func TestAPrimaryThatRefusesIsForgotten(t *testing.T) {
	primary := newNode(t, func(_ int, w http.ResponseWriter, _ *http.Request) {
		refuse(w, client.Problem{Status: 404, Code: "unknown_group", Outcome: client.NotApplied})
	})
	usual := followerOf(t, primary)
	c := patientClient(t, usual.URL, primary.URL)
	transact(t, c, "bank", "a")
	if _, err := c.Transact(t.Context(), "bank", []byte(transfer), "b"); err == nil {
		t.Error("the refusal was not returned")
	}
	transact(t, c, "bank", "c")
	wantKeys(t, usual, "ac")
}

func TestACallThatEndsDuringItsShortcutNamesThePrimary(t *testing.T) {
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()
	primary := newNode(t, func(_ int, _ http.ResponseWriter, r *http.Request) {
		cancel()
		<-r.Context().Done()
	})
	c := patientClient(t, followerOf(t, primary).URL, primary.URL)
	transact(t, c, "bank", "a")
	_, err := c.Transact(ctx, "bank", []byte(transfer), "b")
	if u, ok := errors.AsType[*client.Unavailable](err); !ok || u.Outcome != client.Unknown || !strings.Contains(u.Last.Error(), primary.URL) {
		t.Errorf("got %v, want an unknown outcome at %s", err, primary.URL)
	}
}
