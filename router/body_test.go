package router

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"reflect"
	"strings"
	"testing"

	"github.com/valyala/fasthttp"
)

// The first part of a body may be a valid document, but it is not what the client meant to send.
func TestABodyThatBreaksOffIsRefused(t *testing.T) {
	_, address := startLoopback(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": newBank(t)}})
	doc := `{"procedure": "balance", "params": {"id": "a"}}` + strings.Repeat(" ", 2*prefetchedBytes)
	chunk := fmt.Sprintf("Transfer-Encoding: chunked\r\n\r\n%x\r\n%s\r\n", len(doc), doc)
	for name, c := range map[string]struct {
		rest   string
		broken bool
	}{
		"whole":           {fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(doc), doc), false},
		"short":           {fmt.Sprintf("Content-Length: %d\r\n\r\n%s", len(doc)+1, doc), true},
		"all chunks":      {chunk + "0\r\n\r\n", false},
		"between chunks":  {chunk, true},
		"within a chunk":  {chunk + "5\r\n  ", true},
		"within its size": {chunk + "5", true},
	} {
		conn := connect(t, address)
		_, _ = io.WriteString(conn, "POST /v1/groups/bank/transactions HTTP/1.1\r\nHost: a\r\n"+c.rest)
		_ = conn.(*net.TCPConn).CloseWrite()
		answer, _ := io.ReadAll(conn)
		_ = conn.Close()
		if len(answer) == 0 || strings.Contains(string(answer), "the body broke off") != c.broken {
			t.Errorf("%s: got %s", name, answer)
		}
	}
}

func TestAConnectionServesAgainAfterItsBufferWasReleased(t *testing.T) {
	const size = 16 << 10
	s := fasthttp.Server{StreamRequestBody: true, ReadBufferSize: size, Handler: func(ctx *fasthttp.RequestCtx) {
		body, _ := io.ReadAll(ctx.RequestBodyStream())
		defer (&Request{HTTP: ctx}).releaseReadBuffer()()
		fmt.Fprint(ctx, string(body), reflect.ValueOf(ctx.RequestBodyStream()).Elem().FieldByName("reader").Elem().FieldByName("buf").Len())
	}}
	conn, served := net.Pipe()
	defer conn.Close()
	go s.ServeConn(served)
	request := func(body string, padding int) string {
		return "POST / HTTP/1.1\r\nHost: h\r\nX: " + strings.Repeat("x", padding) + "\r\nContent-Length: 1\r\n\r\n" + body
	}
	go func() {
		for _, sent := range []string{request("a", 1), request("b", size-100), request("c", 1) + request("d", 1)} {
			_, _ = io.WriteString(conn, sent)
		}
	}()
	answers := bufio.NewReader(conn)
	for _, want := range []string{"a0", "b0", "c16384", "d0"} { // the buffer stays while it has the next request
		var answer fasthttp.Response
		if err := answer.Read(answers); err != nil || string(answer.Body()) != want {
			t.Fatalf("got %q and %v, want %s", answer.Body(), err, want)
		}
	}
}

func TestJSONMayBeginWithAByteOrderMark(t *testing.T) {
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": newBank(t)}})
	c := clientOf(t, ln)
	for _, rq := range []struct{ path, kind, body string }{
		{transactionsPath, "json", keyedTransfer},
		{transactionsPath, "x-ndjson", keyedTransfer},
		{"/v1/groups/bank/procedures/transfer", "json", `{"from":"alice","to":"bob","amount":1}`},
	} {
		for _, mark := range []string{"\ufeff", ""} { // the second is a retry
			_, _, answer := send(t, c, "POST", rq.path, mark+rq.body, "Content-Type", "application/"+rq.kind)
			if !strings.Contains(answer, `"status":"committed"`) {
				t.Errorf("%+v after %q: %s", rq, mark, answer)
			}
		}
	}
}
