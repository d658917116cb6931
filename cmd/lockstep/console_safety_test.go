package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

const safetySchema = `
tables:
  people:
    columns: {id: {type: int}, name: {type: string}, stock: {type: int, default: "0"}}
    key: [id]
  costs: {key: [item], columns: {item: {type: string}, cents: {type: int}}}
  visits: {key: [at], columns: {at: {type: timestamp}}}
procedures:
  weigh: {params: {grams: double}, body: "return params.grams"}`

// The obvious use of the console loses nothing and shows nothing wrong.
func TestSlowTheConsoleIsSafeByDefault(t *testing.T) {
	c := openSecuredConsole(t, nil)
	c.run("group", "create", "shop", "--copies", "3")
	c.run("schema", "apply", "shop", tempFile(t, "shop.yaml", safetySchema))
	c.forgetsTheChoicesForAFile()
	c.leavesOutTotals()
	c.asksForTheTimeZone()
	c.saysWhatItGuards()
	c.refusesAmbiguousNumbers()
	c.countsOnlyWhatItKnows()
	c.keepsAColleaguesPolicy()
	c.followsThePrimary()
	c.asksBeforeARoleIsLost()
	c.showsMoves()
	c.leadsToTheUsersGroups()
}

func (c *securedConsole) forgetsTheChoicesForAFile() {
	c.open("#/groups/shop/tables/people/add")
	c.choosesCSV(`"id,name\n1,Zo", new Uint8Array([0xeb])`)
	c.tablesPick("#encoding", "windows-1252")
	c.tablesPick("#existing", "update")
	c.sees("#sample", "Zoë")
	c.choosesCSV(`"id,name\n", ...Array.from({length: 60}, (_, i) => (i + 1) + ",Günther\n")`)
	c.sees("#sample", "Günther")
	c.equals(`document.querySelector("#existing").value`, "reject")
	c.press("#add-rows")
	c.sees("#outcome", "60 added")
}

func (c *securedConsole) leavesOutTotals() {
	c.open("#/groups/shop/tables/costs/add")
	c.sees("h2", "costs")
	c.choosesCSV(`"item,cents\nrent,700\nTotal care,50\nTotal:,750\n"`)
	c.sees(".errors tr", "this row is a total of other rows")
	c.equals(texts("#sample tbody td:nth-child(2)"), "rent|Total care")

	// The label isn't in the first cell, and the sum is zero.
	c.choosesCSV(`"note,item,cents\nout,loan,-30\nin,refund,30\nMay,Total,0\n"`)
	c.sees("#sample", "refund")
	c.equals(texts("#sample tbody td:nth-child(2)"), "loan|refund")

	c.choosesCSV(`"item,cents\nrent,700\nfood,50\n,750\n"`)
	c.sees("#sample", "food")
	c.sees(".errors tr", "this row is a total of other rows")
}

func (c *securedConsole) asksForTheTimeZone() {
	c.open("#/groups/shop/tables/visits/add")
	c.sees("h2", "visits")
	c.choosesCSV(`"at\n2026-04-03 00:00\n"`)
	c.sees(".problem", "it has no offset; choose the time zone")
	c.tablesPick("#time-zone", "utc")
	c.sees("#add-rows", "Add the rows")

	c.open("#/groups/shop/tables/visits")
	c.write("#filter-at", ">2026-04-03 10:00\n")
	c.sees(".problem", "the time has no offset; add Z for UTC")
}

func (c *securedConsole) saysWhatItGuards() {
	c.open("#/groups/shop/sql")
	c.write("#sql", "select '+49 30 123' as phone, '=1+1' as formula")
	c.press("#run")
	c.downloads("#csv", "phone,formula\r\n+49 30 123,'=1+1\r\n")
	c.sees(".guards", "1 text got a ' in front")
}

func (c *securedConsole) refusesAmbiguousNumbers() {
	c.open(`#/groups/shop/tables/people?row=["1"]`)
	c.press("#edit")
	c.write("#edit-stock", "1.000\n")
	c.sees(".panel .problem", "1.000 can be read in two ways; write 1000 or 1")
	c.press("#cancel")
	c.write("#filter-stock", ">2.000\n")
	c.sees(".problem", "2.000 can be read in two ways")

	c.open("#/groups/shop/transact/weigh")
	c.write("#param-grams", "1.500")
	c.equals(`document.querySelector("#param-grams").validationMessage`, "1.500 can be read in two ways; write 1500 or 1.5")
	c.write("#param-grams", "1.125")
	c.equals(`document.querySelector("#param-grams").validationMessage`, "")
}

func (c *securedConsole) countsOnlyWhatItKnows() {
	c.open("#/groups/shop/tables/people")
	c.sees("#count", "50 rows on this page")
	c.press("#next")
	c.sees("#count", "10 rows on this page")
	c.open("#/groups/shop/tables/people?where.id=<=3")
	c.sees("#count", "3 rows at revision")
}

func (c *securedConsole) keepsAColleaguesPolicy() {
	c.open("#/policies/nightly")
	c.sees("p", "an example to begin with")
	c.run("policy", "apply", tempFile(c.t, "nightly.yaml", `{policy: nightly, task: backup, hold: 7m}`))
	c.write("#policy", "{policy: nightly, task: backup, hold: 9m}")
	c.press("form button.main")
	c.sees(".problem", "Somebody created it meanwhile")
	if stored := c.run("policy", "get", "nightly"); !strings.Contains(stored, "7m") {
		c.t.Errorf("the colleague's policy became\n%s", stored)
	}

	c.open("#/")
	c.sees("dialog", "Your changes to the policy nightly are not applied")
	c.press("dialog [data-do=close]")
	c.equals(`location.hash + " " + document.querySelector("#policy").value.includes("9m")`, "#/policies/nightly true")
	c.open("#/")
	c.press("dialog button.main")
	c.sees("h2", "Events")
}

func (c *securedConsole) followsThePrimary() {
	c.run("group", "handover", "bank", "--to", "n1")
	c.open("#/policies/second")
	c.sees("p", "an example to begin with")
	c.write("#policy", `{policy: second, task: primary, hold: 3s, prefer: [{expr: "node.name == 'n2'", weight: 90}]}`)
	c.press("form button.main")
	c.sees("section p", "Chosen: n2, which holds it now")
}

func (c *securedConsole) asksBeforeARoleIsLost() {
	c.open("#/access/roles/clerk")
	c.sees("p", "an example to begin with")
	c.write("#role", "{role: clerk, group: shop, read: [people]}")
	c.open("#/access")
	c.sees("dialog", "Your changes to the role clerk are not applied")
	c.press("dialog [data-do=close]")
	c.press("main button.main")
	c.sees(".done", "The role is applied")
	c.open("#/")
	c.sees("h2", "Events")
}

// showsMoves has one move that runs, and one that began and ended within a second.
func (c *securedConsole) showsMoves() {
	c.evaluate("add moves", `const real = fetch, now = new Date().toJSON();
		const move = {from: "n4", to: "n3", cause: "heal", reason: "n4 is silent", began: now};
		window.fetch = async (url, ...rest) => {
			const answer = await real(url, ...rest);
			const more = {
				"/v1/status": {moves: [{...move, group: "bank", status: "running", progress: {revision: 1, of: 9}}]},
				"/v1/moves": {recent: [{...move, group: "shop", status: "done", ended: now}]},
			}[url];
			return more && answer.ok ? Response.json({...await answer.json(), ...more}) : answer;
		};
		return "replaced"`)
	c.sees("#moves", "n4 is silent")
	c.sees(".events", "The copy of bank began to move from n4 to n3")
	c.sees(".events", "The copy of shop moved from n4 to n3")
	c.equals(`document.querySelector(".events").innerText.match(/shop (moved|began)/g).join()`, "shop moved,shop began")
	c.waits("a bar within its cell", `(bar => bar.getBoundingClientRect().right <= bar.closest("td").getBoundingClientRect().right)(
		document.querySelector("#moves progress"))`)
	c.audit("moving")
}

func (c *securedConsole) leadsToTheUsersGroups() {
	c.run("role", "apply", tempFile(c.t, "any.yaml", `{role: any, group: "s*", read: [people]}`))
	file := filepath.Join(c.t.TempDir(), "anna.token")
	c.run("token", "create", "Anna", "--role", "clerk", "--role", "any", "--out", file)
	token := strings.TrimSpace(string(readFile(c.t, file)))
	c.waits("another token", fmt.Sprintf(`sessionStorage.setItem("lockstep-token", %q) ?? true`, token))
	c.sees("#own-groups a", "shop")
	c.audit("own-groups")
	c.press("#own-groups a")
	c.sees(".rows", "Günther")

	c.open("#/")
	c.press("#own-groups button")
	c.write("#group-name", "shop\n")
	c.sees(".rows", "Günther")
}
