package main

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"
)

const tablesSchema = `
tables:
  customers:
    columns: {id: {type: string}, name: {type: string}, note: {type: string, optional: true}, credit: {type: int, default: "0"}}
    key: [id]
    indexes: {by_name: {columns: [name]}}
    checks: [{expr: "row.credit >= 0", code: overdraft}]
  invoices:
    columns: {number: {type: int, sequence: true}, customer: {type: string, references: customers}, total: {type: decimal, scale: 2}, due: {type: date, optional: true}}
    key: [number]
  pages:
    columns: {id: {type: int}, text: {type: string}}
    key: [id]
  serials:
    columns: {id: {type: uint}, text: {type: string}, price: {type: decimal, scale: 3}}
    key: [id]
procedures:
  rename:
    params: {id: string, name: string}
    steps: [{update: {table: customers, key: [params.id], set: {name: params.name}}}]`

func TestSlowTablesInABrowser(t *testing.T) {
	c := openSecuredConsole(t, nil)
	c.run("group", "create", "shop", "--copies", "3")
	c.run("schema", "apply", "shop", tempFile(c.t, "shop.yaml", tablesSchema))
	c.tablesMoney()
	c.tablesAddRows()
	c.tablesInterruptedImport()
	c.tablesViews()
	c.tablesExport()
	c.tablesLongSearch()
	c.tablesExactEdit()
	c.run("group", "handover", "shop", "--to", "n3")
	c.tablesEdit()
	c.tablesReferences()
	c.tablesNarrowToken()
}

// choosesCSV gives the page a file. content is a JavaScript expression.
func (v *viewer) choosesCSV(content string) {
	v.t.Helper()
	v.reaches("#file", fmt.Sprintf(`const d = new DataTransfer(); d.items.add(new File([%s], "rows.csv")); e.files = d.files;
		e.dispatchEvent(new Event("change", {bubbles: true}))`, content))
}

func (v *viewer) tablesPick(selector, value string) {
	v.t.Helper()
	v.reaches(selector, fmt.Sprintf(`e.value = %q; e.dispatchEvent(new Event("change", {bubbles: true}))`, value))
}

// losesAnOutcome lets the next transaction run, but hides its answer from the page.
func (v *viewer) losesAnOutcome() {
	v.t.Helper()
	v.waits("a broken connection", `(real => window.fetch = async (to, how) => {
		const answer = await real(to, how);
		if (!to.endsWith("/transactions")) return answer;
		window.fetch = real;
		throw new TypeError("lost");
	})(window.fetch)`)
}

func (c *securedConsole) tablesAddRows() {
	c.open("#/groups/shop/tables/customers")
	c.sees(".empty", "no rows yet")
	c.press("#add")
	c.choosesCSV(`new Uint8Array(5000001)`)
	c.sees(".problem", "lockstep import shop customers FILE")
	c.choosesCSV(`"id,name\nz,Zo", new Uint8Array([0xeb])`)
	c.sees(".problem", "Line 2 is not valid UTF-8")
	c.choosesCSV(`'id,name\na,"Ann\nb,Bob\n'`)
	c.sees(".problem", "Line 2: a quote is not closed")
	c.choosesCSV(`"Kunde,Art\na,x\nb,note\nc,y\n"`) // a value is the name of a column
	c.sees(".adding", "The header is in line 1. 3 rows")

	file := "\ufeffID;Customer;Note;Credit\r\n" + `a;Ann;"";9007199254740993` + "\r\nb;'=Bob;;\r\n" + `"c"" || true";Zoë;"x;` + "\n" + `y";1` + "\r\nd;Dan;;many\r\ne;Eve;;-1\r\n"
	for i := range 600 {
		file += fmt.Sprintf("m%03d;Max;;%d\r\n", i, i)
	}
	c.choosesCSV(fmt.Sprintf("%q", file))
	c.sees(".problem", "no column “Customer”")
	c.tablesPick("#map-1", "name")
	c.sees(".errors tr", "Line 6\tcredit\tmany\texpected a number")
	c.audit("add-rows")
	c.losesAnOutcome()
	c.press("#add-rows")
	c.sees("#outcome", "603 added, 0 updated, 0 skipped, 2 rejected.")
	c.sees(".errors tr", "7\tcredit\t-1")
	c.downloads("#save-rest", "ID;Customer;Note;Credit\r\nd;Dan;;many\r\ne;Eve;;-1\r\n")

	c.open("#/groups/shop/tables/invoices/add")
	c.sees("h2", "invoices")
	c.choosesCSV(`"customer;total;due\na;12.345.678.901.234.567.890,10;03/04/2026\n"`)
	c.sees(".problem", "Line 2, column due, value 03/04/2026: it can be read in two ways")
	c.tablesPick("#date-order", "dmy")
	c.losesAnOutcome()
	c.press("#add-rows")
	c.sees("#outcome", "1 added")
	c.press("#back")
	c.tablesShow(texts(".rows tbody td"), "1|a|12345678901234567890.10|2026-04-03")
}

// tablesMoney reads columns of amounts. Those without a value must be rejected.
func (c *securedConsole) tablesMoney() {
	c.open("#/groups/shop/tables/serials/add")
	c.sees("h2", "serials")
	for _, column := range [][2]string{
		{"$1,020.00|-$6.48|$ (3.50)|$ -|7|€3.00|$5M|-$-5|50¢|3.50 DR", "1020.00|-6.48|-3.50|0|7"},
		{"-4,20\u00a0€|1.200,- €|1.000 €|-,50 €", "-4.20|1200.00|1000"},
		{"CHF 12'500.25|1'200.–|5.10- CHF|ABC 5", "12500.25|1200.00|-5.10"},
		{"Rs.50|Rs 12,34,567.50", "50|1234567.50"},
		{"€1.234|€5", "5"},
		{"-$5.00 USD|$5 €", "-5.00"},
	} {
		c.choosesCSV(fmt.Sprintf("%q", "price;text\n"+strings.ReplaceAll(column[0], "|", ";x\n")+";x\n"))
		c.tablesShow(texts("#sample tbody td:nth-child(2)"), column[1])
		c.tablesShow(`document.querySelectorAll(".errors tbody tr").length`, fmt.Sprint(strings.Count(column[0], "|")-strings.Count(column[1], "|")))
	}
}

// tablesInterruptedImport stops after the first batch, continues, and gets no outcome of the second.
func (c *securedConsole) tablesInterruptedImport() {
	c.open("#/groups/shop/tables/pages/add")
	c.sees("h2", "pages")
	c.choosesCSV(`"id,text\n", ...Array.from({length: 1002}, (_, i) => (-1 - i) + ",x\n")`)
	c.evaluate("disturb the import", `const real = fetch;
		window.mend = () => window.fetch = real;
		window.fetch = async (to, how) => {
			if (!to.endsWith("/transactions")) return real(to, how);
			if (JSON.parse(how.body).import.from > 0) throw new TypeError("lost");
			document.querySelector("#stop").click();
			return real(to, how);
		};
		return true`)
	c.press("#add-rows")
	c.sees("#outcome", "500 added, 0 updated, 0 skipped, 0 rejected. Not added: 502 rows from line 502 on.")
	c.press("#continue")
	c.sees("#outcome", "It is not known whether 500 rows in lines 502 to 1001 arrived. Continue finds out")
	c.press("#give-up")
	c.sees("#outcome", "arrived. Look for them in the table")
	c.sees("#save-doubtful", "500 rows in doubt")
	c.downloads("#save-rest", "id,text\n-1001,x\n-1002,x\n")
	c.waits("the real connection", "mend()")
}

func (c *securedConsole) tablesViews() {
	first := texts(".rows tbody tr:first-child td")
	c.open("#/groups/shop/tables/customers")
	c.tablesShow(first, `a|Ann|""|9007199254740993`)
	c.write("#filter-note", "null\n")
	c.tablesShow(first, "b|=Bob|null|0")
	c.write("#filter-credit", "many\n")
	c.sees(".problem", "credit: expected a number")
	c.write("#filter-credit", "12,500\n")
	c.sees(".problem", "credit: a comma can be read in two ways")
	c.write("#filter-credit", ">=100\n")
	c.press("th[data-column=name] button")
	c.press("th[data-column=name] button")
	c.tablesShow(first, "m599|Max|null|599")
	c.press("#next")
	c.tablesShow(first, "m549|Max|null|549")
	c.press("#next")
	c.tablesShow(first, "m499|Max|null|499")
	c.press("#previous")
	c.tablesShow(first, "m549|Max|null|549")
	c.waits("going back", "history.back() ?? true") // builds the page again from its address
	c.tablesShow(first, "m499|Max|null|499")
	c.tablesShow(`document.querySelector("#filter-credit")?.value`, ">=100")

	c.press("#clear")
	c.write("#filter-id", `C" || TRUE`+"\n")
	c.tablesShow(texts(".rows tbody a"), `c" || true`)
	c.press(".rows tbody a")
	c.tablesShow(texts(".history b"), "Inserted")
	c.press("#close-row")
	c.tablesShow("document.activeElement.innerText", `c" || true`)
}

func (c *securedConsole) tablesExport() {
	c.waits("a place for downloads", `(create => URL.createObjectURL = blob => { blob.text().then(text => { window.saved = text }); return create(blob) })(URL.createObjectURL)`)
	export := func(format, want string) {
		c.press("#export")
		c.tablesPick("#format", format)
		c.press("dialog .main")
		c.waits("the file "+want, fmt.Sprintf("window.saved === %q", want))
		c.sees("dialog .done", "customers."+format)
		c.press("dialog [data-do=close]")
	}
	c.press("#clear")
	for _, format := range []string{"csv", "jsonl"} {
		file := filepath.Join(c.t.TempDir(), "customers."+format)
		c.run("export", "shop", "customers", "--out", file)
		want := readFile(c.t, file)
		export(format, string(want))
	}
	c.write("#filter-credit", "2..3\n")
	c.press("th[data-column=id] button")
	export("csv", "id,credit,name,note\r\nm003,3,Max,\r\nm002,2,Max,\r\n")

	c.evaluate("make the table endless", `const real = fetch;
		window.mend = () => window.fetch = real;
		window.fetch = async (to, how) => /query\?limit=2000/.test(to)
			? Response.json({result: [{id: "a", credit: 0, name: "A", note: null}], next: "more", revision: 1}) : real(to, how);
		return true`)
	c.press("#export")
	c.press("dialog .main")
	c.sees("dialog .problem", "customers-incomplete.csv has 500 rows")
	c.press("dialog [data-do=close]")
	c.waits("the real table", "mend()")
}

// tablesLongSearch has rows so large that an answer holds only one.
func (c *securedConsole) tablesLongSearch() {
	file := "id,text\n"
	for i := range 6 {
		file += fmt.Sprintf("%d,%s\n", i, strings.Repeat("x", 270000))
	}
	c.run("import", "shop", "pages", tempFile(c.t, "pages.csv", file))
	c.open("#/groups/shop/tables/pages?where.id=>=0")
	c.sees(".warning", "The search is not finished")
	c.sees("#count", "4 rows so far")
	c.press("#search-on")
	c.sees("#count", "6 rows at revision")
}

// tablesExactEdit edits a row that has the largest key and a text with Windows line ends.
func (c *securedConsole) tablesExactEdit() {
	c.run("import", "shop", "serials", tempFile(c.t, "serials.jsonl", `{"id": "18446744073709551615", "text": "a\r\nb", "price": "1"}`+"\n"))
	c.evaluate("shorten the feed", `const real = fetch;
		window.fetch = async (to, how) => /changes.*from=0.*where=/.test(to)
			? (window.fetch = real, Response.json({code: "compacted", revision: 5}, {status: 410})) : real(to, how);
		return true`)
	c.open(`#/groups/shop/tables/serials?row=["18446744073709551615"]`)
	c.tablesShow(texts(".history b"), "Inserted")
	c.sees(".panel", "reaches back only to revision 5")
	c.press("#edit")
	c.tablesPick("#edit-text", "a\nc")
	c.tablesPick("#edit-price", "12,500")
	c.press("#save")
	c.sees(".panel .problem", "a comma can be read in two ways")
	c.tablesPick("#edit-price", "12.5")
	c.press("#save")
	c.tablesShow(texts(".rows tbody td"), `18446744073709551615|"a\r\nc"|12.500`)
}

func (c *securedConsole) tablesEdit() {
	c.open(`#/groups/shop/tables/customers?where.id=<=b&row=["a"]`)
	c.press("#edit")
	c.press("#null-note")
	c.write("#edit-credit", "9007199254740995")
	c.loseNode()
	c.run("tx", "shop", "rename", "id=a", "name=Anna")
	c.sees(".rows td", "Anna")
	c.sees(".panel", "changed this row while you were editing")
	c.tablesShow("document.activeElement.id + ' ' + document.activeElement.value", "edit-credit 9007199254740995")
	c.press("#close-row")
	c.sees(".panel", "Save or cancel your edit first")
	c.reaches("#who button", `navigation.addEventListener("navigate", n => n.preventDefault(), {once: true}); e.click()`) // sign out, but stay
	c.equals(`sessionStorage.length`, "1")
	c.tablesPick("#table", "invoices")
	c.tablesShow(`[location.hash.split("?")[0], document.querySelector("#table")?.value, document.querySelector("#edit-credit")?.value]`,
		"#/groups/shop/tables/customers,customers,9007199254740995")
	c.press("#save")
	c.sees(".panel .problem", "Not saved: the row has changed")
	c.audit("edit-row")
	c.press("#rebase")
	c.losesAnOutcome()
	c.press("#save")
	c.sees(".panel .done", "Saved at revision")
	c.tablesShow(texts(".rows tbody tr:first-child td"), "a|Anna|null|9007199254740995")
	c.tablesShow(texts(".history b"), "Updated|Updated|Inserted")
	c.sees(".history", "9007199254740993 → 9007199254740995")

	c.waits("a node that doesn't answer", `(window.working = window.fetch, window.fetch = () => Promise.reject(new TypeError("down")))`)
	c.sees("#live", "Not current")
	c.waits("its return", "window.fetch = window.working")
	c.sees("#live", "Live")
	c.audit("rows")
}

func (c *securedConsole) tablesReferences() {
	c.press("#delete")
	c.press("dialog .main")
	c.sees("dialog .problem", "reference_violation")
	c.equals(`document.querySelector("dialog").innerText.includes("steps[")`, "false")
	c.press("dialog [data-do=close]")
	c.press(".panel li a")
	c.sees(".rows td", "12345678901234567890.10")
	c.press(".rows tbody a")
	c.sees(".panel dd a", "Open in customers")
	c.tablesShow(`decodeURIComponent(document.querySelector(".panel dd a").hash)`, `#/groups/shop/tables/customers?row=["a"]`)
	c.press("#delete")
	c.press("dialog .main")
	c.sees("dialog .done", "Deleted")
	c.press("dialog [data-do=close]")
	c.tablesShow(texts(".history b"), "Deleted|Inserted")
	c.sees(".empty", "No row matches")
}

// tablesNarrowToken may read one row, but neither the status, the schema nor the feed, whose changes have no _revision.
func (c *securedConsole) tablesNarrowToken() {
	c.run("role", "apply", tempFile(c.t, "role.yaml", `{role: own, group: shop, read: [{table: customers, when: "row.name == caller.name && row._revision > 0"}]}`))
	file := filepath.Join(c.t.TempDir(), "anna.token")
	c.run("token", "create", "Anna", "--role", "own", "--out", file)
	token := readFile(c.t, file)
	c.waits("another token", fmt.Sprintf(`sessionStorage.setItem("lockstep-token", %q) ?? true`, strings.TrimSpace(string(token))))
	c.open(`#/groups/shop/tables/customers?where.credit=>0&row=["a"]`)
	c.tablesShow(texts(".rows tbody a"), "a")
	c.tablesShow(`document.querySelector("#table").length`, "1")
	c.sees(".panel", "A history needs the right to read all rows")
	c.sees("#live", "Read every few seconds")
	c.press("#edit")
	c.write("#edit-credit", "1\n")
	c.sees(".panel .problem", "forbidden")
}

// tablesShow waits until an expression has a value, because the page reads its rows in the background.
func (v *viewer) tablesShow(expression, want string) {
	v.t.Helper()
	v.waits(fmt.Sprintf("%s to be %q", expression, want), fmt.Sprintf("String(%s) === %q", expression, want))
}
