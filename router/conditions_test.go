package router

import (
	"context"
	"fmt"
	"reflect"
	"slices"
	"strings"
	"testing"

	"lockstep/engine/entry"
	"lockstep/router/api"
)

// Every write request either enforces a precondition or refuses it.
func TestPreconditionsHoldOrAreRefused(t *testing.T) {
	bank := newBank(t)
	cluster := &fakeCluster{groups: map[string]*fakeGroup{"bank": bank}}
	var replaced []uint64
	bank.putSchema = func(p api.SchemaPut) (api.SchemaResult, error) {
		replaced = append(replaced, p.IfMatch)
		return api.SchemaResult{Version: 3}, nil
	}
	s, ln := startServer(t, cluster)
	c := clientOf(t, ln)
	for path, item := range description(t).Doc().Paths.Map() {
		path = strings.NewReplacer("{", "", "}", "").Replace(path)
		for method := range item.Operations() {
			for _, header := range []string{"If-Match", "If-None-Match", "If-Unmodified-Since", "If-Modified-Since", "Content-Range"} {
				rq := requestFor(s, method, path) // a file has other preconditions: see TestFileConditions
				if rq.method.Verb.reads() || rq.has(ownConditions) || header == "If-Match" && rq.has(Conditional) {
					continue
				}
				if status, _, body := send(t, c, method, path, "{}", header, "unheard-of"); status != 400 || !strings.Contains(body, header+": ") {
					t.Errorf("%s %s with %s: %d %s", method, path, header, status, body)
				}
			}
		}
	}
	if replaced != nil || cluster.asked != nil {
		t.Errorf("a refused request was executed: %v, %v", replaced, cluster.asked)
	}
	for _, one := range []struct {
		method, path, header, value string
		status                      int
	}{
		{"PUT", "/v1/groups/bank/schema", "If-None-Match", "*", 412},
		{"PUT", "/v1/groups/bank/schema", "If-Match", "*", 200},
		{"PUT", "/v1/groups/bank/schema", "If-Match", `"2"`, 200},
		{"PUT", "/v1/groups/bank/schema", "If-Match", `"0"`, 412},
		{"PUT", "/v1/policies/p", "If-None-Match", " * ", 200},
		{"PUT", "/v1/policies/p", "If-None-Match", `"3"`, 400},
		{"PUT", "/v1/policies/p", "If-Match", `"3"`, 200},
		{"PUT", "/v1/policies/p", "If-Match", `"3", "a,5,b", W/"6", "4"`, 200},
		{"PUT", "/v1/policies/p", "If-Match", strings.Repeat(`"3",`, maxListedVersions+1), 400},
		{"DELETE", "/v1/policies/p", "If-Match", "*", 200},
		{"DELETE", "/v1/policies/p", "If-None-Match", "*", 400},
		{"POST", "/v1/groups", "Idempotency-Key", "k", 400},
		{"GET", "/v1/groups", "If-None-Match", `"3"`, 200},
	} {
		if status, _, body := send(t, c, one.method, one.path, "{}", one.header, one.value); status != one.status {
			t.Errorf("%s %s with %s: %s is answered with %d %s", one.method, one.path, one.header, one.value, status, body)
		}
	}
	if want := []uint64{0, 2}; !slices.Equal(replaced, want) {
		t.Errorf("schema preconditions are %v, want %v", replaced, want)
	}
	if want := []api.Precondition{{None: true}, {Version: 3}, {Version: 3, Others: []uint64{4}}, {Any: true}}; !reflect.DeepEqual(cluster.asked, want) {
		t.Errorf("policy preconditions are %v, want %v", cluster.asked, want)
	}
	bank.mu.Lock()
	bank.schema = nil
	bank.mu.Unlock()
	if status, _, body := send(t, c, "PUT", "/v1/groups/bank/schema", "{}", "If-None-Match", "*"); status != 200 || replaced[len(replaced)-1] != entry.NoSchema {
		t.Errorf("the first schema: %d %s, preconditions %v", status, body, replaced)
	}
}

// An older version ignores If-None-Match and drops=refuse. Such requests are forwarded in a form
// that it refuses and that this version understands.
func TestRelayedSchemasAreGuarded(t *testing.T) {
	c, w, bank := twoNodes(t)
	var got api.SchemaPut
	bank.putSchema = func(p api.SchemaPut) (api.SchemaResult, error) {
		got = p
		return api.SchemaResult{Version: 3}, nil
	}
	for _, one := range []struct {
		query, header, value string
		status               int
		match                uint64
		guarded              bool
	}{
		{"", "If-Match", `"2"`, 200, 2, false},
		{"?drops=allow", "If-Match", `"2"`, 200, 2, false},
		{"?drops=refuse", "If-Match", `"2"`, 200, 2, true},
		{"?drops=refuse", "Lockstep-If-Match", `"9"`, 200, 0, true},
		{"", "If-None-Match", "*", 412, 0, true},
	} {
		got = api.SchemaPut{}
		status, _, body := send(t, c, "PUT", "/v1/groups/bank/schema"+one.query, "{}", one.header, one.value)
		if status != one.status || got.IfMatch != one.match || string(got.Drops) != strings.TrimPrefix(one.query, "?drops=") {
			t.Errorf("%+v: %d %s, and the other node has %+v", one, status, body, got)
		}
		if guarded := strings.Contains(string(w.seen), "\r\nIf-Match: \"0\"\r\n"); guarded != one.guarded {
			t.Errorf("%+v was forwarded as\n%s", one, w.seen)
		}
		// An older node drops unless it is told not to, and doesn't know allow.
		line, _, _ := strings.Cut(string(w.seen), "\r\n")
		if strings.Contains(line, "allow") || strings.Contains(line, "drops=refuse") == (one.query == "?drops=allow") {
			t.Errorf("%+v was forwarded as %s", one, line)
		}
	}
}

// olderVersion is a node that doesn't support guarded requests.
type olderVersion struct{}

func (olderVersion) Forward(_ context.Context, _ string, _ func() ([]byte, error)) ([]byte, bool, error) {
	const body = `{"type":"/problems/changed","title":"It has changed since it was read","status":412,"detail":"If-Match is no ETag of a schema; take it from GET, such as \"12\"","code":"changed","outcome":"not_applied","retryable":false,"group":"bank"}`
	return fmt.Appendf(nil, "HTTP/1.1 412 Precondition Failed\r\nContent-Type: application/problem+json\r\nContent-Length: %d\r\n\r\n%s", len(body), body), false, nil
}

// The older version's refusal names a header that the client never sent, so it is replaced.
func TestOlderVersionRefusalNamesTheFix(t *testing.T) {
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": nil}}, func(c *Config) { c.Forwarder = olderVersion{} })
	c := clientOf(t, ln)
	status, _, body := send(t, c, "PUT", "/v1/groups/bank/schema?drops=refuse", "{}")
	if status != 501 || !strings.Contains(body, "upgrade them first") || !strings.Contains(body, `"outcome":"not_applied"`) {
		t.Errorf("%d %s", status, body)
	}
}
