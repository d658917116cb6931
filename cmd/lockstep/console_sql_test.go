package main

import "fmt"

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
	v.sees(".warning", "only the year of date('now')")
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

// downloads presses a button and checks the file that the page gives to the browser.
func (v *viewer) downloads(selector, want string) {
	v.t.Helper()
	v.reaches(selector, `const create = URL.createObjectURL;
		URL.createObjectURL = blob => { blob.text().then(text => { window.saved = text }); return create(blob) };
		e.click(); URL.createObjectURL = create`)
	v.waits("a download with "+want, fmt.Sprintf("window.saved?.includes(%q)", want))
}
