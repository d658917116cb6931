package main

import (
	"fmt"
	"strings"
	"testing"
)

func TestSlowTheConsolesTasksAccessFilesAndHolds(t *testing.T) {
	c := openSecuredConsole(t, []string{"LOCKSTEP_TASKS_DEPLOYED=true"})
	c.rollsBack()
	c.keepsFiles()
	c.abortsAHold()
	c.editsARole()
	reader := c.givesReadAccess()
	c.revokesAToken(reader)
	c.guardsRights()

	c.loseNode()
	for page, text := range map[string]string{
		"tasks": "mailer", "tasks/mailer": "the one before", "access": "carol", "access/rights?role=reader": "accounts",
		"groups/bank/files": "reports/", "groups/bank/holds": "No transaction waits",
	} {
		c.open("#/" + page)
		c.sees("main", text)
	}

	c.open("#/access")
	c.press(`[data-do=revokeToken][data-own]`)
	c.sees("dialog", "This is your own token")
	c.confirms("this is the last admin's token")
	c.evaluate("become the reader", fmt.Sprintf(`sessionStorage.setItem("lockstep-token", %q); return "done"`, reader))
	for page, text := range map[string]string{
		"access": "Only admins of the whole cluster see tokens", "access/rights": "Only admins of the whole cluster may ask",
		"tasks/mailer": "Only operators and admins see the output", "groups/bank/holds": "Operators and admins of this group",
	} {
		c.open("#/" + page)
		c.sees("main", text)
	}
	c.offersNoChanges()
}

// offersNoChanges looks at pages as carol, who may read the bank.
func (c *securedConsole) offersNoChanges() {
	c.sees("#who", "read only")
	c.equals(texts("#caller"), "carol")
	c.run("tx", "bank", "open", "id=a", "owner=A", "balance:=1")
	for page, hidden := range map[string]string{
		"tasks/mailer": "[data-do=rollBack]", "nodes": "[data-do=drain]", "groups/bank": "[data-do=add]", "groups/bank/files": "[data-do=uploadFiles]",
		"groups/bank/schema": "#edit", "groups/bank/transact/transfer": "#try", "groups/bank/tables/accounts": "#add",
	} {
		c.open("#/" + page)
		c.waits(page+" hides "+hidden, fmt.Sprintf("document.querySelector(%q)?.checkVisibility() === false", hidden))
	}
	c.open(`#/groups/bank/tables/accounts?row=["a"]`)
	c.sees(".panel", "Written by revision")
	c.equals(`document.querySelector("#edit").checkVisibility()`, "false")
	c.audit("reader")
	c.open("#/groups/bank/transact?id=a&owner=carol") // an admin's link
	c.reaches("#owner", "")
	c.run("file", "remove", "bank", "reports/a #1.html") // only the programs of tasks remain
	c.open("#/groups/bank/files")
	c.sees(".empty", "no files here that you may see")
	c.run("policy", "apply", tempFile(c.t, "thirds.yaml", `{policy: thirds, task: backup, prefer: [{expr: "node.name == '' ? 0.0 : 1.0 / 3.0", weight: 1}]}`))
	c.open("#/policies/thirds")
	c.sees("section td", "1.0 / 3.0 → 0.333 (0.333 of 1)")
	for page, text := range map[string]string{
		"access": "In bank, reader may read", "sites": "forbidden", "groups/bank/transact/open": "Your roles don't let you call it",
		"backups": "Operators and admins see backups",
	} {
		c.open("#/" + page)
		c.sees("main", text)
	}
	got := c.evaluate("become the admin of the bank", `const {askCaller, lacks} = await import("./caller.js");
		sessionStorage.setItem("lockstep-token", localAdmin);
		await askCaller();
		return [lacks("bank"), lacks()].join("|")`)
	if want := "|operate,administer"; got != want {
		c.t.Errorf("in the bank and in the cluster, its admin lacks %q, want %q", got, want)
	}
}

// confirms presses a dialog's main button, waits for the result, and closes it.
func (c *securedConsole) confirms(result string) {
	c.t.Helper()
	c.press("dialog[open] button.main")
	c.sees("dialog[open]", result)
	c.press("dialog[open] [data-do=close]")
}

func (c *securedConsole) rollsBack() {
	for _, word := range []string{"first", "second"} {
		c.run("task", "deploy", "mailer", tempFile(c.t, "mailer", "#!/bin/sh\necho '<b>"+word+"</b>'\nexec sleep 1000\n"), "--group", "bank", "--healthy-for", "0s")
	}
	c.open("#/tasks")
	c.press(`main a[href^="#/tasks/mailer"]`)
	c.sees("pre.output", "<b>second</b>")
	c.sees("main", "the one before")
	c.audit("task")
	c.press("[data-do=rollBack]")
	c.sees("dialog", "changes program")
	c.confirms("mailer runs version")
	c.sees("#rollout", "It replaced version")
	c.waits("no word of the former process", `/^running\s*$|restart/.test(document.querySelector("[data-of=State]")?.innerText)`)
	c.waits("the output of the first version again", // a new holder has no earlier lines
		`(text => text.lastIndexOf("<b>first") > text.lastIndexOf("<b>second"))(document.querySelector("pre.output")?.innerText ?? "")`)
	got := c.evaluate("show a return that doesn't stay up", `const {rollout} = await import("./versions.js");
		return rollout({rollout: {status: "failed", from: "aa", to: "bb", why: "exit code 1", down: "mailer is down on n1: exit code 9"}}).lastChild.textContent`)
	if want := "doesn't stay up: mailer is down on n1: exit code 9"; !strings.HasSuffix(got, want) {
		c.t.Errorf("the page says %q, want %q", got, want)
	}
}

func (c *securedConsole) keepsFiles() {
	c.open("#/groups/bank/files")
	c.sees("main", "All files")
	upload := func(content string) {
		c.press("[data-do=uploadFiles]")
		c.reaches("#upload-files", `const d = new DataTransfer(); d.items.add(new File([`+content+`], "a #1.html", {type: "text/html"})); e.files = d.files`)
		c.write("#upload-folder", "reports")
	}
	upload(`"<p>".repeat(500000), "the end"`) // two parts
	c.confirms("reports/a #1.html is stored")
	upload(`"other"`)
	c.confirms("exists, and was left as it is")
	c.press(`main a[href$="prefix=reports%2F"]`)
	c.sees("main", "The folder reports has 1 file")
	c.audit("files")
	c.reaches("[data-do=saveFile]", `URL.createObjectURL = blob => { blob.text().then(t => { window.saved = [blob.type, t.length, t.slice(-7)].join() }); return "" };
		HTMLAnchorElement.prototype.click = function () { this.download || HTMLElement.prototype.click.call(this) }; e.click()`)
	c.waits("the download", `window.saved === "application/octet-stream,1500007,the end"`)

	c.run("file", "put", "bank", "old", tempFile(c.t, "old", "x"))
	c.open("#/groups/bank/files")
	c.press(`[data-do=deleteFile][data-name=old]`)
	c.confirms("old is deleted")
	c.evaluate("leave an upload unfinished", `const {call} = await import("./api.js");
		return (await call("PUT", "/v1/groups/bank/files/draft", {body: "ab", headers: {"Idempotency-Key": "up", "Content-Range": "bytes 0-1/9"}})).status`)
	c.open("#/groups/bank/files?prefix=dr")
	c.press("[data-do=cancelUpload]")
	c.confirms("The upload is cancelled")
}

func (c *securedConsole) abortsAHold() {
	pay := `{"parts": [{"group": "bank", "procedure": "open", "params": {"id": "held", "owner": "Held", "balance": 1}}]}`
	c.run("tx", "--across", tempFile(c.t, "pay.json", pay), "--id", "order-8", "--hold", "5m")
	c.open("#/groups/bank/holds")
	c.sees("main", "order-8")
	c.audit("holds")
	c.press("[data-do=abortHold]")
	c.sees("dialog", "If admin commits it later")
	c.confirms("order-8 is aborted")
	c.sees("main", "No transaction waits")
}

func (c *securedConsole) editsARole() {
	bank := readFile(c.t, "../../testdata/bank/schema.yaml")
	c.run("schema", "apply", "bank", tempFile(c.t, "bank.yaml", string(bank)+"functions: {fee: {expr: '2'}, discount_for_regular_customers: {expr: '1'}}\n"))
	c.open("#/access")
	c.write("#new-role", "teller\n")
	c.write("#role", `{role: teller, group: bank, functions: [fee], call: [{procedure: transfer, when: "params.amount <= 50"}], `+
		`files: {read: [logs/], when: "caller.name != 'eve'"}}`)
	c.press("main button.main")
	c.sees("main", "call transfer if params.amount <= 50")
	c.sees("main", "evaluate fee")
	c.sees("main", "read files that begin with logs/ if caller.name != 'eve'")
	c.press(`main a[href*="role=teller"]`)
	c.waits("the rights of teller", `/transfer\s+under conditions/.test(document.body.innerText) && /accounts\s+no\s+no/.test(document.body.innerText)`)
	c.waits("its functions", `/fee\s+yes/.test(document.body.innerText) && /regular_customers\s+no/.test(document.body.innerText)`)
	c.sees("main", "a role has the condition caller.name != 'eve'")
	c.reaches("main .columns > :last-child", "e.scrollIntoView()")
	c.audit("rights")
	c.waits("a long name leaves room for its answer", `[...document.querySelectorAll("main table")].every(t => t.offsetWidth <= t.parentElement.clientWidth)`)
	c.open("#/access/roles/teller")
	c.press("[data-do=deleteRole]")
	c.confirms("The role teller is deleted")
}

// givesReadAccess returns the new token.
func (c *securedConsole) givesReadAccess() string {
	c.press("[data-do=createToken]")
	c.write("#token-name", "carol")
	c.reaches("#token-group", `e.value = "bank"`)
	c.press("dialog button.main")
	c.sees("dialog", "with reader in bank")
	token := c.evaluate("read the token", `return document.getElementById("new-token").textContent`)
	c.press("dialog [data-do=close]")
	c.waits("the token leaves the page", `!document.getElementById("new-token")`)
	c.sees("main", "reader@bank")
	c.audit("access")
	c.open("#/access/rights?caller=carol")
	c.waits("the rights of carol", `/accounts\s+yes\s+no/.test(document.body.innerText) && /transfer\s+no/.test(document.body.innerText)`)
	c.sees("main", "all, but none below $tasks/")
	return strings.TrimSpace(token)
}

// revokesAToken gives carol a second token, and revokes only that one.
func (c *securedConsole) revokesAToken(first string) {
	c.open("#/access")
	c.press("[data-do=createToken]")
	c.write("#token-name", "carol")
	c.reaches("#token-expires", `e.value = ""`)                               // never
	c.reaches("dialog button.main", `e.click(); e.closest("dialog").close()`) // before the answer
	c.sees("dialog[open]", "The token of carol is created, with reader in all groups")
	second := c.evaluate("read the token", `return document.getElementById("new-token").textContent`)
	c.press("dialog [data-do=close]")
	ask := fmt.Sprintf(`const ask = (path, token) => fetch(path, {headers: {Authorization: "Bearer " + token}}), tokens = [%q, %q];`, first, second)
	answers := func(want string) {
		c.t.Helper()
		if got := c.evaluate("use both tokens", ask+`return Promise.all(tokens.map(async t => (await ask("/v1/auth/tokens", t)).status))`); got != want {
			c.t.Errorf("carol's tokens get %s, want %s", got, want)
		}
	}
	answers("403,403") // known, but no admin
	id := c.evaluate("ask for its id", ask+`return (await (await ask("/v1/auth", tokens[1])).json()).caller.id`)
	c.press(fmt.Sprintf("[data-do=revokeToken][data-name=%q]", id))
	c.sees("dialog[open]", id)
	c.confirms("The token is revoked")
	answers("403,401")
	c.waits("only the other token is listed", fmt.Sprintf(
		`(list => list.length === 1 && list[0].dataset.name !== %q)(document.querySelectorAll("[data-do=revokeToken][data-caller=carol]"))`, id))
}

// guardsRights checks the refusals of the route behind "What may this caller do?".
func (c *securedConsole) guardsRights() {
	got := c.evaluate("ask for rights", `const {call, token} = await import("./api.js");
		const local = await call("POST", "/v1/auth/tokens", {body: {name: "local", roles: ["admin@bank"]}});
		window.localAdmin = local.token;
		const ask = async (query, as = token()) => (await fetch("/v1/groups/bank/rights?" + query, {headers: {Authorization: "Bearer " + as}})).status;
		return Promise.all([ask("caller=local"), ask("caller=local", local.token), ask("caller=nobody"), ask("role=none"), ask(""), ask("role=reader&caller=local")])`)
	if want := "200,403,404,404,400,400"; got != want {
		c.t.Errorf("the answers are %s, want %s", got, want)
	}
}
