package router

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/engine/access"
	"lockstep/engine/program"
	"lockstep/engine/value"
	"lockstep/router/callers"
)

const aliceLine = `{"row":{"table":"accounts","key":["alice"]}}` + "\n"

// lineWith adds members to a line.
func lineWith(line, members string) string { return strings.TrimSuffix(line, "}\n") + members + "}\n" }

type lineAnswer struct {
	Index, Status int
	Revision      json.Number
	Body          json.RawMessage
}

// openBatch sends a batch, and returns a function that waits for its next answer.
func openBatch(t *testing.T, c *http.Client, lines string, header ...string) func() lineAnswer {
	req, _ := http.NewRequestWithContext(context.Background(), "POST", "http://lockstep"+batchPath, strings.NewReader(lines))
	header = append(header, "Content-Type", ndjson, "Accept", ndjson, "Accept-Encoding", "identity")
	for i := 0; i < len(header); i += 2 {
		req.Header.Set(header[i], header[i+1])
	}
	opened := make(chan *http.Response, 1)
	go func() {
		resp, _ := c.Do(req)
		opened <- resp
	}()
	var answers *bufio.Reader
	return func() (a lineAnswer) {
		t.Helper()
		if answers == nil {
			resp := <-opened
			if resp == nil {
				t.Fatal("the batch has failed")
			}
			t.Cleanup(func() { _ = resp.Body.Close() })
			answers = bufio.NewReader(resp.Body)
		}
		line, _ := answers.ReadBytes('\n')
		if err := json.Unmarshal(line, &a); err != nil {
			t.Fatalf("%v: %.200s", err, line)
		}
		return a
	}
}

func TestReadsGetTheSameAnswersInABatch(t *testing.T) {
	type read struct{ line, method, path, body string }
	var reads []read
	for members, params := range map[string]string{
		``:                         "",
		`,"consistency":"local"`:   "consistency=local",
		`,"consistency":"best"`:    "consistency=best",
		`,"consistency":"session"`: "consistency=session",
		`,"consistency":"session","min_revision":3`: "consistency=session&min_revision=3",
		`,"consistency":"session","min_revision":9`: "consistency=session&min_revision=9",
		`,"consistency":"bounded","max_lag_ms":50`:  "consistency=bounded&max_lag_ms=50",
		`,"min_revision":-1`:                        "min_revision=-1",
		`,"at_revision":2`:                          "at_revision=2",
	} {
		// The next row must not inherit this one's options.
		reads = append(reads, read{lineWith(aliceLine, `,"consistency":"local"`), "GET", "/tables/accounts/rows?key=alice&consistency=local", ""})
		for row, path := range map[string]string{
			`"accounts","key":["alice"]`:       "accounts/rows?key=alice",
			`"accounts","key":["a\u0026b +é"]`: "accounts/rows?key=a%26b%20%2B%C3%A9",
			`"accounts","key":[""]`:            "accounts/rows?key=",
			`"../a?b","key":["1","2"]`:         "..%2Fa%3Fb/rows?key=1&key=2",
		} {
			// A row takes a shorter way after one that was found.
			reads = append(reads, read{lineWith(aliceLine, members), "GET", "/tables/accounts/rows?key=alice&" + params, ""})
			reads = append(reads, read{`{"row":{"table":` + row + "}" + members + "}\n", "GET", "/tables/" + path + "&" + params, ""})
		}
		for _, doc := range []string{`{"steps":[],"params":{"a":1}}`, `{"steps":[],"params":{"abort":1}}`, `{"procedure":"none"}`, oneTransfer, `null`} {
			reads = append(reads, read{`{"query":` + doc + members + "}\n", "POST", "/query?" + params, doc})
		}
	}
	compare := func(t *testing.T, c *http.Client, header ...string) {
		var lines strings.Builder
		for _, r := range reads {
			lines.WriteString(r.line)
		}
		next := openBatch(t, c, lines.String(), header...)
		answers := make([]lineAnswer, len(reads))
		for range reads {
			a := next()
			answers[a.Index] = a
		}
		for i, r := range reads {
			status, h, text := send(t, c, r.method, "/v1/groups/bank"+r.path, r.body, header...)
			a := answers[i]
			if got, want := fmt.Sprintln(a.Status, a.Revision, string(a.Body)), fmt.Sprintln(status, h.Get("Lockstep-Revision"), strings.TrimSpace(text)); got != want {
				t.Errorf("%s got %swant %s", r.line, got, want)
			}
		}
	}
	inFakeTime(t, func(t *testing.T) {
		forwarding, _, bank := twoNodes(t)
		bank.rows["a&b +é"] = 1
		compare(t, forwarding)
		for _, group := range []string{"bank", "shop"} {
			secret, id, hash := callers.NewSecret()
			directory := callers.NewDirectory(true, []callers.Token{{ID: id, Name: "till", Hash: hash, Grants: []callers.Grant{{Role: "reader", Group: group}}}}, nil)
			_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}}, func(c *Config) { c.Callers = fakeCallers{directory: directory} })
			compare(t, clientOf(t, ln), "Authorization", "Bearer "+secret)
		}
	})
}

// watchedBank counts views and rows. A read of the row "slow" waits until the channel closes.
type watchedBank struct {
	*fakeGroup
	views, closed, reads atomic.Int64
	slow                 chan struct{}
}

type watchedView struct {
	View
	bank *watchedBank
}

type watchedCluster struct {
	Cluster
	bank Group
}

func (c watchedCluster) Lookup(string) (Group, bool) { return c.bank, true }

func (b *watchedBank) View(who access.Who) (View, error) {
	b.views.Add(1)
	v, err := b.fakeGroup.View(who)
	return watchedView{v, b}, err
}

func (v watchedView) Row(table string, key []string) (value.Value, *program.Refusal, error) {
	switch v.bank.reads.Add(1); key[0] {
	case "slow":
		<-v.bank.slow
	case "large":
		return value.OfString(strings.Repeat("x", 256<<10)), nil, nil
	}
	return v.View.Row(table, key)
}

func (v watchedView) Close() { v.bank.closed.Add(1) }

func watchBank(t *testing.T) (*watchedBank, *http.Client) {
	bank := &watchedBank{fakeGroup: newBank(t), slow: make(chan struct{})}
	_, ln := startServer(t, &fakeCluster{}, func(c *Config) { c.Cluster = watchedCluster{c.Cluster, bank} })
	return bank, clientOf(t, ln)
}

func TestABatchSharesAReadIndexFromAfterItsArrival(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		bank, c := watchBank(t)
		indexes := make(chan uint64, 2)
		bank.readIndex = func(context.Context) (uint64, error) { return <-indexes, nil }
		early := openBatch(t, c, aliceLine+lineWith(aliceLine, `,"consistency":"local"`))
		if a := early(); a.Index != 1 {
			t.Fatalf("before any read index: %+v", a)
		}
		synctest.Wait()
		// Now another replica acknowledges the entry 8.
		late := openBatch(t, c, strings.Repeat(aliceLine, 50))
		synctest.Wait()
		indexes <- 7
		early()
		indexes <- 8
		synctest.Wait()
		bank.advance(func() { bank.applied, bank.revision = 8, 4 })
		for range 50 {
			if a := late(); a.Status != 200 || a.Revision != "4" {
				t.Fatalf("got %d at the revision %s", a.Status, a.Revision)
			}
		}
		if n := bank.views.Load(); n != 3 {
			t.Errorf("%d views, want two for the first batch and one for the second", n)
		}
	})
}

func TestABatchOvertakesItsSlowReads(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		bank, c := watchBank(t)
		began, slow := time.Now(), strings.Replace(aliceLine, "alice", "slow", 1)
		future := lineWith(aliceLine, `,"consistency":"session","min_revision":4`)
		next := openBatch(t, c, aliceLine+strings.Repeat(slow, 100)+future+lineWith(future, `,"timeout":0.1`)+aliceLine)
		expect := func(index, status int, within time.Duration) {
			if a := next(); a.Index != index || a.Status != status || time.Since(began) > within {
				t.Errorf("after %v, the line %d got %s; want %d for the line %d", time.Since(began), a.Index, a.Body, status, index)
			}
		}
		expect(0, 200, slowRead)
		expect(103, 200, 10*slowRead)
		expect(102, 503, 100*time.Millisecond)
		bank.advance(func() { bank.revision++ })
		expect(101, 200, 100*time.Millisecond)
		close(bank.slow)
		for range 100 {
			next()
		}
		if synctest.Wait(); bank.closed.Load() != bank.views.Load() {
			t.Errorf("%d of %d views were closed", bank.closed.Load(), bank.views.Load())
		}
		_, _, metrics := send(t, c, "GET", "/metrics", "")
		for _, want := range []string{`http_in_flight 1`, `batched_reads_total{kind="row"} 104`, `http_requests_total{route="rows",status="4xx"} 100`} {
			if !strings.Contains(metrics, "\nlockstep_"+want+"\n") {
				t.Errorf("the metrics lack %s", want)
			}
		}
	})
}

func TestABatchLimitsTheAnswersThatWaitForItsClient(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		bank, c := watchBank(t)
		large := strings.Replace(aliceLine, "alice", "large", 1)
		count := func(next func() lineAnswer) map[int]int {
			statuses := map[int]int{}
			for range 100 {
				statuses[next().Status]++
			}
			return statuses
		}
		next := openBatch(t, c, strings.Repeat(large, 100))
		synctest.Wait()
		if ahead, got := bank.reads.Load(), count(next); ahead > 16 || got[200] != 100 {
			t.Errorf("%d rows were read ahead, and the statuses are %v", ahead, got)
		}
		// These are all under way before the first answer.
		next = openBatch(t, c, strings.Repeat(lineWith(large, `,"consistency":"session","min_revision":4`), 100))
		synctest.Wait()
		bank.advance(func() { bank.revision++ })
		synctest.Wait()
		if got := count(next); got[200] < 64 || got[429] < 20 {
			t.Errorf("the statuses are %v", got)
		}
	})
}

func TestABatchRefusesWhatAReadWouldIgnore(t *testing.T) {
	_, c := watchBank(t)
	for line, want := range map[string]string{
		lineWith(aliceLine, `,"key":"k"`):                    "/key: it is the id",
		lineWith(aliceLine, `,"query":{}`):                   "/query: the line has a row",
		lineOf(`"min_revision":1,`):                          "/min_revision: it is only for reads",
		`{"row":{"table":"accounts"}}`:                       "row: write only",
		`{"row":{"table":"accounts","key":[null]}}`:          "row: write only",
		`{"row":{"table":"accounts","key":["a"],"limit":1}}`: "row: write only",
	} {
		if a := openBatch(t, c, line)(); a.Status != 400 || !strings.Contains(string(a.Body), want) {
			t.Errorf("%s: got %s", line, a.Body)
		}
	}
}

func TestABatchDoesNotWaitForACopyThatServesNoReads(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		others, bank := newMesh(t, 1), newBank(t)
		bank.readIndex = func(context.Context) (uint64, error) { return 1000, nil } // it is far behind
		_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}}, func(c *Config) { c.Readers = others })
		began := time.Now()
		if a := openBatch(t, clientOf(t, ln), aliceLine)(); a.Status != 200 || time.Since(began) > 0 {
			t.Errorf("after %v: %s", time.Since(began), a.Body)
		}
	})
}

// faultyBank panics when a read waits for it or closes a view.
type faultyBank struct{ *fakeGroup }

type faultyView struct{ View }

func (faultyBank) WaitIndex(context.Context, uint64) error { panic("a fault") }
func (faultyView) Close()                                  { panic("a fault") }

func (b faultyBank) View(who access.Who) (View, error) {
	v, err := b.fakeGroup.View(who)
	return faultyView{v}, err
}

func TestANodeSurvivesAPanicAroundTheReadsOfABatch(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		bank := faultyBank{newBank(t)}
		bank.readIndex = func(context.Context) (uint64, error) { return 1000, nil }
		_, ln := startServer(t, &fakeCluster{}, func(c *Config) { c.Cluster = watchedCluster{c.Cluster, bank} })
		if a := openBatch(t, clientOf(t, ln), aliceLine)(); a.Status != 500 {
			t.Errorf("got %s", a.Body)
		}
	})
}
