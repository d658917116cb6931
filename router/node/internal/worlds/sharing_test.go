package worlds

import (
	"fmt"
	"strings"
)

// In these events the neighbour uses something that tenants share, in the way that the manual advises.
// Bolt must not notice that. See testdata/shared for the ways that it does notice.

// sharingEvent runs one of them. They take turns, so that a brief run has each.
func (tr *trial) sharingEvent() {
	tr.number++
	all := []func(){tr.useUpQuota, tr.workBesideHold, tr.runEqualStatements}
	all[tr.seed%len(all)]()
}

// newOwner begins a story of a user who may write in every variant of the role.
func (tr *trial) newOwner(of tenant) *draw {
	d := tr.newDraw(of, tr.random.Uint64())
	d.by = of.users()[0]
	tr.administer(of, adminSteps(fmt.Sprintf("upsert members {tenant: '%s', user: '%s', level: 'owner'}", of, d.by.name)))
	return d
}

// wantOfNeighbour sends a request of the neighbour, without whose answer the event would prove nothing.
func (tr *trial) wantOfNeighbour(d *draw, line, want string) {
	r := d.request(tr.routes, line)
	got := tr.shared.send(r)
	tr.record(r, got)
	if !strings.Contains(got.body, want) {
		tr.fail("the answer to %s lacks %s: %s", r, want, got)
	}
}

// useUpQuota gives each tenant's folder a quota. The neighbour reaches its own, and then bolt does.
func (tr *trial) useUpQuota() {
	quotas := fmt.Sprintf(`{"file_folders": {"bolt": {"quota": "4KiB"}, %q: {"quota": "4KiB"}}}`, tr.neighbour)
	tr.administer(bolt, asAdmin("PUT", "settings", quotas))
	ours, theirs := tr.newOwner(bolt), tr.newOwner(tr.neighbour)
	upload := "PUT file  " + strings.Repeat("x", 3<<10)
	for i, want := range []string{`"size":3072`, "quota_exceeded"} {
		theirs.values["path"] = fmt.Sprint(tr.neighbour, "/large", i)
		tr.wantOfNeighbour(theirs, upload, want)
		ours.values["path"] = fmt.Sprint("bolt/large", i)
		tr.compare(ours.request(tr.routes, upload))
	}
}

// workBesideHold lets the neighbour hold a row. Bolt uses its own rows by their keys, and asks for the held one.
func (tr *trial) workBesideHold() {
	ours, theirs := tr.newOwner(bolt), tr.newOwner(tr.neighbour)
	theirs.values["tenant"], theirs.values["n"] = string(tr.neighbour), ours.value("n")
	tr.wantOfNeighbour(theirs, hold, `"prepared"`)
	for _, line := range (story{
		`POST sql  {"sql": "{select}"}`,
		`POST query  {query}`,
		`POST transactions  {"procedure": "pay", "params": {params_pay}}`,
		`POST transactions  {"body": "delete orders['{other}', {n}] optional"}`,
		`POST transactions  {"body": "call put(tenant: '{other}', n: {n}, text: '')"}`,
		`POST execute  {"statements": [{"sql": "update orders set text = '{text}' where tenant = '{own}' and n = {n}"}]}`,
		`POST execute  {"statements": [{"sql": "delete from orders where tenant = '{other}' and n = {n}"}]}`,
		"POST transaction_abort",
	}) {
		tr.compare(ours.request(tr.routes, line))
	}
	tr.wantOfNeighbour(theirs, "POST transaction_commit", `"committed"`)
}

// runEqualStatements lets bolt look for the neighbour's unfinished run, send the same statement, and run its own.
// Bolt may read all offers, so it comes after the last comparison of feeds.
func (tr *trial) runEqualStatements() {
	ours, theirs := tr.newOwner(bolt), tr.newOwner(tr.neighbour)
	tr.administer(bolt, adminSteps(ours.fill(`each n in [1, 2, 3]:
  insert offers {tenant: '{own}', n: n}
  insert offers {tenant: '{other}', n: n}`)))
	batch := func(of tenant, rows int) string {
		return fmt.Sprintf(`POST execute  {"statements": [{"sql": "update offers set price = price + 1 where tenant = '%s' and n < 3"}], `+
			`"batches": {"run": 1, "rows": %d}}`, of, rows)
	}
	tr.wantOfNeighbour(theirs, batch(tr.neighbour, 1), `"called":1,"done":false`)
	for _, line := range (story{batch(tr.neighbour, 0), batch(tr.neighbour, 9), batch(bolt, 1), batch(bolt, 9)}) {
		tr.compare(ours.request(tr.routes, line))
	}
	tr.wantOfNeighbour(theirs, batch(tr.neighbour, 9), `"called":2,"done":true`)
}
