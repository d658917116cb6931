package load

import (
	"bufio"
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"time"

	"lockstep/bench/stats"
)

// script is a node that gives the answers a test needs, and records the requests.
type script struct {
	mu     sync.Mutex
	got    []string                                            // received documents
	answer func(n int, id string) (line string, breakOff bool) // for the n-th document, from 0
}

func (s *script) take(doc string) (string, bool) {
	s.mu.Lock()
	defer s.mu.Unlock()
	n := len(s.got)
	s.got = append(s.got, doc)
	_, rest, _ := strings.Cut(doc, `{"id":"`)
	id, _, _ := strings.Cut(rest, `"`)
	return s.answer(n, id)
}

func (s *script) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	body, err := io.ReadAll(r.Body)
	if err != nil {
		panic(http.ErrAbortHandler)
	}
	lines := bufio.NewScanner(bytes.NewReader(body))
	batch := r.Header.Get("Content-Type") == "application/x-ndjson"
	for lines.Scan() {
		line, breakOff := s.take(lines.Text())
		if breakOff {
			panic(http.ErrAbortHandler)
		}
		switch {
		case strings.HasPrefix(line, `{"type"`) && !batch:
			w.WriteHeader(http.StatusServiceUnavailable)
		case strings.HasPrefix(line, "WHOLE "):
			w.WriteHeader(http.StatusServiceUnavailable)
			io.WriteString(w, line[len("WHOLE "):])
			return
		}
		fmt.Fprintln(w, line)
		w.(http.Flusher).Flush()
	}
}

func commitLine(id string, revision int) string {
	return fmt.Sprintf(`{"id":%q,"group":"g","revision":%d,"status":"committed","time":"2026-11-23T10:00:00Z","result":null}`, id, revision)
}

const (
	laterProblem   = `{"type":"/problems/no_primary","status":503,"code":"no_primary","outcome":"not_applied","retryable":true}`
	unknownProblem = `{"type":"/problems/outcome_unknown","status":504,"code":"outcome_unknown","outcome":"unknown","retryable":true}`
	refusedProblem = `{"type":"/problems/invalid","status":422,"code":"invalid","outcome":"not_applied","retryable":false}`
)

// scripted returns a pool with one worker that uses a scripted node.
func scripted(t *testing.T, answer func(n int, id string) (string, bool)) (*Pool, *script) {
	t.Helper()
	s := &script{answer: answer}
	server := httptest.NewServer(s)
	t.Cleanup(server.Close)
	to, err := newServers([]string{server.URL}, "g", 4)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(to.close)
	return newPool(&transfers{run: "run", seed: 1, accounts: 3}, to, 1), s
}

func (p *Pool) send(t *testing.T, transactions, batch int) error {
	t.Helper()
	ctx, cancel := context.WithTimeout(context.Background(), time.Minute)
	defer cancel()
	var b Budget
	b.left.Store(int64(transactions))
	return p.Run(ctx, batch, b.Take)
}

// If the outcome of a transaction is unknown, the worker sends the same document with the same id
// again, and no other one.
func TestWhatIsInDoubtIsSentAgainUnderTheSameID(t *testing.T) {
	for _, batch := range []int{1, 3} {
		c, s := scripted(t, func(n int, id string) (string, bool) {
			switch n {
			case 1:
				return unknownProblem, false
			case 3:
				return "", true
			case 4:
				return laterProblem, false
			}
			return commitLine(id, n+1), false
		})
		if err := c.send(t, 6, batch); err != nil {
			t.Fatal(err)
		}
		sent := map[string]int{}
		for _, doc := range s.got {
			sent[doc]++
		}
		if len(sent) != 6 {
			t.Errorf("batch %d: got %d different documents for 6 transactions: %v", batch, len(sent), s.got)
		}
		if c.tally.committed.Load() != 6 || c.tally.doubted.Load() != []int64{1: 2, 3: 1}[batch] || c.tally.resolved.Load() != c.tally.doubted.Load() {
			t.Errorf("batch %d: committed %d, unknown %d, resolved %d", batch, c.tally.committed.Load(), c.tally.doubted.Load(), c.tally.resolved.Load())
		}
		if int(c.tally.retries.Load()) < len(s.got)-6 {
			t.Errorf("batch %d: %d documents arrived, %d retries", batch, len(s.got), c.tally.retries.Load())
		}
		if check := checkResolved(c.book()); !check.OK {
			t.Errorf("batch %d: %+v", batch, check)
		}
		errs := c.tally.errors()
		if errs["outcome_unknown"] != 1 || errs["connection_broken"] != 1 || errs["no_primary"] != 1 {
			t.Errorf("batch %d: errors %v", batch, errs)
		}
	}
}

// In an overload, a worker gives up a rejected transaction, and the next one uses its number. It
// never gives up a transaction whose outcome is unknown.
func TestWhatIsRefusedForOverloadIsGivenUp(t *testing.T) {
	const overloaded = `{"type":"/problems/overloaded","status":429,"code":"overloaded","outcome":"not_applied","retryable":true}`
	c, s := scripted(t, func(n int, id string) (string, bool) {
		switch n {
		case 0, 2:
			return overloaded, false
		case 1:
			return unknownProblem, false
		}
		return commitLine(id, n+1), false
	})
	r := NewRefusals(time.Now(), time.Now().Add(time.Minute))
	c.workers[0].yields = r
	if err := c.send(t, 2, 1); err != nil {
		t.Fatal(err)
	}
	if len(s.got) != 4 || s.got[1] != s.got[0] || s.got[2] != s.got[1] || s.got[3] != s.got[2] {
		t.Errorf("sent %v", s.got)
	}
	if r.Refused.TotalCount() != 1 || r.Commits.TotalCount() != 1 || c.tally.committed.Load() != 1 {
		t.Errorf("%d given up, %d committed, %d commits in all", r.Refused.TotalCount(), r.Commits.TotalCount(), c.tally.committed.Load())
	}
	if check := checkResolved(c.book()); !check.OK {
		t.Errorf("%+v", check)
	}
}

// Transactions that were answered before a connection broke are not sent again.
func TestLinesAnsweredBeforeABreakCount(t *testing.T) {
	c, s := scripted(t, func(n int, id string) (string, bool) { return commitLine(id, n+1), n == 2 })
	if err := c.send(t, 4, 4); err != nil {
		t.Fatal(err)
	}
	times := map[string]int{}
	for _, doc := range s.got {
		times[doc]++
	}
	if first := times[s.got[0]]; first != 1 {
		t.Errorf("an answered transaction was sent %d times", first)
	}
	if c.tally.committed.Load() != 4 || c.tally.doubted.Load() != 2 {
		t.Errorf("committed %d, unknown %d", c.tally.committed.Load(), c.tally.doubted.Load())
	}
}

// A problem as the answer to a batch applies to each of its lines.
func TestAProblemForAWholeBatch(t *testing.T) {
	c, _ := scripted(t, func(n int, id string) (string, bool) {
		if n == 0 {
			return "WHOLE " + laterProblem, false
		}
		return commitLine(id, n+1), false
	})
	if err := c.send(t, 3, 3); err != nil {
		t.Fatal(err)
	}
	if c.tally.committed.Load() != 3 || c.tally.doubted.Load() != 0 || c.tally.errors()["no_primary"] != 3 {
		t.Errorf("committed %d, unknown %d, errors %v", c.tally.committed.Load(), c.tally.doubted.Load(), c.tally.errors())
	}
}

// A permanent rejection and an answer with another transaction's id end the run: correct documents
// never get either.
func TestWhatMustNotBeAnsweredEndsTheRun(t *testing.T) {
	for _, batch := range []int{1, 2} {
		for what, answer := range map[string]string{
			"was rejected: invalid": refusedProblem,
			`has the id "other"`:    commitLine("other", 7),
			"is not valid JSON":     `{"id":`,
		} {
			c, _ := scripted(t, func(int, string) (string, bool) { return answer, false })
			err := c.send(t, batch, batch)
			if err == nil || !strings.Contains(err.Error(), what) {
				t.Errorf("batch %d: got %v, want %s", batch, err, what)
			}
		}
	}
}

// An interrupted run ends, even if the nodes don't answer.
func TestAnInterruptedRunEnds(t *testing.T) {
	c, _ := scripted(t, func(int, string) (string, bool) { return laterProblem, false })
	ctx, cancel := context.WithCancelCause(context.Background())
	cancel(errors.New("interrupted"))
	if err := c.Run(ctx, 1, func(int) int { return 1 }); err == nil || !strings.Contains(err.Error(), "interrupted") {
		t.Errorf("got the error %v", err)
	}
}

// The kind of an answer follows from its outcome, code and retryable.
func TestReadingAnswers(t *testing.T) {
	for _, one := range []struct {
		doc  string
		want reply
		bad  bool
	}{
		{doc: commitLine("a", 12), want: reply{kind: committed, revision: 12}},
		{doc: `{"revision":12, "status":"committed", "id":"a", "group":"g"}`, want: reply{kind: committed, revision: 12, id: "a"}},
		{doc: `{"id":"a","group":"g","revision":4,"status":"aborted","code":"c"}`, want: reply{kind: aborted, revision: 4, id: "a", code: "c"}},
		{doc: `{"type":"/problems/aborted","status":409,"code":"c","outcome":"not_applied","retryable":false,"id":"a","revision":4}`, want: reply{kind: aborted, revision: 4, id: "a", code: "c"}},
		{doc: laterProblem, want: reply{kind: later, code: "no_primary"}},
		{doc: unknownProblem, want: reply{kind: unknown, code: "outcome_unknown"}},
		{doc: refusedProblem, want: reply{kind: refused, code: "invalid"}},
		{doc: commitLine("b", 12), bad: true},
		{doc: commitLine("a", 0), bad: true},
		{doc: `{"id":"a","group":"g","revision":12,"status":"committed","result":`, bad: true},
		{doc: ``, bad: true},
	} {
		got, err := readReply([]byte(one.doc), []byte("a"))
		if (err != nil) != one.bad || err == nil && got != one.want {
			t.Errorf("%s: %+v, %v", one.doc, got, err)
		}
	}
}

// The same worker and number give the same document and id. Ids and account names can be parsed.
func TestDocumentsAreMadeAgain(t *testing.T) {
	load := newTransfers(3, 50)
	for number := range 200 {
		first, second := load.appendDocument(nil, 4, number), load.appendDocument(nil, 4, number)
		if !bytes.Equal(first, second) {
			t.Fatalf("%s and %s", first, second)
		}
		worker, n, ok := load.parseID(string(load.appendID(nil, 4, number)))
		if !ok || worker != 4 || n != number {
			t.Fatalf("parsed %d %d %v", worker, n, ok)
		}
		d := load.draw(4, number)
		account, ok := load.parseAccount(string(load.appendAccount(nil, d.From)))
		if !ok || account != d.From || d.From == d.To || d.To < 0 || d.To >= 50 || d.Amount < 1 || d.Amount > MaxAmount {
			t.Fatalf("drawn %+v, account %d %v", d, account, ok)
		}
	}
	for _, foreign := range []string{"", "x-1-2", load.run + "-open-3", load.run + "-1", load.run + "-h1-2"} {
		if _, _, ok := load.parseID(foreign); ok {
			t.Errorf("%q was accepted as a transfer's id", foreign)
		}
	}
}

// A gap is the longest time between two commits that any client sees. A gap that is open when a
// fault begins counts from its beginning.
func TestGaps(t *testing.T) {
	g := NewGapMeter()
	for _, at := range []int64{100, 150, 400, 410} {
		g.note(at, 0)
	}
	if g.Longest() != 250 {
		t.Errorf("the longest gap is %d", g.Longest())
	}
	g.Reset()
	g.note(500, 0)
	g.note(495, 0) // another client, which read the clock a moment before
	g.note(520, 0)
	if g.Longest() != 90 || g.LastCommit() != 520 {
		t.Errorf("the longest gap is %d, the last commit at %d", g.Longest(), g.LastCommit())
	}
}

// A budget hands out its number of transactions, and more only as long as extra returns true.
func TestBudget(t *testing.T) {
	more := true
	b := Budget{extra: func() bool { return more }}
	b.left.Store(5)
	if got := []int{b.Take(3), b.Take(3), b.Take(3)}; fmt.Sprint(got) != "[3 2 3]" {
		t.Errorf("got %v", got)
	}
	more = false
	if got := b.Take(3); got != 0 {
		t.Errorf("got %d", got)
	}
}

func TestAWorkerFollowsThePrimaryUntilItFails(t *testing.T) {
	all, err := newServers([]string{"127.0.0.1:1", "127.0.0.1:2"}, "g", 1)
	if err != nil {
		t.Fatal(err)
	}
	s := shortcut{on: true}
	for i, step := range []struct {
		named    string
		took     time.Duration
		definite bool
		want     int
	}{
		{"127.0.0.1:3", -time.Hour, true, 0},
		{"127.0.0.1:2", -time.Hour, true, 1},
		{"", -time.Hour, true, 1},
		{"", 0, false, 0},
		{"127.0.0.1:2", 0, true, 0}, // during the pause
	} {
		x := exchange{sent: time.Now().Add(-step.took)}
		x.resp.Header.Set("Lockstep-Primary", step.named)
		if s.learn(all, &x, step.definite); s.or(0) != step.want {
			t.Errorf("step %d: node %d, want %d", i, s.or(0), step.want)
		}
	}
}

// The latency counts from the intended start of a request, so it includes stalls. Starts are evenly
// spaced even if all clients are busy. A request that never found a free connection counts with its
// time of waiting.
func TestAStallIsNotHidden(t *testing.T) {
	from := time.Now()
	to := from.Add(100 * time.Millisecond)
	p := newPace(2000, 2)
	ended := make(chan struct{})
	go func() {
		defer close(ended)
		p.run(context.Background(), to)
	}()
	var due []time.Time
	for range 3 {
		if start, ok := p.next(); ok {
			due = append(due, start)
		}
	}
	<-ended // all clients hang
	due = append(due, p.behind...)
	for i := 1; i < len(due); i++ {
		if apart := due[i].Sub(due[i-1]); apart != time.Millisecond {
			t.Fatalf("start %d is %v after the one before", i, apart)
		}
	}
	if last := due[len(due)-1]; to.Sub(last) > time.Millisecond || !last.Before(to) {
		t.Errorf("the last start was %v before the end", to.Sub(last))
	}
	w := stats.NewMeter(from, to)
	if behind := p.addBehind(w); behind != len(p.behind) || w.Latency.TotalCount() != int64(behind) || w.Committed != 0 {
		t.Errorf("%d of %d requests counted as behind, with %d latencies", behind, len(p.behind), w.Latency.TotalCount())
	}
}
