package router

import (
	"context"
	"fmt"
	"strings"
	"testing"
)

// firstRelease is a node that ignores unknown parameters, and has no dry runs.
type firstRelease struct{ t *testing.T }

func (n firstRelease) Forward(_ context.Context, _ string, request func() ([]byte, error)) ([]byte, bool, error) {
	raw, err := request()
	if !strings.HasPrefix(string(raw), "POST /v1/groups/bank/dry-run?trace=true ") {
		n.t.Errorf("this may commit:\n%s", raw)
	}
	const body = `{"type":"/problems/not_found","status":404,"detail":"there is nothing at this path","code":"not_found"}`
	return fmt.Appendf(nil, "HTTP/1.1 404 Not Found\r\nContent-Length: %d\r\n\r\n%s", len(body), body), false, err
}

func TestNoDryRunIsForwardedAsATransaction(t *testing.T) {
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": nil}}, func(c *Config) { c.Forwarder = firstRelease{t} })
	c := clientOf(t, ln)
	for _, one := range []struct{ path, kind, want string }{
		{"/transactions?dry_run=true&trace=true", "json", "upgrade them first"},
		{"/procedures/transfer?trace=true&dry_run=1", "json", "upgrade them first"},
		{"/transactions?dry_run=true", "x-ndjson", "each line or part by itself"},
		{"/batch?dry_run=true", "x-ndjson", "each line or part by itself"},
		{"/transactions?trace=true", "json", "add dry_run=true"},
		{"/transactions?dry_run", "json", "write true or false"},
		{"/transactions?dry_run=false&dry_run=true", "json", "more than once"},
	} {
		_, _, body := send(t, c, "POST", "/v1/groups/bank"+one.path, smallTransfer, "Content-Type", "application/"+one.kind)
		if !strings.Contains(body, one.want) || !strings.Contains(body, "not_applied") {
			t.Errorf("%s: %s", one.path, body)
		}
	}
}
