package router

import (
	"bufio"
	"context"
	"errors"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/order"
)

// guardedBank is a node with authentication whose only group, the bank, records no senders. Its only
// caller is shop. The bearer token "shop" has all its roles, and "clerk" is a session with that role.
type guardedBank struct {
	*fakeGroup
	directory atomic.Pointer[callers.Directory]
	client    *http.Client

	cover   api.Cover            // of every document
	view    func() (View, error) // optional; replaces the replica's snapshots
	awaited func()               // optional; advances the replica when a call waits for a revision
}

type guardedCluster struct {
	*fakeCluster
	bank *guardedBank
}

func (c guardedCluster) Lookup(string) (Group, bool) { return c.bank, true }

type shopCallers struct {
	Callers
	bank *guardedBank
}

func (s shopCallers) Directory() *callers.Directory { return s.bank.directory.Load() }

func (s shopCallers) Identify(token string) (*callers.Token, error) {
	shop := s.Directory().ByID("t1")
	if token == "shop" {
		return shop, nil
	}
	return shop.InSession(access.Session{Role: token, ExpiresMillis: time.Now().Add(time.Hour).UnixMilli()}), nil
}

// anyTopic is a schema that has every topic.
type anyTopic struct{ Catalog }

func (anyTopic) Topic(string) (*schema.Topic, error)     { return &schema.Topic{}, nil }
func (anyTopic) CheckFilter(*schema.Topic, string) error { return nil }
func (anyTopic) CheckDiscard() error                     { return nil }

func newGuardedBank(t *testing.T, shop callers.Grant) *guardedBank {
	b := &guardedBank{fakeGroup: newBank(t), cover: api.CoversAsItself}
	b.grant(shop)
	cluster := &fakeCluster{}
	_, ln := startServer(t, cluster, func(c *Config) { c.Cluster, c.Callers = guardedCluster{cluster, b}, shopCallers{bank: b} })
	b.client = clientOf(t, ln)
	return b
}

var bankWriter = callers.Grant{Role: access.Writer, Group: "bank"}

// grant replaces the shop's roles.
func (b *guardedBank) grant(g callers.Grant) {
	b.directory.Store(callers.NewDirectory(true, []callers.Token{{ID: "t1", Name: "shop", Grants: []callers.Grant{g}}},
		[]callers.Role{{Name: "clerk", Document: `{"role":"clerk","call":["transfer"]}`}}))
}

func (b *guardedBank) Catalog() Catalog { return anyTopic{b.fakeGroup.Catalog()} }

func (b *guardedBank) Judge(access.Who, *program.Typed) api.Judgement {
	return api.Judgement{Named: true, Certain: true, Cover: b.cover}
}

func (b *guardedBank) WaitRevision(ctx context.Context, revision uint64) error {
	if b.awaited != nil {
		b.advance(b.awaited)
	}
	return b.fakeGroup.WaitRevision(ctx, revision)
}

func (b *guardedBank) View(who access.Who) (View, error) {
	if b.view != nil {
		return b.view()
	}
	return b.fakeGroup.View(who)
}

// repeats answers the next transaction as a duplicate of an outcome at revision 4, after calling before.
func (b *guardedBank) repeats(before func(*order.Request)) {
	b.submit = func(r *order.Request) bool {
		b.advance(func() { b.submit = nil; before(r) })
		r.Done(order.Answer{Reply: outcome.Reply{Kind: outcome.Duplicate,
			Outcome: outcome.Outcome{ID: r.Item.ID, Revision: 4, Committed: true, Result: []byte(`"secret"`)}}})
		return true
	}
}

func (b *guardedBank) send(t *testing.T, token, method, path, body string, header ...string) string {
	t.Helper()
	_, _, answer := send(t, b.client, method, path, body, append(header, "Authorization", "Bearer "+token)...)
	return answer
}

// recordedAs is a snapshot with an outcome for the id k under each of the callers, at a revision.
type recordedAs map[string]uint64

func (r recordedAs) view() (View, error) {
	v := &fakeView{outcomes: map[entry.ID]outcome.Outcome{}}
	for caller, revision := range r {
		v.outcomes[entry.ID{Key: "k", Caller: caller}] = outcome.Outcome{Revision: revision}
	}
	return v, nil
}

// unreadableOwn can only read the outcomes from before authentication.
type unreadableOwn struct{ View }

func (unreadableOwn) Close() {}

func (unreadableOwn) Outcome(id entry.ID) (outcome.Outcome, bool, error) {
	if id.Caller != "" {
		return outcome.Outcome{}, false, errors.New("the disk fails")
	}
	return outcome.Outcome{Revision: 4}, true, nil
}

const (
	answerShown    = `"result":"secret"`
	answerWithheld = `"code":"forbidden","outcome":"applied"`
	answerInDoubt  = `"code":"outcome_unknown"`
)

func TestAResultIsWithheldIfItsSenderIsInDoubt(t *testing.T) {
	b := newGuardedBank(t, bankWriter)
	for _, c := range []struct {
		name     string
		failover bool
		view     func() (View, error)
		want     string
	}{
		{"it predates authentication", false, recordedAs{"": 4}.view, answerShown},
		{"it predates authentication, and the id was used again", false, recordedAs{"": 4, "shop": 5}.view, answerShown},
		{"the server may have sent it", false, recordedAs{"shop": 4}.view, answerWithheld},
		{"the server may have sent it during a failover", true, recordedAs{"shop": 4}.view, answerWithheld},
		{"the replica is closed", false, func() (View, error) { return nil, errors.New("closed") }, answerInDoubt},
		{"the read fails", false, func() (View, error) { return unreadableOwn{}, nil }, answerInDoubt},
		{"it has expired", false, recordedAs{}.view, answerInDoubt},
		{"it has expired, and another one predates authentication", false, recordedAs{"": 2}.view, answerInDoubt},
	} {
		for _, kind := range []string{"application/json", "application/x-ndjson"} {
			b.advance(func() { b.revision, b.view = 3, c.view })
			b.repeats(func(r *order.Request) { b.revision, r.Attempted = 5, c.failover })
			got := b.send(t, "clerk", "POST", transactionsPath, keyedTransfer, "Content-Type", kind)
			if !strings.Contains(got, c.want) || c.want != answerShown && strings.Contains(got, "secret") {
				t.Errorf("%s, as %s: got %s, want %s", c.name, kind, got, c.want)
			}
		}
	}
}

// An id from before authentication is free for a caller's other documents. Such a document must not
// make the older outcome the caller's own.
func TestReusingAnIDRevealsNoOlderResult(t *testing.T) {
	b := newGuardedBank(t, callers.Grant{Role: "clerk", Group: "bank"})
	b.cover, b.view = api.CoversSomeRows, recordedAs{"": 4, "shop": 5}.view
	b.repeats(func(*order.Request) { b.revision = 5 })
	if got := b.send(t, "shop", "POST", transactionsPath, keyedTransfer); !strings.Contains(got, answerWithheld) {
		t.Errorf("got %s", got)
	}
}

// The primary's reply may come before this replica has the outcome. The call waits for that
// revision, and needs no majority.
func TestALaggingReplicaWaitsForTheOutcome(t *testing.T) {
	for arrives, want := range map[bool]string{true: answerShown, false: answerInDoubt} {
		b := newGuardedBank(t, bankWriter)
		b.readIndex = func(context.Context) (uint64, error) { return 0, errors.New("no leader") }
		b.repeats(func(*order.Request) {})
		path := transactionsPath + "?timeout=0.05"
		if arrives {
			path = transactionsPath
			b.awaited = func() { b.revision, b.outcomes[entry.ID{Key: "k"}] = 4, outcome.Outcome{Revision: 4} }
		}
		if got := b.send(t, "clerk", "POST", path, keyedTransfer); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

// The replica's answer changes after its first look at the outcome.
func TestAnOrderedStreamStopsExactlyAtTheProblemThatItReports(t *testing.T) {
	for _, c := range []struct {
		first, later recordedAs
		want         string
		lines        int
	}{
		{recordedAs{}, recordedAs{"": 4}, answerInDoubt, 1},
		{recordedAs{"": 4}, recordedAs{}, answerShown, 2},
	} {
		b := newGuardedBank(t, bankWriter)
		var looked atomic.Bool
		b.view = func() (View, error) {
			if looked.Swap(true) {
				return c.later.view()
			}
			return c.first.view()
		}
		b.repeats(func(*order.Request) { b.revision = 4 })
		got := b.send(t, "clerk", "POST", transactionsPath+"?ordered=true", keyedTransfer+"\n"+transferOfOne, "Content-Type", "application/x-ndjson")
		if !strings.Contains(got, c.want) || strings.Count(got, "\n") != c.lines {
			t.Errorf("got %s, want %d lines with %s", got, c.lines, c.want)
		}
	}
}

// Only operators change push consumers. A stranger skips that check, which would reveal the consumer.
func TestAStrangerThatGetsARoleMeanwhileChangesNoConsumer(t *testing.T) {
	b := newGuardedBank(t, callers.Grant{Role: access.Admin, Group: "bank"})
	remove := func(key string) string {
		return b.send(t, "shop", "DELETE", "/v1/groups/bank/topics/news/consumers/hook", "", "Idempotency-Key", key)
	}
	remove("earlier")
	b.readIndex = func(context.Context) (uint64, error) { b.grant(bankWriter); return 7, nil }
	for key, want := range map[string]string{"new": "no role in the group bank", "earlier": `"status":"deleted"`} {
		b.grant(callers.Grant{Role: access.Writer, Group: "other"})
		if got := remove(key); !strings.Contains(got, want) {
			t.Errorf("the %s request: got %s, want %s", key, got, want)
		}
	}
	if _, revision := b.Applied(); revision != 4 {
		t.Errorf("the group is at revision %d, want 4", revision)
	}
}

// The check of a duplicate's sender may wait for the replica. The other lines of its batch must not.
func TestADuplicateThatWaitsDelaysNoOtherLine(t *testing.T) {
	b := newGuardedBank(t, bankWriter)
	b.revision = 5
	b.repeats(func(*order.Request) {})
	looked := make(chan struct{})
	b.view = func() (View, error) {
		<-looked
		return recordedAs{"": 4}.view()
	}
	rq, _ := http.NewRequest("POST", "http://lockstep"+batchPath, strings.NewReader(lineOf(`"key":"k",`)+lineOf("")))
	rq.Header = http.Header{"Content-Type": {ndjson}, "Authorization": {"Bearer clerk"}}
	resp, err := b.client.Do(rq)
	if err != nil {
		t.Fatal(err)
	}
	defer resp.Body.Close()
	answers := bufio.NewScanner(resp.Body)
	if !answers.Scan() || !strings.HasPrefix(answers.Text(), `{"index":1,"status":200,`) {
		t.Errorf("first: %s", answers.Text())
	}
	close(looked)
	if !answers.Scan() || !strings.Contains(answers.Text(), answerShown) {
		t.Errorf("second: %s", answers.Text())
	}
}
