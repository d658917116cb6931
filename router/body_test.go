package router

import (
	"fmt"
	"io"
	"net"
	"strings"
	"testing"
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
