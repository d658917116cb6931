package main

import (
	"net/http"
	"regexp"
	"strings"
	"testing"
)

func TestCallsSaysThatANodeIsTooOld(t *testing.T) {
	old := startServer(t, func(w http.ResponseWriter, _ *http.Request) {
		refusal(w, http.StatusNotFound, "not_found", "there is nothing at this path")
	})
	if code, _, errs := outcome(t, "calls", "bank", "--server", old.URL); code == 0 || !strings.Contains(errs, "upgrade it") {
		t.Errorf("exit code %d: %s", code, errs)
	}
}

func TestSlowCallsInTheCommandAndTheConsole(t *testing.T) {
	info := startOneNode(t, "--group", "bank", "--schema", "../../testdata/bank/schema.yaml")
	server := "--server=" + addresses(info)
	must(t, "tx", "bank", "open", "id=a", "owner=A", "balance:=5", server)
	must(t, "sql", "bank", "select owner, sum(balance) from accounts where balance > 3 group by owner", server)
	must(t, "sql", "bank", "--write", "update accounts set owner = 'B'", server)
	const overdraft = `{"id": "<b>one</b>", "procedure": "transfer", "params": {"from": "a", "to": "a", "amount": 50}}`
	request(t, "POST", info.Nodes[0].HTTP+"/v1/groups/bank/transactions", overdraft, "Content-Type", "application/json")
	out := must(t, "calls", "bank", "--sort", "aborts", server)
	for _, want := range []string{`BUDGET\ntransfer +transaction +1 +1 `, `balance > \? group`, `<b>one</b> +insufficient_funds +schema.yaml:47`, `n1 has counted since`} {
		if !regexp.MustCompile(want).MatchString(out) {
			t.Errorf("%s is missing in\n%s", want, out)
		}
	}

	v := openBrowser(t)
	v.load("http://" + info.Nodes[0].HTTP + "/console/")
	v.open("#/groups/bank/calls")
	v.sees("#totals", "balance > ?")
	v.sees("#totals", "update accounts set owner = ?")
	v.sees("#aborts td", "<b>one</b>")
	v.sees("#aborts td", "schema.yaml:47")
	v.audit("calls")
	v.press("button[data-do=resetCalls]")
	v.press("dialog button.main")
	v.sees("#totals", "Nothing was called yet")
}
