package router

import (
	"strings"
	"testing"
)

func TestAProcedureCallIsATransaction(t *testing.T) {
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": newBank(t)}})
	c := clientOf(t, ln)
	const params = `{"from": "alice", "to": "bob", "amount": 1}`
	_, _, want := send(t, c, "POST", bankTransactions, smallTransfer, "Idempotency-Key", "k")
	if status, _, got := send(t, c, "POST", "/v1/groups/bank/procedures/transfer", params, "Idempotency-Key", "k"); status != 200 || got != want {
		t.Errorf("%d %s, want %s", status, got, want)
	}
	for _, test := range []struct{ name, body, code string }{
		{"transfer", `{"from": "alice", "to": "bob", "amount": 1000}`, "insufficient_funds"},
		{"transfer", params + `, "id": "other"`, "malformed"},
		{"transfer", `[]`, "malformed"},
		{"transfer", ``, "invalid"},
		{"no%22such", `{}`, "unknown_procedure"},
	} {
		if _, _, got := send(t, c, "POST", "/v1/groups/bank/procedures/"+test.name, test.body); !strings.Contains(got, `"code":"`+test.code+`"`) {
			t.Errorf("%s %s: %s", test.name, test.body, got)
		}
	}
}

func TestAnAbortInABodyNamesItsLine(t *testing.T) {
	const text = "# why\nlet n = 1\nif n > 0:\n  call post()\nreturn 1 / n\n"
	for step, want := range map[string]int{"steps[0]": 2, "steps[1].then[0] > post.steps[2]": 4, "return": 5, "params": 0, "": 0} {
		if got := placeInBody(text, step).Line; got != want {
			t.Errorf("%q: line %d, want %d", step, got, want)
		}
	}
}

func TestTheSchemaHasLinesOnRequest(t *testing.T) {
	_, ln := startServer(t, &fakeCluster{groups: map[string]*fakeGroup{"bank": newBank(t)}})
	_, _, got := send(t, clientOf(t, ln), "GET", "/v1/groups/bank/schema", "", "Prefer", "order=written, lines")
	for _, want := range []string{`"lines":{"transfer":{`, `"return":"return `, `"steps[0]":"`} {
		if !strings.Contains(got, want) {
			t.Errorf("%s is missing in %s", want, got)
		}
	}
}
