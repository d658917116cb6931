package main

import (
	"context"
	"fmt"
	"net/http"
	"net/http/httputil"
	"net/url"
	"os/exec"
	"strings"
	"sync"
	"testing"
	"time"

	"github.com/chromedp/chromedp"

	"lockstep/txlog/testkit/wait"
)

// The web console in a real browser, with a real cluster.

// Tokens that the gate knows.
const (
	consoleToken       = "s3cret"
	tokenWithoutRights = "powerless"
)

// viewer drives a browser.
type viewer struct {
	t        *testing.T
	ctx      context.Context
	mu       sync.Mutex
	messages []string // all messages of the browser's console
}

// openBrowser starts a browser for the test. It skips the test if none is installed.
func openBrowser(t *testing.T) *viewer {
	t.Helper()
	for _, name := range []string{"chromium", "chromium-browser", "google-chrome", "chrome"} {
		path, err := exec.LookPath(name)
		if err != nil {
			continue
		}
		ctx, cancel := context.WithTimeout(context.Background(), 4*patience)
		t.Cleanup(cancel)
		ctx, stop := chromedp.NewExecAllocator(ctx, append(chromedp.DefaultExecAllocatorOptions[:], chromedp.ExecPath(path),
			// The browser may contact only the cluster.
			chromedp.Flag("host-resolver-rules", "MAP * ~NOTFOUND, EXCLUDE 127.0.0.1"),
			chromedp.Flag("disable-component-update", true), chromedp.Flag("disable-quic", true))...)
		t.Cleanup(stop)
		ctx, closeTab := chromedp.NewContext(ctx)
		t.Cleanup(closeTab)
		if err := chromedp.Do(ctx); err != nil { // the browser ends with the context that starts it
			t.Fatalf("start %s: %v", path, err)
		}
		return &viewer{t: t, ctx: ctx}
	}
	t.Skip("this needs a browser (apt-get install chromium)")
	return nil
}

func (v *viewer) do(what string, steps ...chromedp.Action[chromedp.Void]) {
	v.t.Helper()
	ctx, cancel := context.WithTimeout(v.ctx, patience)
	defer cancel()
	if err := chromedp.Do(ctx, steps...); err != nil {
		shown, _ := chromedp.Run(v.ctx, chromedp.Evaluate[string]("document.body.innerText")) // only for the failure message
		v.mu.Lock()
		defer v.mu.Unlock()
		v.t.Fatalf("%s: %v; the page says\n%s\nand the browser\n%s", what, err, shown, strings.Join(v.messages, "\n"))
	}
}

// load opens the console.
func (v *viewer) load(address string) {
	v.t.Helper()
	v.do("open the console", chromedp.EmulateViewport(1280, 900), chromedp.Navigate(address))
	v.loaded()
}

// loaded waits until a new page of the console runs. A browser may abort the request for a script, and
// the page then asks its user to reload it. That is certain once the document is complete.
func (v *viewer) loaded() {
	v.t.Helper()
	v.across("the console runs", `!window.leaving && document.readyState === "complete" &&
		(document.querySelector("#nav a") !== null || (window.leaving = true, location.reload(), false))`)
}

// across is like waits, but the page may be replaced meanwhile.
func (v *viewer) across(what, condition string) {
	v.t.Helper()
	wait.Until(v.t, what, func() (string, bool) {
		holds, err := chromedp.Run(v.ctx, chromedp.Evaluate[bool]("Boolean("+condition+")"))
		v.mu.Lock()
		defer v.mu.Unlock()
		return fmt.Sprintf("%v; the browser says\n%s", err, strings.Join(v.messages, "\n")), holds
	})
}

// open goes to a page of the console.
func (v *viewer) open(place string) {
	v.t.Helper()
	v.do("open "+place, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Run(ctx, chromedp.Evaluate[any](fmt.Sprintf("void (location.hash = %q)", place)))
		return err
	}))
}

// waits waits until a JavaScript condition is true.
func (v *viewer) waits(what, condition string) {
	v.t.Helper()
	v.do(what, chromedp.Func(func(ctx context.Context, _ *chromedp.Target) error {
		_, err := chromedp.Run(ctx, chromedp.Poll[bool]("Boolean("+condition+")", chromedp.WithPollingInterval(30*time.Millisecond), chromedp.WithPollingTimeout(0))) // ctx has a timeout
		return err
	}))
}

// sees waits until an element has a text.
func (v *viewer) sees(selector, text string) {
	v.t.Helper()
	v.waits(fmt.Sprintf("%s with %q", selector, text), fmt.Sprintf("[...document.querySelectorAll(%q)].some(e => e.innerText.includes(%q))", selector, text))
}

// reaches waits until an element is usable, focuses it, and runs more code on it. That is one
// step, because a redraw may replace the element.
func (v *viewer) reaches(selector, more string) {
	v.t.Helper()
	v.waits("reach "+selector, fmt.Sprintf("(e => { if (!e?.checkVisibility() || e.disabled) return false; e.focus(); %s; return true })(document.querySelector(%q))", more, selector))
}

// press clicks the first matching element.
func (v *viewer) press(selector string) {
	v.t.Helper()
	v.reaches(selector, "e.click()")
}

// completes presses a button, confirms its dialog, waits for the result, and closes the dialog.
func (v *viewer) completes(button, result string) {
	v.t.Helper()
	v.press(button)
	v.press("dialog button.main")
	v.sees("dialog .done", result)
	v.press("dialog button")
}

// write replaces the text of a field. A final newline presses Enter.
func (v *viewer) write(selector, text string) {
	v.t.Helper()
	v.reaches(selector, fmt.Sprintf("e.select(); document.execCommand('insertText', false, %q)", strings.TrimSuffix(text, "\n")))
	if strings.HasSuffix(text, "\n") {
		v.do("send "+selector, chromedp.KeyEvent("\r"))
	}
}

// complaints collects the messages of the browser's console until end is called. It leaves out
// failed requests, which the test causes on purpose.
func (v *viewer) complaints() (end func() []string) {
	ctx, cancel := context.WithCancel(v.ctx)
	console, heard := chromedp.Console(ctx), make(chan []string, 1)
	go func() {
		var list []string
		for m, err := range console {
			if err != nil {
				break
			}
			v.mu.Lock()
			v.messages = append(v.messages, m.String())
			v.mu.Unlock()
			if m.Source != "network" {
				list = append(list, m.String())
			}
		}
		heard <- list
	}()
	return func() []string {
		cancel()
		return <-heard
	}
}

// gate is a proxy that requires a token for the API. It drops the connection if its node is down.
func gate(t *testing.T, node string) (address string) {
	forward := httputil.NewSingleHostReverseProxy(&url.URL{Scheme: "http", Host: node})
	forward.ErrorHandler = func(http.ResponseWriter, *http.Request, error) { panic(http.ErrAbortHandler) }
	server := startServer(t, func(w http.ResponseWriter, r *http.Request) {
		switch {
		case r.Header.Get("Authorization") == "Bearer "+tokenWithoutRights:
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusForbidden)
			_, _ = w.Write([]byte(`{"status": 403, "code": "forbidden", "detail": "a role is needed"}`))
		case strings.HasPrefix(r.URL.Path, "/v1/") && r.Header.Get("Authorization") != "Bearer "+consoleToken:
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusUnauthorized)
			_, _ = w.Write([]byte(`{"title": "Who are you?", "status": 401, "code": "unauthenticated", "detail": "a token is needed"}`))
		default:
			r.Header.Del("Authorization") // the node would refuse a token that isn't its own
			forward.ServeHTTP(w, r)
		}
	})
	return server.URL
}

func TestSlowTheConsoleInABrowser(t *testing.T) {
	v := openBrowser(t)
	t.Setenv("LOCKSTEP_BACKUP_DIR", t.TempDir())
	t.Setenv("LOCKSTEP_BACKUP_CLUSTER", "never")
	_, info := startDev(t, "--data", t.TempDir(), "--port", fmt.Sprint(freePort(t, 4)), "--nodes", "4", "--copies", "3")
	must(t, "tx", "bank", "open", "id=alice", "owner=<img src=x onerror=alert(1)>", "balance:=9007199254740993", "--server", addresses(info))
	must(t, "tx", "bank", "open", "id=bob", "owner=Bob", "balance:=100", "--server", addresses(info))
	base := gate(t, info.Nodes[0].HTTP)
	complaints := v.complaints()

	v.load(base + "/console/")
	v.sees("dialog", "A token is needed")
	v.consoleSignIn()
	v.sees("h1", "All is well")
	v.sees(".map", "primary")
	v.sees("figure", "Transactions per second")
	v.sees(".events", "is primary of bank")
	v.audit("overview")

	v.consoleData()
	v.consoleValues()
	v.consoleSQL()
	v.consolePreview()
	v.consolePolicies()
	v.consoleReversal(info)
	v.consoleRelease(info)
	v.consoleLifts(info)
	v.consoleActions()
	v.consoleBackups()
	must(t, "token", "create", "Alice", "--role", "reader", "--server", addresses(info))
	wait.Until(t, "the action's end is recorded", func() (string, bool) { // after its answer, and the page loads only once
		log := must(t, "audit", "--server", info.Nodes[0].HTTP)
		return log, strings.Contains(log, "Alice")
	})
	v.consoleAuditLog()
	v.consoleInterface()
	v.consoleRestart()
	v.consoleKill(info)

	for _, messages := range complaints() {
		t.Errorf("the browser's console: %s", messages)
	}
}

// consoleData browses tables, and runs queries and transactions.
func (v *viewer) consoleData() {
	v.open("#/groups/bank/tables/accounts")
	v.sees("td", "<img src=x onerror=alert(1)>") // as text
	v.sees("td", "9007199254740993")             // with all its digits
	v.audit("tables")

	v.open("#/groups/bank/query")
	v.waits("an example", `document.querySelector("#document")?.value`)
	v.write("#document", `{"steps": [{"scan": {"table": "accounts", "where": "row.balance > x", "as": "a"}}], "return": "a"}`)
	v.press("form button")
	v.sees(".caret", "row.balance > x\n              ^")
	v.write("#document", `{"procedure": "balance", "params": {"id": "bob"}}`)
	v.press("form button")
	v.sees("pre", "100")
	v.sees("td", "get accounts")
	v.write("#document", `{"steps": [], "params": {"json": [9007199254740993, 1.5, "9007199254740993"]}, "return": "params.json"}`)
	v.press("form button")
	v.sees("pre", "9007199254740993,\n  1.5,\n  \"9007199254740993\"")
	v.audit("query")

	v.open("#/groups/bank/transact/transfer")
	v.write("#param-from", "bob")
	v.write("#param-to", "alice")
	v.write("#param-amount", "x")
	v.press("#run")
	v.sees(".problem", "is no int")
	v.write("#param-amount", "30")
	v.press("#run")
	v.sees(".done", "Committed")
	v.sees("pre", `"from": 70`)
	v.write("#param-amount", "71")
	v.press("#run")
	v.sees(".problem", "insufficient_funds")
	v.sees(".problem", "procedures.transfer.steps[3]")
	v.sees(".steps .bad", "src.balance >= params.amount")
	v.audit("transaction")

	v.open("#/groups/bank/schema")
	v.sees("summary", "transact_savings(name: string, amount: int)")
	v.audit("schema")
}

// consolePolicies applies an invalid and a valid policy, and previews a failure.
func (v *viewer) consolePolicies() {
	v.open("#/policies")
	v.sees("p", "There are no policies yet")
	v.write("#new", "first\n")
	v.sees("p", "an example to begin with")
	v.write("#policy", "policy: first\ntask: primary\nprefer:\n- {expr: \"node.nam == 'n2'\", weight: 9}")
	v.press("form button.main")
	v.sees(".caret", "node.nam == 'n2'\n")
	v.write("#policy", "policy: first\ntask: primary\nprefer:\n- {expr: \"node.name == 'n2'\", weight: 9}")
	v.press("form button.main")
	v.sees(".done", "The policy is applied")
	v.sees("section p", "Chosen: n2")
	v.press("button[data-name=n2]")
	v.sees("section td", "the node is unavailable")
	v.audit("policy")
	v.press("button[data-do=delete]")
	v.press("dialog button.main")
	v.sees("dialog", "is deleted")
	v.press("dialog button")
}

// consoleActions moves a replica and drains a node.
func (v *viewer) consoleActions() {
	v.open("#/groups/bank")
	v.completes("button[data-do=move][data-node=n1][data-free=n4]", "n4 has the copy, and n1 has none any more")
	v.audit("group")

	v.open("#/nodes")
	v.completes("button[data-do=drain][data-node=n3]", "n3 is drained")
	v.sees(".roster", "drained")
	v.completes("button[data-do=undrain][data-node=n3]", "n3 is in service")
}

// consoleBackups makes a backup, checks it, and asks how to restore it.
func (v *viewer) consoleBackups() {
	v.open("#/backups")
	v.sees("#whole-cluster pre", "cluster: continuous")
	v.sees(".card", "written by")
	v.equals(texts("#of-bank .empty"), "No backups found.")
	v.completes("button[data-do=backup][data-group=bank]", "bank is backed up")
	v.completes("button[data-do=check]", "The backup is intact")
	v.audit("backups")
	v.press("button[data-do=restore]")
	v.sees("dialog pre", "/bank-*' --group bank-restored")
	v.audit("restore")
	v.press("dialog button")
}

// consoleAuditLog searches and exports the audit log.
func (v *viewer) consoleAuditLog() {
	v.open("#/audit")
	v.sees("td", "Alice")
	v.write("#search", "alice nothing")
	v.sees("p", "Nothing was found")
	v.write("#search", "alice token")
	v.sees("td", "post auth tokens")
	v.press("#export")
	v.sees(".done", "1 line exported")
	v.audit("audit")
}

// consoleInterface looks up a route in the API reference.
func (v *viewer) consoleInterface() {
	v.evaluate("hold the description back", `const real = fetch, typed = new Promise(ok => addEventListener("input", ok, { once: true }));
		window.fetch = async (...args) => { if (args[0] === "/openapi.yaml") await typed; return real(...args) }; return "held"`)
	v.open("#/http")
	for _, route := range []string{"/v1/groups/{group}/batch", "/v1/groups/{group}/changes"} { // before and after it has loaded
		v.write("#find", route)
		v.waits("only "+route, fmt.Sprintf(`document.querySelectorAll("summary").length === 1 && document.querySelector("summary")?.innerText.includes(%q)`, route))
	}
	v.press("summary")
	v.sees("th", "Last-Event-ID")
	v.audit("interface")
}
