package worlds

import (
	"math/rand/v2"
	"regexp"
	"slices"
	"strings"
)

// grammar has the choices for each placeholder. There are few keys and names, so that the tenants often use
// the same. trial.newDraw adds the placeholders that depend on the user or on the trial's progress.
var grammar = map[string][]string{
	"tenant": append(slices.Repeat([]string{"{own}"}, 7), "{other}"),
	"whose":  {"'{tenant}'", "string(caller.claims.tenant)"},
	"n":      {"1", "2", "3", "4", "5"},
	"m":      {"1", "2", "3", "4", "5", "6", "7", "8", "9"},
	"text":   {"nail", "nut", "Screw"},
	"code":   {"x", "y", "z"},
	"limit":  {"2", "3", "5"},
	"when":   {"", "", "at_revision={past}&"},
	"format": {"text/csv", "application/x-ndjson"},

	"table": {"orders", "orders", "orders", "lines", "tickets", "members", "memos", "notices", "notices"},
	"range_orders": {
		"key={tenant}&key={n}", "key={other}&key={m}", "prefix={tenant}&limit={limit}",
		"index=by_text&limit={limit}", "index=by_code&prefix={tenant}&prefix={code}",
	},
	"range_lines":   {"prefix={tenant}&prefix={n}", "key={tenant}&key={n}&key=1"},
	"range_tickets": {"prefix={tenant}", "key={tenant}&key={n}"},
	"range_members": {"prefix={tenant}", "key={tenant}&key=pat"},
	"range_memos":   {"prefix={tenant}"}, // its condition isn't on the key, so the refusal of a key would show that the row exists
	"range_notices": {"key=1"},
	"filter":        {"", "", "", "&tables=tickets", "&tables=orders,lines", "&where=op!='insert'", "&where=key[1]=={n}", "&topics=$files"},

	"transaction":   {`{{calling}}`, `{"body": "{write}"}`},
	"query":         {`{"body": "{read}"}`, `{"body": "{read}"}`, `{"procedure": "total"}`, `{"procedure": "list", "params": {params_list}}`},
	"calling":       {`"procedure": "{procedure}", "params": {params_{procedure}}`},
	"procedure":     {"who", "put", "list", "pay", "pay", "ticket", "total", "sweep", "book"},
	"params_who":    {`{}`},
	"params_put":    {`{"tenant": "{tenant}", "n": {n}, "text": "{text}"}`},
	"params_book":   {`{"tenant": "{tenant}", "n": {m}}`},
	"params_list":   {`{"tenant": "{tenant}"}`},
	"params_pay":    {`{"n": {n}, "text": "{text}"}`},
	"params_ticket": {`{"n": {m}}`},
	"params_total":  {`{}`},
	"params_sweep":  {`{"text": "{text}"}`},

	// A held scan or sequence would keep the other tenant waiting, which a role accepts with holds: true.
	"part": {
		`{"group": "{group}", "procedure": "put", "params": {params_put}}`,
		`{"group": "{group}", "procedure": "pay", "params": {params_pay}}`,
	},

	"call": {"call-{n}", "call-{own}-{n}"},
	"delay": {
		`{"procedure": "remind", "params": {"call": "{call}", "n": {m}, "due": "{due}"}}`,
		`{"body": "later pay(n: {m}, text: 'late') at timestamp('{due}') id '{call}'"}`,
	},
	"undelay": {
		`{"procedure": "relent", "params": {"call": "{call}"}}`,
		`{"body": "forget '{call}' as found\nreturn found"}`,
	},

	"existing": {"reject", "skip", "update"},
	"imported": {`[{"tenant": "{own}", "n": 1{m}, "text": "{text}"}, {"tenant": "{tenant}", "n": {m}, "text": "{text}", "code": "{code}"}]`},

	"scan": {
		"scan {table}",
		"scan orders prefix [{whose}]",
		"scan orders index by_text",
		"scan orders order desc",
		"scan orders index by_code prefix [{whose}] from ['{code}']",
		"scan lines where row.text == '{text}'",
		"scan orders where 1 / (row.tenant == '{other}' ? 0 : 1) == 1", // it fails if it meets a hidden row
	},
	"read": {
		`{scan} as found\nreturn found`,
		`{scan} limit {limit} as found\nreturn found`,
		`{scan} count as found\nreturn found`,
		`get orders[{whose}, {m}] optional as found\nreturn found`,
		`each order in table orders limit {m} collect order into found\nreturn found`,
		`call list(tenant: {whose}) as found\nreturn found`,
	},
	"write": {
		`insert orders {tenant: {whose}, n: {m}{n}, text: '{text}'} as order\nreturn order`,
		`insert orders {tenant: '{other}', n: {m}, text: '{text}', code: '{code}'}`,
		`upsert orders {tenant: {whose}, n: {n}, text: '{text}', code: '{code}'}`,
		`update orders[{whose}, {n}] set qty = row.qty - 1 as order\nreturn order`,
		`delete orders[{whose}, {m}] optional as order\nreturn order`,
		`upsert lines {tenant: {whose}, n: {n}, position: {m}, text: '{text}'}`,
		`upsert tickets {tenant: {whose}, n: {m}} as ticket\nreturn ticket`,
		`insert lines {tenant: '{other}', n: {m}, position: {limit}, text: ''}`,
		`delete tickets[{whose}, {n}] optional`,
		`expect orders[{whose}, {m}] revision 0`,
		`each order in table orders:\n  update orders[order.tenant, order.n] set qty = row.qty + 1`,
		`call pay(n: {n}, text: '{text}') as order\nreturn order`,
		`emit news value {'tenant': '{own}', 'text': '{text}'}`,
	},

	// Plans may depend on the size of a table, so a statement with several rows must order them.
	"select": {
		"select * from orders order by tenant, n",
		"select count(*), min(n), max(tenant), sum(qty) from orders",
		"select count(*) from {table}",
		"select min(tenant) from orders",
		"select max(text) from orders",
		"select tenant, n from orders where text = '{text}' order by tenant, n limit {limit}",
		"select * from orders where tenant = '{tenant}' and n = {m}",
		"select exists (select 1 from orders where tenant = '{other}' and code = '{code}')",
		"select o.tenant, o.n, l.tenant, l.position from orders o left join lines l on l.n = o.n order by 1, 2, 3, 4",
		"select text, count(*) from lines group by text order by text",
		"select tenant, n from memos union all select tenant, user from members order by 1, 2",
		"select count(*) from orders where json(iif(tenant = '{other}', 'no JSON', '1'))",
	},
	"change": {
		"insert into orders (tenant, n, text) values ('{tenant}', {m}{n}, '{text}') returning *",
		"insert or ignore into orders (tenant, n, text, code) values ('{tenant}', {m}, '{text}', '{code}')",
		"insert into orders (tenant, n, text) values ('{tenant}', {m}, '{text}') on conflict (tenant, n) do update set qty = qty + 1 returning qty",
		"insert into orders (tenant, n, text, code) values ('{other}', {m}, '', '{code}') on conflict (tenant, code) do update set qty = 0 returning n",
		"insert or ignore into lines (tenant, n, position, text) select tenant, n, {m}, text from orders where n = {n}",
		"insert or ignore into lines (tenant, n, position, text) values ('{tenant}', {n}, {m}, '{text}')",
		"insert or ignore into tickets (tenant, n) select '{own}', count(*) from orders",
		"update orders set qty = qty + 1 where text = '{text}'",
		"update orders set code = '{code}' where n = {n} returning tenant, n",
		"update orders set qty = (select count(*) from lines) where tenant = '{tenant}' and n = {n} returning qty",
		"update orders set qty = qty - 1, code = '{code}' where tenant = '{tenant}' and n = {n} and qty >= 1 returning *",
		"delete from orders where tenant = '{tenant}' and n = {m} returning *",
		"delete from orders where n = {m} returning *",
		"insert into lines (tenant, n, position, text) values ('{other}', {m}, {limit}, ''), ('{own}', {n}, 1, null)",
		"delete from lines where position = {m}",
		"delete from tickets where n = {n}",
	},
	"statements": {
		`{"sql": "{change}"}`,
		`{"sql": "{change}"}, {"sql": "{select}"}`,
		`{"sql": "{select}"}, {"sql": "{change}"}`,
		`{"sql": "{change}", "expect_changes": 1}`,
	},

	"folder":  {"{tenant}/", "docs/{tenant}/"},
	"path":    {"{folder}{code}"},
	"prefix":  {"{folder}", "{folder}", "{folder}", "{folder}", "{folder}{code}", "docs/"},
	"content": {"{text} of {own}", "equal for both"},

	"topic":         {"news"},
	"message":       {`{"tenant": "{own}", "text": "{text}"}`},
	"consumer":      {"{own}-{id}"},
	"schedule":      {"never"},
	"rest_console":  {""},
	"rest_handbook": {"forbidden"},
	"task":          {"report"},
}

// draw chooses the values of one story's placeholders.
type draw struct {
	by     user
	random *rand.Rand
	values map[string]string
}

var placeholder = regexp.MustCompile(`\{([a-z_]+)(?:\.\.\.)?\}`)

// fill replaces all placeholders. An inner one comes first, so it can complete the name of an outer one.
func (d *draw) fill(text string) string {
	for {
		at := placeholder.FindStringSubmatchIndex(text)
		if at == nil {
			return text
		}
		text = text[:at[0]] + d.value(text[at[2]:at[3]]) + text[at[1]:]
	}
}

func (d *draw) value(name string) string {
	if _, chosen := d.values[name]; !chosen {
		if grammar[name] == nil {
			panic("the grammar lacks {" + name + "}")
		}
		d.values[name] = d.fill(pick(d.random, grammar[name]))
	}
	return d.values[name]
}

// request turns a line of a story into a request.
func (d *draw) request(routes []route, line string) request {
	head, body, _ := strings.Cut(d.fill(line), "  ")
	headers := strings.Split(head, " | ")
	name, query, _ := strings.Cut(headers[0], "?")
	at := slices.IndexFunc(routes, func(r route) bool { return r.name == name })
	if at < 0 {
		panic("the route table lacks " + name)
	}
	verb, noun, _ := strings.Cut(name, " ")
	path := d.fill(strings.Replace(routes[at].path, "*", "{rest_"+noun+"}", 1))
	return request{
		by: d.by, route: name, verb: verb, path: path,
		query: strings.TrimSuffix(query, "&"), headers: headers[1:], body: body, id: d.values["id"], call: d.values["call"],
	}
}

func pick[T any](random *rand.Rand, choices []T) T { return choices[random.IntN(len(choices))] }

// oneIn is true once in n times.
func oneIn(random *rand.Rand, n int) bool { return random.IntN(n) == 0 }
