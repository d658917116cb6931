package router

import (
	"bufio"
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/valyala/fasthttp"

	"lockstep/router/compress"
)

const (
	smallTransfer    = `{"procedure": "transfer", "params": {"from": "alice", "to": "bob", "amount": 1}}`
	bankTransactions = "/v1/groups/bank/transactions"
)

var testCoders compress.Coders

func packed(e compress.Encoding, plain string) string {
	out, _ := testCoders.Append(nil, e, []byte(plain))
	return string(out)
}

func eachEncoding(t *testing.T, test func(*testing.T, compress.Encoding, *Server, *http.Client, *fakeGroup)) {
	for _, e := range []compress.Encoding{compress.Gzip, compress.Zstd} {
		t.Run(e.String(), func(t *testing.T) {
			bank := newBank(t)
			s, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}})
			test(t, e, s, clientOf(t, ln), bank)
		})
	}
}

func TestCompressedBodies(t *testing.T) {
	eachEncoding(t, func(t *testing.T, e compress.Encoding, _ *Server, c *http.Client, bank *fakeGroup) {
		one, lines := packed(e, smallTransfer), packed(e, strings.Repeat(smallTransfer+"\n", 3))
		for _, test := range []struct {
			body, kind, encoding string
			status, executed     int
			want                 string
		}{
			{one, "json", e.String(), 200, 1, "committed"},
			{lines, "x-ndjson", e.String(), 200, 3, "committed"},
			{one[:len(one)-1], "json", e.String(), 400, 0, "is truncated"},
			{lines[:len(lines)-1], "x-ndjson", e.String(), 400, 0, "is truncated"},
			{smallTransfer, "json", e.String(), 400, 0, "is corrupt"},
			{packed(e, smallTransfer+strings.Repeat(" ", MaxDocumentBytes)), "json", e.String(), 413, 0, "decompressed"},
			{packed(e, strings.Repeat(" ", maxStreamBytes+9)+"\n"+smallTransfer), "x-ndjson", e.String(), 200, 1, "too_large"},
			{one, "json", "br", 415, 0, `"code":"unsupported_encoding","outcome":"not_applied"`},
			{one, "json", "gzip, zstd", 415, 0, "unsupported_encoding"},
		} {
			bank.advance(func() { bank.submitted = 0 })
			status, head, text := send(t, c, "POST", bankTransactions, test.body, "Content-Type", "application/"+test.kind, "Content-Encoding", test.encoding)
			bank.advance(func() {
				if status != test.status || !strings.Contains(text, test.want) || bank.submitted != test.executed || (status == 415) != (head.Get("Accept-Encoding") == "gzip, zstd") {
					t.Errorf("want %d %s: %d executed, %d %v %s", test.status, test.want, bank.submitted, status, head, text)
				}
			})
		}
	})
}

func TestOnlyLargeAnswersAreCompressed(t *testing.T) {
	eachEncoding(t, func(t *testing.T, e compress.Encoding, _ *Server, c *http.Client, _ *fakeGroup) {
		_, head, text := send(t, c, "GET", "/openapi.yaml", "", "Accept-Encoding", e.String())
		plain, err := io.ReadAll(testCoders.NewReader(e, strings.NewReader(text)))
		if err != nil || string(plain) != string(openAPI) || head.Get("Content-Encoding") != e.String() || head.Get("Vary") != "Accept-Encoding" {
			t.Errorf("large: %v %v", head, err)
		}
		if _, head, text = send(t, c, "GET", "/openapi.yaml", "", "Accept-Encoding", e.String()+";q=0"); text != string(openAPI) || head.Get("Vary") != "Accept-Encoding" {
			t.Errorf("refused: %v", head)
		}
		if _, head, _ = send(t, c, "POST", bankTransactions, smallTransfer, "Accept-Encoding", e.String()); head.Get("Content-Encoding")+head.Get("Vary") != "" {
			t.Errorf("small: %v", head)
		}
		_, head, _ = send(t, c, "GET", "/console/main.js", "", "Accept-Encoding", e.String())
		if status, _, _ := send(t, c, "GET", "/console/main.js", "", "If-None-Match", head.Get("Etag")); status != 304 || !strings.HasPrefix(head.Get("Etag"), "W/") {
			t.Errorf("cached: %d %v", status, head)
		}
	})
}

// Each line is answered before the next is sent. The body then breaks off within a line.
func TestCompressedStreamsHoldNothingBack(t *testing.T) {
	eachEncoding(t, func(t *testing.T, e compress.Encoding, _ *Server, c *http.Client, _ *fakeGroup) {
		body, sender := io.Pipe()
		defer sender.Close()
		lines := testCoders.NewWriter(e, sender)
		first := make(chan struct{})
		go func() {
			defer close(first)
			_, _ = io.WriteString(lines, smallTransfer+"\n")
		}()
		rq, _ := http.NewRequest("POST", "http://lockstep"+bankTransactions, body)
		rq.Header = http.Header{"Content-Type": {string(typeLines)}, "Content-Encoding": {e.String()}, "Accept-Encoding": {e.String()}}
		rs, err := c.Do(rq)
		if err != nil {
			t.Fatal(err)
		}
		defer rs.Body.Close()
		answers := bufio.NewReader(testCoders.NewReader(e, rs.Body))
		<-first
		for _, next := range []string{smallTransfer + "\n", smallTransfer} {
			if line, err := answers.ReadString('\n'); !strings.Contains(line, "committed") {
				t.Fatal(line, err)
			}
			_, _ = io.WriteString(lines, next)
		}
		_ = sender.Close()
		if rest, err := io.ReadAll(answers); err != nil || strings.Contains(string(rest), "committed") || !strings.Contains(string(rest), "at line 3: the "+e.String()+" data is truncated") {
			t.Errorf("%s %v", rest, err)
		}
	})
}

func TestStreamsBeyondTheLimitArePlain(t *testing.T) {
	eachEncoding(t, func(t *testing.T, e compress.Encoding, s *Server, c *http.Client, _ *fakeGroup) {
		encoding := func() string {
			_, head, _ := send(t, c, "POST", bankTransactions, smallTransfer, "Content-Type", string(typeLines), "Accept-Encoding", e.String())
			return head.Get("Content-Encoding")
		}
		for range maxCompressedStreams - 1 {
			s.compressedStreams <- struct{}{}
		}
		if first, second := encoding(), encoding(); first != e.String() || second != e.String() {
			t.Error("the last slot isn't used, or isn't freed")
		}
		if s.compressedStreams <- struct{}{}; encoding() != "" {
			t.Error("a stream without a slot is compressed")
		}
	})
}

// The node with the client's connection does all the coding, and forwards calls as transactions. So
// the other node may run an earlier version.
func TestNodesExchangePlainTransactions(t *testing.T) {
	c, w, _ := twoNodes(t)
	for path, test := range map[string]struct {
		kind, body string
		lines      int
	}{
		"/v1/groups/bank/procedures/transfer": {"application/json", `{"from": "alice", "to": "bob", "amount": 1}`, 1},
		bankTransactions:                      {string(typeLines), strings.Repeat(smallTransfer+"\n", 30), 30},
	} {
		// Go's transport asks for gzip, and decodes it once.
		_, _, text := send(t, c, "POST", path, packed(compress.Zstd, test.body), "Content-Type", test.kind, "Content-Encoding", "zstd")
		if seen := string(w.seen); strings.Count(text, "committed") != test.lines || strings.Contains(seen, "-Encoding") || !strings.HasPrefix(seen, "POST "+bankTransactions) {
			t.Errorf("%s: %s\nforwarded: %s", path, text, seen)
		}
	}
}

func BenchmarkSmallAnswer(b *testing.B) {
	for name, accepted := range map[string]string{"plain": "", "accept-encoding": "gzip, deflate, br, zstd"} {
		b.Run(name, func(b *testing.B) {
			s, _ := startServer(b, &fakeCluster{groups: map[string]*fakeGroup{"bank": newBank(b)}})
			var rq fasthttp.Request
			rq.SetRequestURI("/v1/groups/bank/tables/accounts/rows?key=alice&consistency=local")
			if accepted != "" {
				rq.Header.Set(fasthttp.HeaderAcceptEncoding, accepted)
			}
			var ctx fasthttp.RequestCtx
			b.ReportAllocs()
			for b.Loop() {
				ctx.Init(&rq, nil, nil)
				ctx.Response.Reset()
				if s.handle(&ctx, false); ctx.Response.StatusCode() != fasthttp.StatusOK {
					b.Fatal(ctx.Response.String())
				}
			}
		})
	}
}
