package main

import (
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/chromedp/chromedp"
	"github.com/chromedp/chromedp/kb"

	"lockstep/txlog/testkit/wait"
)

func TestSlowTheConsoleShowsTheCluster(t *testing.T) {
	noDatabase := httptest.NewUnstartedServer(nil)
	noDatabase.Config.ConnState = func(conn net.Conn, _ http.ConnState) { _ = conn.Close() }
	noDatabase.Start()
	t.Cleanup(noDatabase.Close)
	c := openSecuredConsole(t, []string{"LOCKSTEP_TASKS_MIRROR_TARGETS=warehouse=postgres://reports@" + noDatabase.Listener.Addr().String() + "/warehouse"})
	c.sees("h1", "All is well")
	c.consoleTraffic()
	c.open("#/sites")
	c.sees("main", "This cluster has no standby site")
	c.open("#/nodes/n3")
	c.sees(".facts", c.info.Nodes[2].HTTP)
	c.sees("[data-do=drain]", "Drain")

	c.loseNode()
	c.sees(".troubles", "n3 is unavailable")
	c.sees(".roster", "unavailable")
	c.equals(texts("main button"), "")
	c.audit("node")
	c.open("#/nodes")
	c.sees(".roster tr:last-child", "silent for")
	c.audit("nodes")
	c.open("#/")
	c.sees(".troubles dd", "lockstep node replace n3")
	c.sees(".map tbody tr:first-child td:last-child", "unavailable")
	c.consoleMirrors()
	c.consoleManyTroubles()
	c.consoleLargeCluster()
}

// consoleManyTroubles puts three other warnings before that about the lost node.
func (c *securedConsole) consoleManyTroubles() {
	c.evaluate("add warnings", `const real = fetch, disk = {severity: "warning", node: "n1", what: "a disk fills up"};
		window.fetch = async (url, ...rest) => {
			const answer = await real(url, ...rest);
			if (url !== "/v1/status" || !answer.ok) return answer;
			const status = await answer.json();
			return Response.json({...status, troubles: [disk, disk, disk, ...status.troubles.filter(t => t.node === "n3")]});
		};
		return "replaced"`)
	c.open("#/")
	c.sees(".troubles", "a disk fills up")
	c.equals(`document.querySelector(".troubles strong").innerText`, "n3 is unavailable")
}

// consoleTraffic sends transactions to another node than the page's, and reads a chart by keyboard.
func (c *securedConsole) consoleTraffic() {
	c.run("tx", "bank", "open", "id=a", "owner=A", "balance:=100000")
	c.run("tx", "bank", "open", "id=b", "owner=B", "balance:=0")
	c.waits("the first transactions to be forgotten", `document.querySelector("#p99 dd").innerText === "–"`)
	wait.Until(c.t, "the page has the latency of n2", func() (string, bool) {
		must(c.t, "tx", "bank", "transfer", "from=a", "to=b", "amount:=1", "--server", c.info.Nodes[1].HTTP, "--token-file", c.tokenFile)
		shown := c.evaluate("read the traffic", "return "+texts("#rate dd, #p99 dd"))
		return shown, strings.HasSuffix(shown, " ms") && strings.Contains(shown, "per second") && !strings.HasPrefix(shown, "0 ")
	})
	c.press(".ranges [value='1h']")
	c.equals("location.hash", "#/?range=1h")
	c.reaches(".chart", "")
	c.do("go back in time", chromedp.KeyEvent(kb.Home))
	c.waits("the time in the caption", `/^\d\d:\d\d:\d\d$/.test(document.querySelector("figcaption .when").innerText)`)
	c.do("return to the present", chromedp.KeyEvent(kb.End))
	c.waits("the present values", `document.querySelector("figcaption .when").innerText === "now"`)
}

// consoleMirrors resumes and pauses a mirror whose database is away.
func (c *securedConsole) consoleMirrors() {
	c.open("#/mirrors")
	c.sees("main", "lockstep mirror create bank")
	c.run("mirror", "create", "bank", "reports", "--target", "warehouse", "--schema", "kept", "--wait=false")
	for _, step := range [][2]string{{"pauseMirror", "paused"}, {"resumeMirror", "retrying"}} {
		c.completes("[data-do="+step[0]+"]", "reports")
		c.sees("td[data-of=Phase]", step[1])
	}
	c.sees("td", "schema kept")

	// Consent to a reload holds only for the definition that the page showed.
	c.evaluate("let the mirror wait", `const real = fetch;
		window.shownMirror = {waits_for: "restored", last_error: "a reload drops the table old", version: 1};
		window.fetch = async (url, ...rest) => {
			const answer = await real(url, ...rest);
			if (url !== "/v1/status" || !answer.ok) return answer;
			const status = await answer.json();
			return Response.json({...status, mirrors: status.mirrors.map(m => ({...m, ...shownMirror}))});
		};
		return "replaced"`)
	c.press("[data-reload]")
	c.equals(`/replaces all rows[^]*drops the table old/.test(document.querySelector("dialog").innerText)`, "true")
	c.press("dialog button.main")
	c.sees("dialog .done, dialog .problem", "reports")
	c.equals(texts("dialog .problem strong"), "The mirror has changed")
	c.press("dialog button")
	c.waits("the real version", `(delete shownMirror.version, document.querySelector("[data-reload]")?.dataset.version !== "1" && document.querySelector("[data-reload]"))`)
	c.completes("[data-reload]", "reports is resumed")
}

// consoleLargeCluster shows a status with 10 nodes and 200 groups, of which the last two have problems.
func (c *securedConsole) consoleLargeCluster() {
	c.evaluate("replace the status", `const real = fetch, nodes = Array.from({length: 10}, (_, i) => ({name: "m" + i, status: "available"}));
		const copy = (g, i) => ({node: "m" + (g + i) % 10, role: i ? "subscriber" : "primary", status: "available", revision: 9000, lag: g === 198 && i === 1 ? 5000 : 0});
		const groups = Array.from({length: 200}, (_, g) => ({name: "g" + g, revision: 9000, status: g === 199 ? "no_quorum" : "available", partitions: [0, 1, 2].map(i => copy(g, i))}));
		window.histories = window.polls = 0;
		window.fetch = async (url, ...rest) => url === "/v1/status" ? (polls++, Response.json({node: "m0", nodes, groups, latency: {p99_ms: 7, unmeasured: ["m9"]}}))
			: /groups\/g\d+\/history/.test(url) ? (histories++, new Response("")) : real(url, ...rest);
		return "replaced"`)
	c.open("#/")
	c.sees("#shown", "15 of 200 groups")
	c.equals(texts(".map tbody tr:nth-child(-n+3) a"), "g199|g198|g0")
	c.equals(texts(".map .is, .map .differs"), "no quorum|5,000 behind")
	c.equals(texts("#furthest dd"), "g198 on m9: 5,000 behind")
	c.sees("#p99", "without m9")
	c.audit("large-cluster")
	c.write("#filter", "g17")
	c.sees("#shown", "11 of 200 groups")
	c.equals("location.hash", "#/?filter=g17")
	c.waits("some polls", "polls > 3 && histories > 0")
	c.equals("histories <= 2", "true")
}
