package main

import (
	"fmt"
	"path/filepath"
	"strings"

	"github.com/chromedp/chromedp"

	"lockstep/cmd/lockstep/dev"
	"lockstep/txlog/testkit/wait"
)

// These parts of TestSlowTheConsoleInABrowser check that the console stays correct when something fails.

// equals checks the value of an expression at once. Waiting would hide a page that is wrong for a while.
func (v *viewer) equals(expression, want string) {
	v.t.Helper()
	got, err := chromedp.Run(v.ctx, chromedp.Evaluate[string]("String("+expression+")"))
	if err != nil || got != want {
		v.t.Errorf("%s is %q (%v), want %q", expression, got, err, want)
	}
}

// texts is an expression for the texts of all matching elements.
func texts(selector string) string {
	return fmt.Sprintf("[...document.querySelectorAll(%q)].map(e => e.innerText).join('|')", selector)
}

// signInAgain presses the banner's button, which reloads the page.
func (v *viewer) signInAgain() {
	v.t.Helper()
	v.waits("the old page", "window.leaving = true")
	v.across("the banner's button is pressed", `!window.leaving || window.pressed ||
		(button => button && (button.click(), window.pressed = true))(document.querySelector("#lost button"))`)
	v.loaded()
	v.sees("dialog", "A token is needed")
}

// consoleSignIn gets from every kind of wrong token to the right one.
func (v *viewer) consoleSignIn() {
	v.write("#token", "abc…\n")
	v.equals(`document.querySelector("#token").validity.valid`, "false")
	v.write("#token", "wrong\n")
	v.sees("dialog .problem", "The token was not accepted")
	v.press("dialog[open] button[type=button]")
	v.sees("#who button", "Sign in")
	v.signInAgain()
	v.write("#token", tokenWithoutRights+"\n")
	v.sees("#lost button", "Use another token")
	v.signInAgain()
	v.write("#token", consoleToken+"\n")
}

// consoleValues shows values that are easy to confuse.
func (v *viewer) consoleValues() {
	v.open("#/groups/bank/query")
	v.write("#document", `{"steps": [], "return": "params.rows", "params": {"rows":
		[{"v": null}, {"v": ""}, {"v": "null"}, {"v": 1}, {"v": "1"}, {"v": "a"}, {"v": "a "}, {"v": "a\u202e\n"}]}}`)
	v.press("form button")
	v.sees(".null", "null")
	v.equals(texts("tbody th"), `null|""|"null"|1|"1"|a|"a "|"a\u202e\n"`)
	v.audit("values")
}

// consolePreview checks that the preview always belongs to the text in the editor.
func (v *viewer) consolePreview() {
	v.open("#/policies/draft")
	v.sees("section p", "Policy: draft")
	for _, task := range []string{"primary", "backup"} {
		rule := fmt.Sprintf("task.kind == '%s'", task)
		v.write("#policy", fmt.Sprintf("policy: draft\ntask: %s\nrequire: [%q]", task, rule))
		v.equals(texts("section table, main .done"), "")
		v.press("main form button[type=button]")
		v.sees("main .done", "The policy is valid")
		v.equals(texts("section tr:first-child td:last-child"), rule+" → true")
	}
	v.open("#/policies")
	v.press("dialog button.main") // discards the draft
	v.sees("h1", "Policies")
}

// consoleReversal hands the primary to a node that a policy doesn't prefer.
func (v *viewer) consoleReversal(info dev.Info) {
	file, server := filepath.Join(v.t.TempDir(), "home.yaml"), "--server="+addresses(info)
	writeFile(v.t, file, `{policy: home, task: primary, hold: 1h, prefer: [{expr: "node.name == 'n2'", weight: 9}]}`)
	must(v.t, "policy", "apply", file, server)
	const warning = "policy home will move the primary to n2 after its hold time of 1h"
	wait.Until(v.t, "the command warns", func() (string, bool) { // a busy node may be suspect for a moment
		code, _, errs := outcome(v.t, "group", "handover", "bank", "--to", "n3", server)
		return errs, code == 0 && strings.Contains(errs, warning)
	})
	v.open("#/groups/bank")
	v.press("button[data-do=handover]:not([data-node=n2])")
	v.sees("dialog .warning", warning)
	v.sees("dialog p", "until you release it")
	v.reaches("dialog button.main", `e.click(); window.progressShown = document.querySelector("progress").checkVisibility()`)
	v.equals("progressShown", "true")
	v.sees("dialog .done", " primary")
	v.sees("dialog .warning", warning)
	v.audit("handover")
	v.press("dialog button")
	must(v.t, "policy", "delete", "home", server)
}

// consoleRelease ends the pin of that handover.
func (v *viewer) consoleRelease(info dev.Info) {
	v.open("#/groups/bank")
	v.completes("button[data-do=unpin]", "The primary of bank is released")
	v.waits("the pin is gone", `!document.querySelector("[data-do=unpin]")`)
	if status := must(v.t, "group", "get", "bank", "-o", "json", "--server", addresses(info)); strings.Contains(status, `"pinned"`) {
		v.t.Errorf("the primary is still pinned: %s", status)
	}
}

// consoleLifts ends a require by an edit, and another by deleting the policy.
func (v *viewer) consoleLifts(info dev.Info) {
	const document = `{policy: near, task: copy, require: [%s]}`
	const notFar, notRemote, notAway = `"node.name != 'far'"`, `"node.name != 'remote'"`, `"node.name != 'away'"`
	server := "--server=" + addresses(info)
	store := func(require string) {
		must(v.t, "policy", "apply", tempFile(v.t, "near.yaml", fmt.Sprintf(document, require)), "--lifts=allow", server)
	}
	stays := func(text string) {
		if stored := must(v.t, "policy", "get", "near", server); !strings.Contains(stored, text) {
			v.t.Errorf("the policy lacks %s:\n%s", text, stored)
		}
	}
	store(notFar + ", " + notRemote)
	v.open("#/policies/near")
	v.waits("the document", `document.querySelector("#policy")?.value.includes("remote")`)
	v.write("#policy", fmt.Sprintf(document, notRemote))
	v.press("main form button.main")
	v.sees("dialog p", "now excludes with node.name != 'far'")
	v.audit("lifts")
	v.press("dialog [data-do=close]")
	stays("far")
	v.completes("main form button.main", "The policy is applied")

	v.press("button[data-do=delete]")
	v.press("dialog button.main")
	v.sees("dialog p", "now excludes with node.name != 'remote'")
	store(notAway) // a colleague's change, which the open dialog doesn't show
	v.press("dialog button.main")
	v.sees("dialog p", "now excludes with node.name != 'away'")
	stays("away")
	v.press("dialog button.main")
	v.sees("dialog .done", "is deleted")
	v.press("dialog button")
}

// consoleKill watches a node die, first from another node's page and then from its own.
func (v *viewer) consoleKill(info dev.Info) {
	v.open("#/")
	kill(v.t, info.Nodes[3].PID)
	gone(v.t, info.Nodes[3].PID)
	v.sees(".map th:last-child", "unavailable")
	v.sees(".events li", "its process has ended")
	v.audit("other-node-killed")
	v.open("#/groups/bank")
	v.sees(".copies", "unavailable")
	v.equals(texts("button[data-node=n4]"), "Move …")

	v.open("#/")
	kill(v.t, info.Nodes[0].PID)
	gone(v.t, info.Nodes[0].PID)
	v.sees("#lost", "This node does not answer")
	v.sees("#lost a", "n")
	v.sees("h1", "unknown")
	v.equals(texts(".map thead .is"), "unreachable|unknown|unknown|unknown")
	v.equals(texts(".map .dot, .traffic"), "")
	v.audit("own-node-killed")

	must(v.t, "dev", "restart", "n1", "--data", info.Data)
	v.sees("#who", "answered by n1")
	v.audit("own-node-restarted")

	// A starting node may know no nodes yet.
	v.waits("an empty status", `(window.realFetch = fetch.bind(window), window.fetch = (url, ...rest) => url !== "/v1/status" ? realFetch(url, ...rest) :
		Promise.resolve(Response.json({node: "n1", nodes: [], groups: []})))`)
	v.sees("#lost", "has not heard from the other nodes")
	v.waits("the real status", "window.fetch = realFetch")
	v.sees("#who", "answered by n1")
}

// consoleRestart replays the answers of a node that is away for 40 s, while its group executes 100
// transactions per second. It uses a second instance of the page's module and a simulated clock.
func (v *viewer) consoleRestart() {
	v.waits("the module", `(Promise.all([import("/console/recent.js?replay"), import("/console/happenings.js")]).then(m => { window.recent = {...m[0], ...m[1]} }), window.recent)`)
	v.equals(`(() => {
		const realNow = Date.now, start = Date.now();
		const poll = (second, since, status, code, revision) => {
			Date.now = () => start + second * 1000;
			recent.note({
				nodes: [{name: "replayed", status, code, since: new Date(start + since * 1000).toISOString()}],
				groups: [{name: "g", revision, schema_version: code === "watching" ? 0 : 1, partitions: [{node: "replayed", role: "primary", status, revision}]}],
			});
		};
		poll(0, -60, "available", "heard", 0);
		poll(40, 40, "suspect", "watching", 0);
		poll(41, 41, "available", "heard", 4100);
		const rates = new Set(recent.rates(["g"]).filter(r => r !== null).map(Math.round));
		Date.now = realNow;
		return JSON.stringify({rates: [...rates], events: recent.happened("g", ["replayed"])});
	})()`, `{"rates":[100],"events":[]}`)
}
