package router

import (
	"bufio"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/engine/outcome"
	"lockstep/router/order"
	"lockstep/txlog/testkit/wait"
)

// lateOrder answers transactions asynchronously in batches, like a log, and records the maximum in
// flight.
type lateOrder struct {
	mu      sync.Mutex
	waiting []*order.Request
	under   atomic.Int64
	most    atomic.Int64
	wake    chan struct{}
}

func newLateOrder(t testing.TB, bank *fakeGroup) *lateOrder {
	l := &lateOrder{wake: make(chan struct{}, 1)}
	bank.submit = func(r *order.Request) bool {
		if n := l.under.Add(1); n > l.most.Load() {
			l.most.Store(n)
		}
		l.mu.Lock()
		l.waiting = append(l.waiting, r)
		l.mu.Unlock()
		select {
		case l.wake <- struct{}{}:
		default:
		}
		return true
	}
	stop, stopped := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(stopped)
		for revision := uint64(10); ; {
			select {
			case <-stop:
				return
			case <-l.wake:
			}
			l.mu.Lock()
			batch := l.waiting
			l.waiting = nil
			l.mu.Unlock()
			// Answer in reverse, because outcomes may arrive out of order.
			for i := len(batch) - 1; i >= 0; i-- {
				r := batch[i]
				revision++
				l.under.Add(-1)
				o := outcome.Outcome{ID: r.Item.ID, Revision: revision, Committed: true, Result: []byte("null")}
				r.Done(order.Answer{Reply: outcome.Reply{Kind: outcome.Executed, Outcome: o}})
			}
		}
	}()
	t.Cleanup(func() { close(stop); <-stopped })
	return l
}

// A stream of any length uses bounded memory and keeps its order. Buffering this one would take
// several times the allowed memory.
func TestLongStreamTakesBoundedMemory(t *testing.T) {
	lines := 200_000
	if raceEnabled {
		lines = 20_000
	}
	bank := newBank(t)
	late := newLateOrder(t, bank)
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
	live := func() uint64 { // garbage and what other tests have left would count otherwise
		var m runtime.MemStats
		runtime.GC()
		runtime.ReadMemStats(&m)
		return m.HeapAlloc
	}
	before := live()
	in, out := io.Pipe()
	go func() {
		w := bufio.NewWriterSize(out, 64<<10)
		for i := range lines {
			fmt.Fprintf(w, `{"id":"%d","procedure":"transfer","params":{"from":"alice","to":"bob","amount":1}}`+"\n", i)
		}
		_ = w.Flush()
		_ = out.Close()
	}()
	req, err := http.NewRequest("POST", "http://lockstep"+transactionsPath, in)
	if err != nil {
		t.Fatal(err)
	}
	req.Header.Set("Content-Type", "application/x-ndjson")
	c := clientOf(t, ln)
	c.Timeout = time.Minute
	resp, err := c.Do(req)
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _ = resp.Body.Close() }()
	answers := bufio.NewScanner(resp.Body)
	var peak uint64
	n := 0
	for ; answers.Scan(); n++ {
		if want := fmt.Sprintf(`{"id":"%d",`, n); !strings.HasPrefix(answers.Text(), want) {
			t.Fatalf("answer %d is %s", n, answers.Text())
		}
		if n%10_000 == 0 {
			peak = max(peak, live())
		}
	}
	if answers.Err() != nil || n != lines {
		t.Fatalf("%d answers of %d: %v", n, lines, answers.Err())
	}
	if most := late.most.Load(); most > maxStreamLines {
		t.Errorf("%d lines were in flight at once, more than %d", most, maxStreamLines)
	}
	if t.Logf("the heap went from %d to %d MiB", before>>20, peak>>20); peak > before+32<<20 {
		t.Error("that is too much")
	}
}

// A client may wait for each response before it sends the next line.
func TestStreamAnswersBeforeTheNextLine(t *testing.T) {
	bank := newBank(t)
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
	for _, path := range []string{transactionsPath, transactionsPath + "?ordered=true"} {
		in, out := io.Pipe()
		req, _ := http.NewRequest("POST", "http://lockstep"+path, in)
		req.Header.Set("Content-Type", "application/x-ndjson")
		resp, err := clientOf(t, ln).Do(req)
		if err != nil {
			t.Fatal(err)
		}
		answers := bufio.NewReader(resp.Body)
		for range 3 {
			if _, err := io.WriteString(out, transferOfOne+"\n"); err != nil {
				t.Fatal(err)
			}
			line, err := answers.ReadString('\n')
			if err != nil || !strings.Contains(line, `"committed"`) {
				t.Fatalf("%q %v", line, err)
			}
		}
		_ = out.Close()
		if rest, err := io.ReadAll(answers); err != nil || len(rest) > 0 {
			t.Errorf("%q %v", rest, err)
		}
		_ = resp.Body.Close()
	}
}

// With ?ordered=true, a line is proposed only after the previous one has an outcome.
func TestOrderedStreamProposesOneAtATime(t *testing.T) {
	bank := newBank(t)
	late := newLateOrder(t, bank)
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
	body := strings.Repeat(transferOfOne+"\n", 50)
	_, _, answer := send(t, clientOf(t, ln), "POST", transactionsPath+"?ordered=true", body, "Content-Type", "application/x-ndjson")
	if n := strings.Count(answer, "\n"); n != 50 {
		t.Errorf("%d answers", n)
	}
	if most := late.most.Load(); most != 1 {
		t.Errorf("%d lines were in flight at once", most)
	}
}

// A full queue slows a stream down instead of refusing its lines.
func TestStreamWaitsForAFullQueue(t *testing.T) {
	bank := newBank(t)
	var tries atomic.Int64
	bank.submit = func(r *order.Request) bool {
		if tries.Add(1)%3 == 0 {
			return false
		}
		r.Done(order.Answer{Err: order.ErrOverloaded})
		return true
	}
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
	c := clientOf(t, ln)
	_, _, answer := send(t, c, "POST", transactionsPath, strings.Repeat(transferOfOne+"\n", 20), "Content-Type", "application/x-ndjson")
	if n := strings.Count(answer, `"committed"`); n != 20 {
		t.Errorf("%d of 20 lines committed:\n%s", n, answer)
	}
	bank.submit = scriptedOrder("overloaded")
	_, _, answer = send(t, c, "POST", transactionsPath+"?timeout=0.02", transferOfOne, "Content-Type", "application/x-ndjson")
	if !strings.Contains(answer, `"code":"overloaded"`) {
		t.Errorf("at the deadline: %s", answer)
	}
}

// A line over the limit is refused, and the stream continues.
func TestOverlongLine(t *testing.T) {
	bank := newBank(t)
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
	body := transferOfOne + "\n" + `{"x":"` + strings.Repeat("x", 5<<20) + `"}` + "\n" + transferOfOne
	_, _, answer := send(t, clientOf(t, ln), "POST", transactionsPath, body, "Content-Type", "application/x-ndjson")
	lines := strings.Split(strings.TrimSpace(answer), "\n")
	if len(lines) != 3 || !strings.Contains(lines[1], `"too_large"`) || !strings.Contains(lines[2], `"committed"`) {
		t.Errorf("%s", answer)
	}
}

// The unread rest of a stream is not mistaken for the connection's next request.
func TestStreamsShareAConnection(t *testing.T) {
	bank := newBank(t)
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
	conn := dial(t, ln)
	answers := bufio.NewReader(conn)
	for range 3 {
		body := "{bad\n" + strings.Repeat(transferOfOne+"\n", 400)
		fmt.Fprintf(conn, "POST %s?ordered=true HTTP/1.1\r\nHost: x\r\nContent-Type: application/x-ndjson\r\nContent-Length: %d\r\n\r\n%s", transactionsPath, len(body), body)
		resp, err := http.ReadResponse(answers, nil)
		if err != nil {
			t.Fatal(err)
		}
		text, err := io.ReadAll(resp.Body)
		if err != nil || strings.Count(string(text), "\n") != 1 || !strings.Contains(string(text), "malformed") {
			t.Fatalf("%s %v", text, err)
		}
	}
}

// A client that disconnects during a line or a response leaks no goroutines. The leak check
// verifies that.
func TestClientVanishesDuringStream(t *testing.T) {
	bank := newBank(t)
	newLateOrder(t, bank)
	s, addr := startLoopback(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
	for _, lines := range []int{0, 3, 5000} {
		conn := connect(t, addr)
		fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: x\r\nContent-Type: application/x-ndjson\r\nTransfer-Encoding: chunked\r\n\r\n", transactionsPath)
		for range lines {
			fmt.Fprintf(conn, "%x\r\n%s\n\r\n", len(transferOfOne)+1, transferOfOne)
		}
		fmt.Fprintf(conn, "20\r\n{\"procedure\":")
		_ = conn.Close()
	}
	s.untilIdle(t)
}

// If a client doesn't read, the server stops reading too, and disconnects after WriteTimeout.
func TestClientThatDoesNotRead(t *testing.T) {
	bank := newBank(t)
	late := newLateOrder(t, bank)
	s, addr := startLoopback(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}}, func(c *Config) { c.WriteTimeout = time.Second })
	conn := connect(t, addr)
	fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: x\r\nContent-Type: application/x-ndjson\r\nContent-Length: 1000000000\r\n\r\n", transactionsPath)
	block := []byte(strings.Repeat(transferOfOne+"\n", 1000))
	go func() {
		for {
			if _, err := conn.Write(block); err != nil {
				return
			}
		}
	}()
	// Check on the server's side. With a closed TCP window, the client may not notice for minutes.
	wait.Until(t, "the connection has ended", func() (string, bool) {
		begun, n := late.most.Load() > 0, s.http.GetOpenConnectionsCount()
		return fmt.Sprint(n, " connections"), begun && n == 0
	})
	if most := late.most.Load(); most > maxStreamLines {
		t.Errorf("%d lines in flight", most)
	}
}

// A stalled stream ends after StreamIdle, with a line that explains why.
func TestStalledStream(t *testing.T) {
	bank := newBank(t)
	_, addr := startLoopback(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}}, func(c *Config) { c.StreamIdle = 50 * time.Millisecond })
	conn := connect(t, addr)
	fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: x\r\nContent-Type: application/x-ndjson\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\n\r\n", transactionsPath, len(transferOfOne)+1, transferOfOne)
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	text, err := io.ReadAll(resp.Body)
	lines := strings.Split(strings.TrimSpace(string(text)), "\n")
	if err != nil || len(lines) != 2 || !strings.Contains(lines[0], "committed") || !strings.Contains(lines[1], "deadline_exceeded") {
		t.Errorf("%s %v", text, err)
	}
}

// untilIdle waits until the server has no request in flight.
func (s *Server) untilIdle(t *testing.T) {
	t.Helper()
	wait.Until(t, "all requests are over", func() (string, bool) {
		n := s.metrics.inFlight.Load()
		return fmt.Sprint(n, " requests in flight"), n == 0
	})
}

// A stopping node sends the outstanding responses, and reports the line at which to resume on
// another node.
func TestShutdownEndsStreams(t *testing.T) {
	bank := newBank(t)
	s, addr := startLoopback(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
	conn := connect(t, addr)
	fmt.Fprintf(conn, "POST %s HTTP/1.1\r\nHost: x\r\nContent-Type: application/x-ndjson\r\nTransfer-Encoding: chunked\r\n\r\n%x\r\n%s\n\r\n", transactionsPath, len(transferOfOne)+1, transferOfOne)
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	answers := bufio.NewReader(resp.Body)
	if line, err := answers.ReadString('\n'); err != nil || !strings.Contains(line, "committed") {
		t.Fatalf("%s %v", line, err)
	}
	ctx, cancel := context.WithTimeout(context.Background(), long)
	defer cancel()
	if err := s.Shutdown(ctx); err != nil {
		t.Fatal(err)
	}
	rest, err := io.ReadAll(answers)
	if err != nil || !strings.Contains(string(rest), `"code":"draining"`) || !strings.Contains(string(rest), "from line 2") {
		t.Errorf("%s %v", rest, err)
	}
}

// Waiting for a long schema change doesn't delay shutdown.
func TestShutdownEndsAWaitForASchemaChange(t *testing.T) {
	bank := newBank(t)
	bank.schemaWait = make(chan struct{})
	s, addr := startLoopback(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
	conn := connect(t, addr)
	fmt.Fprint(conn, "PUT /v1/groups/bank/schema HTTP/1.1\r\nHost: x\r\nContent-Type: application/yaml\r\nContent-Length: 10\r\n\r\ntables: {}")
	<-bank.schemaWait
	ctx, cancel := context.WithTimeout(context.Background(), long)
	defer cancel()
	if err := s.Shutdown(ctx); err != nil {
		t.Fatal(err)
	}
	resp, err := http.ReadResponse(bufio.NewReader(conn), nil)
	if err != nil {
		t.Fatal(err)
	}
	if body, err := io.ReadAll(resp.Body); err != nil || !strings.Contains(string(body), `"code":"outcome_unknown"`) {
		t.Errorf("%s %v", body, err)
	}
}

// The pump may hold lines that only it can submit. So it must do that before each wait, however the window has changed.
func TestAWindowSubmitsBeforeItWaits(t *testing.T) {
	stop := make(chan struct{})
	defer time.AfterFunc(wait.Patience, func() { close(stop) }).Stop()
	w := window{sent: 1, most: 1, open: make(chan struct{}, 1)}
	if !w.wait(1, func() { w.done(0, 0) }, stop) {
		t.Error("the line was not let through")
	}
}

// The client needs the id to find out what became of the line.
func TestALineWithoutAnAnswerIsNamed(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		bank, stalled := newBank(t), make(chan struct{})
		bank.submit = func(r *order.Request) bool {
			if r.Item.ID.Key == "stalls" {
				<-stalled
			}
			return true
		}
		_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
		body := oneTransfer + "\n" + `{"id":"stalls",` + oneTransfer[1:] + "\n" + oneTransfer + "\n"
		resp, err := clientOf(t, ln).Post("http://lockstep"+transactionsPath, ndjson, strings.NewReader(body))
		if err != nil {
			t.Fatal(err)
		}
		defer resp.Body.Close()
		defer close(stalled)
		answers := bufio.NewScanner(resp.Body)
		for _, id := range []string{"ls-0000000000000abc-1", "stalls", ""} { // the last line hasn't got its id yet
			var got struct{ Code, ID string }
			if !answers.Scan() || json.Unmarshal(answers.Bytes(), &got) != nil || got.Code != "outcome_unknown" || got.ID != id {
				t.Errorf("got %s (%v), want the id %q", answers.Text(), answers.Err(), id)
			}
		}
	})
}
