package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

// consoleSQL runs statements, and sorts, charts and downloads their results.
func (v *viewer) consoleSQL() {
	run := func(statement string) {
		v.write("#sql", statement)
		v.press("#run")
	}
	v.open("#/groups/bank/sql")
	v.press(".names summary")
	v.write("#sql", "select")
	v.press(".names button[value=owner]")
	v.equals(`document.querySelector("#sql").value`, "select owner")

	run("select id,\n  ownr from accounts")
	v.sees(".caret", "  ownr from accounts\n  ^")
	v.audit("sql-error")
	run("select date('now') - 7")
	v.sees(".problem", "arithmetic would use only its year")
	run("select owner from accounts where owner like '<%'")
	v.sees("td", "<img src=x onerror=alert(1)>")
	v.equals(`document.querySelector("figure")`, "null")
	v.press("#explain")
	v.sees("td", "READ accounts")

	run(`select * from (values (9007199254740993, ''), (9007199254740992, 'a,"b"'), (null, null), (10, 'x'), (9, 'y'))`)
	v.sees("td", "9007199254740992")
	v.press("th button")
	v.equals(texts("td:first-child"), "null|9|10|9007199254740992|9007199254740993")
	v.press("th button")
	v.equals(texts("td:first-child"), "9007199254740993|9007199254740992|10|9|null")
	v.downloads("#csv", "column1,column2\r\n9007199254740993,\"\"\r\n9007199254740992,\"a,\"\"b\"\"\"\r\n10,x\r\n9,y\r\n,\r\n")
	v.downloads("#json", `"rows":[["9007199254740993",""],`)

	run(`select decimal(column1) as amount from (values ('10.50'), ('9'), ('-0.5'), ('0.10000000000000000002'), ('0.10000000000000000001'))`)
	v.sees("td", "10.50")
	v.press("th button")
	v.equals(texts("td.number"), "-0.5|0.10000000000000000001|0.10000000000000000002|9|10.50")

	run(endlessSQL + "\nselect date('2026-01-01', i || ' days') as day, i + i * i % 47 - 60 as profit from n limit 250")
	v.sees("figcaption", "profit by day")
	v.equals(`document.querySelector(".plot .one").getAttribute("d").split("L").length`, "250")
	v.audit("sql-line")
	v.press("#next")
	v.sees("span", "Rows 101 to 200")

	run(endlessSQL + "select count(*) from n")
	v.press("#cancel")
	v.sees("p", "was cancelled")

	run("with totals(owner, total, accounts) as (\n  values ('Ann', 1200, 3), ('Bob', 600, 1), ('Cy', -300, 2)\n)\nselect * from totals order by total desc")
	v.sees("figcaption", "total by owner")
	v.equals(`[...document.querySelectorAll(".bars rect")].map(e => e.getAttribute("x") + "+" + e.getAttribute("width"))`, "20+80,20+40,0+20")
	v.audit("sql")
}

func TestSlowTheConsolePreviewsSQLBeforeItCommits(t *testing.T) {
	v := openBrowser(t)
	const schema = `
tables:
  accounts:
    key: [id]
    columns: {id: {type: int}, owner: {type: string}, balance: {type: int, default: 0}}
    checks: [{expr: row.balance >= 0, code: overdrawn}]
  orders:
    key: [id]
    columns: {id: {type: int}, account: {type: int, references: accounts, on_delete: cascade}}`
	info := startOneNode(t, "--group", "shop", "--schema", tempFile(t, "shop.yaml", schema))
	complaints := v.complaints()
	run := func(statements string) {
		v.write("#sql", statements)
		v.press("#run")
	}
	commit := func(statements string) {
		run(statements)
		v.press("#commit")
		v.sees(".done", "Committed")
	}
	balances := func(want string) {
		t.Helper()
		run("select 'are ' || group_concat(balance, ' ') || '.' from accounts")
		v.sees("td", "are "+want+".")
	}
	v.load("http://" + info.Nodes[0].HTTP + "/console/#/groups/shop/sql")
	v.sees(".names", "accounts")
	commit(`BEGIN; -- it's; a comment
		insert into accounts (id, owner, balance) values (1, 'ann', 10), (2, '<img src=x>;', 20), (3, 'cy', 30);
		with n(i) as (values (7), (8)) insert into orders (id, account) select i, 2 from n; COMMIT;`)

	run("update accounts set balance = balance + 1 where id = 1 returning balance;\ndelete from accounts where id = 2;\nselect count(*) from orders")
	v.sees(".warning", "It would write 4 rows")
	v.sees(".effects", "balance 10 → 11")
	v.sees(".effects", "<img src=x>;")
	v.sees(".effects", "orders")
	v.sees("h2", "Result of statement 3")
	v.audit("sql-preview")
	v.press(".names summary")
	v.press(".names button") // this edits the text too
	v.sees("p", "The preview is withdrawn")
	run("delete from accounts")
	v.reaches("#commit", "")
	v.write("#sql", "delete from orders")
	v.equals(`document.querySelector("#commit")`, "null")
	balances("10 20 30")

	for _, c := range []struct{ statements, want string }{
		{"delete from orders;\n\nupdate accounts set balance = -1", "Statement 2, which begins in line 3"},
		{"update accounts set balanse = 1", `has no column "balanse"`},
		{"begin; delete from orders; rollback", "Line 1 has BEGIN"},
		{"insert into orders (id, account) select value, 1 from generate_series(10, 100000)", "--batches"},
	} {
		run(c.statements)
		v.sees(".problem", c.want)
		v.equals(`document.querySelector("#commit")`, "null")
	}

	run("update accounts set balance = 0 where balance > 15")
	v.sees(".warning", "It would write 2 rows")
	must(t, "tx", "shop", `{"steps": [{"update": {"table": "accounts", "key": ["1"], "set": {"balance": "16"}}}]}`, "--server", addresses(info))
	v.press("#commit")
	v.sees(".problem", "differs from that of the preview")
	v.audit("sql-aborted")
	balances("16 20 30")

	// The commit arrives, but its answer is lost, and the next attempt is refused.
	const raise = "update accounts set balance = balance + 1"
	v.evaluate("lose an answer", `const real = fetch; let sent = 0;
		window.fetch = async (...args) => {
			if (!args[0].endsWith("/execute") || ++sent > 2) return real(...args);
			if (sent === 2) return new Response("", { status: 400 });
			await real(...args);
			await new Promise(go => { window.lose = go });
			throw new Error("lost");
		}; return "ready"`)
	run(raise)
	v.press("#commit")
	const mayLeave = `dispatchEvent(new Event("beforeunload", { cancelable: true }))`
	v.sees("p", "Committing under the id")
	v.equals(mayLeave, "false")
	v.waits("the commit", `window.lose && (window.sentID = document.querySelector(".sql [role=status] code").innerText)`)
	v.evaluate("lose it", `window.lose(); return "lost"`)
	v.sees(".warning", "The outcome is unknown")
	balances("17 21 31")
	run(raise)
	v.reaches(".again", "")
	v.equals(`document.querySelector("#commit")`, "null")
	run(raise + " where id = 1")
	v.sees(".warning", "It would write 1 row")
	v.equals(`document.querySelector(".sql .warning").innerText.includes(window.sentID)`, "true")
	v.audit("sql-undecided")
	v.write("#sql", "delete from orders")
	v.sees("p", "The preview is withdrawn")
	v.equals(mayLeave, "false")
	v.press(".again")
	v.sees(".done", "Committed")
	v.sees("td", "3 rows")
	v.equals(mayLeave, "true")
	balances("17 21 31")

	ann := filepath.Join(t.TempDir(), "ann")
	role := tempFile(t, "own.yaml", `{role: own, group: shop, write: [{table: accounts, when: "row.owner == caller.name"}]}`)
	for _, args := range [][]string{{"role", "apply", role}, {"token", "create", "ann", "--role", "own", "--out", ann}, {"auth", "enable"}} {
		must(t, append(args, "--server", addresses(info))...)
	}
	v.write("#token", strings.TrimSpace(string(readFile(t, ann)))+"\n")
	v.sees("#who button", "Sign out")
	run(raise)
	v.sees(".warning", "There is no preview")
	v.equals(`document.querySelector("#commit").disabled`, "true")
	v.audit("sql-blind")
	v.press("#blind")
	v.press("#commit")
	v.sees(".done", "Committed")
	balances("18")

	for _, message := range complaints() {
		t.Errorf("the browser's console: %s", message)
	}
}

// downloads presses a button and checks the file that the page gives to the browser.
func (v *viewer) downloads(selector, want string) {
	v.t.Helper()
	v.reaches(selector, `const create = URL.createObjectURL;
		URL.createObjectURL = blob => { blob.text().then(text => { window.saved = text }); return create(blob) };
		e.click(); URL.createObjectURL = create`)
	v.waits("a download with "+want, fmt.Sprintf("window.saved?.includes(%q)", want))
}
