package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"github.com/chromedp/chromedp"
)

// evaluate runs a script in the page and returns its result as text.
func (v *viewer) evaluate(what, script string) (result string) {
	v.t.Helper()
	v.do(what, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Run(ctx, chromedp.Evaluate[any]("void (window.told = '', (async () => {"+script+"})().then(t => { window.told = `${t}` }, e => { window.told = `failed: ${e}` }))"))
		return err
	}))
	v.waits(what, "window.told")
	v.do(what, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) (err error) {
		result, err = chromedp.Run(ctx, chromedp.Evaluate[string]("window.told"))
		return err
	}))
	return result
}

// A page of a listed origin can use the whole API. A page of another origin can change nothing.
func TestSlowPagesOfOtherOriginsInABrowser(t *testing.T) {
	t.Parallel()
	v := openBrowser(t)
	page := http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Content-Type", "text/html")
		_, _ = w.Write([]byte("<title>an application</title>")) // a failure shows in the browser
	})
	listed, other := httptest.NewServer(page), httptest.NewServer(page)
	t.Cleanup(listed.Close)
	t.Cleanup(other.Close)
	env := []string{"LOCKSTEP_CORS_ORIGINS=" + listed.URL}
	_, info := startDevWith(t, env, "--data", t.TempDir(), "--port", fmt.Sprint(freePort(t, 1)), "--nodes", "1")
	node := "const node = 'http://" + info.Nodes[0].HTTP + "', bank = node + '/v1/groups/bank';"
	const open = `await fetch(bank + "/transactions", {method: "POST", %s, body: '{"procedure": "open", "params": {"id": "%s", "owner": "x", "balance": 1}}'});`

	v.do("open the page that is listed", chromedp.Navigate(listed.URL))
	got := v.evaluate("use the interface", node+"const tx = "+fmt.Sprintf(open, `headers: {"Content-Type": "application/json", "Idempotency-Key": "one"}`, "listed")+`
		const put = await fetch(node + "/v1/policies/near", {method: "PUT", headers: {"If-None-Match": "*"}, body: "policy: near\ntask: primary"});
		const none = await (await fetch(node + "/v1/groups/none")).json();
		const feed = new EventSource(bank + "/changes?from=0");
		const heard = await new Promise(done => { feed.onopen = () => done("open"); feed.onerror = () => done("error"); });
		feed.close();
		return [tx.status, tx.headers.get("Lockstep-Revision") > 0, put.status, put.headers.get("ETag") !== null, none.code, heard].join(" ");`)
	if want := "200 true 201 true unknown_group open"; got != want {
		t.Errorf("the listed page got %q, want %q", got, want)
	}

	v.do("open the other page", chromedp.Navigate(other.URL))
	got = v.evaluate("send a request without preflight", node+"const tx = "+fmt.Sprintf(open, `mode: "no-cors"`, "other")+"return tx.type")
	if got != "opaque" {
		t.Errorf("the other page got %q", got)
	}
	if got = v.evaluate("read", node+"return (await fetch(bank)).status"); got != "failed: TypeError: Failed to fetch" {
		t.Errorf("the other page has read: %q", got)
	}
	for id, want := range map[string]int{"listed": http.StatusOK, "other": http.StatusNotFound} {
		if status, text := request(t, "GET", info.Nodes[0].HTTP+"/v1/groups/bank/tables/accounts/rows?key="+id, ""); status != want {
			t.Errorf("the account of the page %s: %d %s", id, status, text)
		}
	}
}
