package engine_test

import (
	"fmt"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
)

func orders(columns string) string {
	return "tables: {t: {key: [id], columns: {id: {type: int}, " + columns + "}}}\n"
}

const (
	netPlain = "net: {type: int}"
	netCents = "net: {type: int, from: old.net * 100}"
	twoRows  = `{"import": {"table": "t", "rows": [{"id": 1, "net": 10}, {"id": 2, "net": 10}]}}`
)

// planned returns all that a plan warns of, or why the document is refused.
func (l *lab) planned(document string) string {
	r := l.view().Rehearse([]byte(document), l.machine.Compiled().Env().Plain(), 0, nil)
	return fmt.Sprint(r.Err, r.Problems, r.Plan.Warnings, append(r.Dependants, r.Plan.Risks...))
}

func (l *lab) upgrade() {
	l.log(entry.Encode(&entry.Format{Origin: l.origin(), TimeMillis: l.millis, Version: engine.FormatUpkeep}))
	l.must(l.log(entry.Encode(&entry.Language{Origin: l.origin(), TimeMillis: l.millis, Version: lang.UpkeepVersion})))
}

func TestAConversionHappensOnce(t *testing.T) {
	const (
		units   = `net: {type: decimal, scale: 2, from: "div(old.net, 100, 2, 'down')"}`
		text    = "net: {type: string, from: string(old.net)}"
		number  = "net: {type: int, from: int(old.net)}"
		again   = "net: {type: int, from: old.net * 100, again: 1}"
		refused = "! "
	)
	for name, c := range map[string]struct {
		steps []string
		want  string
	}{
		"rollback":        {[]string{netPlain, netCents, netPlain, netCents}, "net:1000]"},
		"with its table":  {[]string{netCents, netPlain, netCents}, "net:10]"},
		"written anew":    {[]string{netPlain, netCents, `net: {type: int, from: "(old.net * 100) // cents"}`}, "net:1000]"},
		"rename":          {[]string{netPlain, netCents, "sum: {type: int, renamed_from: net}", "sum: {type: int, from: old.sum * 100}"}, "sum:1000]"},
		"rename and edit": {[]string{netPlain, netCents, "sum: {type: int, renamed_from: net, from: old.sum * 100}"}, "sum:1000]"},
		"asked for":       {[]string{netPlain, netCents, again, netCents, again}, "net:100000]"},
		"undone":          {[]string{netPlain, netCents, "net: {type: int, from: old.net / 100}", refused + netCents, again}, "net:1000]"},
		"overtaken":       {[]string{netPlain, netCents, "net: {type: int, from: old.net + 5}", refused + netCents, netPlain}, "net:1005]"},
		"type and back":   {[]string{netPlain, units, "net: {type: int, from: int(old.net * 100)}", units}, "net:0.10]"},
		"scale and back":  {[]string{netPlain, units, "net: {type: decimal, scale: 4}", units}, "net:0.10]"},
		"casts":           {[]string{netPlain, netCents, text, number, text, number, netCents}, "net:1000]"},
		"overtaken cast":  {[]string{netPlain, text, number, units, refused + number}, "net:0.10]"},
		"namesake":        {[]string{netPlain, netCents, "", "net: {type: int, default: 7}", netCents}, "net:700]"},
		"restored":        {[]string{netPlain, netCents, netPlain, "", "restore", netCents}, "net:1000]"},
		"other source":    {[]string{netPlain + ", a: {type: int, default: 3}", netCents + ", a: {type: int, default: 3}", "net: {type: int, from: old.a * 100}"}, "net:300]"},
		"source is gone":  {[]string{netPlain, "sum: {type: int, from: old.net}", "sum: {type: int}", "sum: {type: int, from: old.net}"}, "sum:10]"},
		"source is new": {[]string{netPlain, "sum: {type: int, from: old.net}", "sum: {type: int}, net: {type: int, default: 7}",
			refused + "sum: {type: int, from: old.net}", "sum: {type: int, from: old.net, again: 1}"}, "sum:7]"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, engine.FormatUpkeep, orders(c.steps[0]))
			l.must(l.send("root", twoRows))
			for _, step := range c.steps[1:] {
				if columns, bad := strings.CutPrefix(step, refused); bad {
					l.wantIn(l.propose(orders(columns)).Outcome.Message, "again: 1")
				} else if step == "restore" {
					l.must(l.log(entry.Encode(&entry.Schema{Origin: l.origin(), TimeMillis: l.millis, Restore: entry.Restore{Name: "t.net"}})))
				} else {
					l.mustChange(orders(step))
				}
				l.restore(l.backup(), false) // a fork reads the history from its disk
				l.publish()
			}
			l.wantIn(fmt.Sprint(l.scan("t")[0]), c.want)
		})
	}
}

func TestAConversionWithAnotherFunctionIsNotLeftOut(t *testing.T) {
	fixed := func(expr string) string {
		return orders("net: {type: int, from: fix(old.net)}") + "functions: {fix: {params: {n: int}, expr: " + expr + "}}"
	}
	l := newLab(t, engine.FormatUpkeep, fixed("n * 100"))
	l.mustChange(orders(netPlain))
	l.wantIn(l.planned(fixed("n * 100")), "doesn't run again")
	l.wantIn(l.propose(fixed("n + 1")).Outcome.Message, "other columns or functions")
}

func TestARestoreNamesTheConversionsThatItMissed(t *testing.T) {
	l := newLab(t, engine.FormatUpkeep, orders(netPlain+", tax: {type: int}"))
	l.mustChange(orders(netCents))
	r := l.view().RehearseRestore(entry.Restore{Name: "t.tax"}, l.machine.Compiled().Env().Plain(), nil)
	l.wantIn(fmt.Sprint(r.Dependants), "before the conversion of t.net")
}

func TestARoleWithALimitInCentsIsNamed(t *testing.T) {
	const document = "procedures: {pay: {params: {sum: int}, steps: []}}"
	l := newLab(t, engine.FormatGuards, document)
	r := l.view().Rehearse([]byte(strings.Replace(document, "int", "decimal", 1)), l.machine.Compiled().Env(), 0, nil)
	role, _ := access.Parse([]byte("{role: till, call: [{procedure: pay, when: params.sum <= 5000}]}"))
	l.wantIn(fmt.Sprint(role.Broken(l.machine.Compiled(), r.Next)), "the param sum of pay with another type")
}

func TestAChangeIsNotBlamedForARuleThatWasBroken(t *testing.T) {
	const document = "procedures: {pay: {params: {sum: int}, steps: []}}"
	l := newLab(t, engine.FormatGuards, document)
	r := l.view().Rehearse([]byte(strings.Replace(document, "sum", "amount", 1)), l.machine.Compiled().Env(), 0, nil)
	for param, want := range map[string]int{"sum": 1, "receiver": 0} {
		role, _ := access.Parse([]byte("{role: till, call: [{procedure: pay, when: params." + param + " == 1}]}"))
		if got := role.Broken(l.machine.Compiled(), r.Next); len(got) != want {
			t.Errorf("a rule on params.%s: %q", param, got)
		}
	}
}

func TestAnOlderGroupWarnsOfRepeatedMigrations(t *testing.T) {
	l := newLab(t, engine.FormatGuards, orders(netPlain)+fee("fee", 1))
	l.must(l.send("root", twoRows))
	l.must(l.send("root", batchOf("fee", 1, 9)))
	l.wantIn(l.planned(orders(netPlain)+fee("charge", 1)), "starts at the first row")
	l.mustChange(orders(netCents))
	l.wantIn(l.planned(orders(netCents)+fee("fee", 2)), "inherits the run")
	l.wantIn(l.planned(orders(netPlain)), "converts the rows again")
	l.mustChange(orders(netPlain))
	l.wantIn(l.planned(orders(netCents)), "may have run before")
	l.mustChange(orders(netCents))

	l.upgrade()
	l.mustChange(orders(netPlain))
	l.wantIn(l.planned(orders("net: {type: int, from: old.net * 2}")), "may have run before")
	l.wantIn(l.planned(orders(netCents)), "doesn't run again")
	l.mustChange(orders(netCents) + fee("fee", 2))
	l.wantIn(fmt.Sprint(l.scan("t")), "net:110000]")
	l.wantIn(l.send("root", batchOf("fee", 1, 9)).Outcome.Message, "dropped procedure fee")
}

func TestFormat8RemembersConversionsOfLanguage7(t *testing.T) {
	l := newLab(t, engine.FormatGuards, orders(netPlain))
	l.log(entry.Encode(&entry.Format{Origin: l.origin(), TimeMillis: l.millis, Version: engine.FormatUpkeep}))
	l.mustChange(orders(netCents))
	l.mustChange(orders(netPlain))
	l.wantIn(l.planned(orders(netCents)), "and runs again")
	l.upgrade()
	l.wantIn(l.planned(orders(netCents)), "doesn't run again")
}

func fee(name string, amount int) string {
	name, from, renamed := strings.Cut(name, "<")
	if renamed {
		from = "renamed_from: " + from + ", "
	}
	return fmt.Sprintf("procedures: {%s: {%sparams: {id: int}, steps: [{update: {table: t, key: [params.id], set: {net: row.net + %d}}}]}}", name, from, amount)
}

func batchOf(procedure string, run, rows int) string {
	return fmt.Sprintf(`{"procedure": %q, "over": {"table": "t", "run": %d, "rows": %d}}`, procedure, run, rows)
}

// In each case, fee has run for the first of two rows.
func TestARunBelongsToItsProcedure(t *testing.T) {
	for name, c := range map[string]struct {
		steps                 []string
		procedure, says, nets string
	}{
		"rollback":           {[]string{"", fee("fee", 1)}, "fee", `"called":2`, "11 11"},
		"rename, rollback":   {[]string{fee("charge<fee", 1), fee("charge", 1), fee("fee", 1)}, "fee", `"called":2`, "11 11"},
		"back and corrected": {[]string{"", fee("fee", 1), fee("fee", 2)}, "fee", `"called":2`, "11 12"},
		"reused name":        {[]string{"", fee("fee", 2)}, "fee", "dropped procedure fee", "11 10"},
		"unmarked rename":    {[]string{fee("charge", 1)}, "charge", "dropped procedure fee", "11 10"},
		"unrelated":          {[]string{fee("charge", 2)}, "charge", `"called":2`, "13 12"},
		"namesake, rollback": {[]string{"", fee("fee", 5), batchOf("fee", 2, 9), fee("fee", 1)}, "fee", `"called":2`, "16 16"},
		"edited afterwards":  {[]string{batchOf("fee", 1, 9), fee("fee", 2)}, "fee", "conflict the procedure has changed", "11 11"},
	} {
		t.Run(name, func(t *testing.T) {
			l := newLab(t, engine.FormatUpkeep, orders(netPlain)+fee("fee", 1))
			l.must(l.send("root", twoRows))
			l.must(l.send("root", batchOf("fee", 1, 1)))
			for _, step := range c.steps {
				if strings.HasPrefix(step, "{") {
					l.must(l.send("root", step))
				} else {
					l.mustChange(orders(netPlain) + step)
				}
			}
			o := l.send("root", batchOf(c.procedure, 1, 9)).Outcome
			l.wantIn(o.Code+" "+o.Message+string(o.Result), c.says)
			rows := l.scan("t")
			l.wantIn(fmt.Sprintf("%v %v", rows[0]["net"], rows[1]["net"]), c.nets)
		})
	}
}

// Each release's script applies its schema and repeats its run. In each case, fee has finished its first.
func TestAFinishedRunCountsOnlyForWhatItDid(t *testing.T) {
	const net = "net: {type: int, default: 0}"
	first, second := orders(net)+fee("fee", 1), orders(net)+fee("fee", 2)
	renamed := orders("a: {type: int, default: 0, renamed_from: net}") + strings.ReplaceAll(fee("fee", 1), "net", "a")
	for name, c := range map[string]struct {
		steps   []string
		run     int
		refusal string
	}{
		"column is new":        {[]string{orders(""), first}, 1, "t.net is new"},
		"column is new, again": {[]string{orders(""), first, batchOf("fee", 2, 9)}, 2, ""},
		"column is restored":   {[]string{orders(""), "restore", first}, 1, ""},
		"column is converted":  {[]string{orders(net), orders(netCents), orders(netCents) + fee("fee", 1)}, 1, ""},
		"column is renamed":    {[]string{renamed}, 1, ""},
		"other text":           {[]string{second}, 1, "has changed"},
		"rollback":             {[]string{second, batchOf("fee", 2, 9), first}, 2, ""},
		"rollback, midway":     {[]string{second, batchOf("fee", 2, 1), first}, 2, "made an earlier run"},
	} {
		for _, format := range []uint32{engine.FormatGuards, engine.FormatUpkeep} {
			t.Run(fmt.Sprint(name, format), func(t *testing.T) {
				l := newLab(t, format, first)
				l.must(l.send("root", twoRows))
				l.must(l.send("root", batchOf("fee", 1, 9)))
				l.log(entry.Encode(&entry.Format{Origin: l.origin(), TimeMillis: l.millis, Version: engine.FormatUpkeep}))
				for _, step := range c.steps {
					if strings.HasPrefix(step, "{") {
						l.must(l.send("root", step))
					} else if step == "restore" {
						l.must(l.log(entry.Encode(&entry.Schema{Origin: l.origin(), TimeMillis: l.millis, Restore: entry.Restore{Name: "t.net"}})))
					} else {
						l.mustChange(step)
					}
				}
				before := fmt.Sprint(l.scan("t"))
				o := l.send("root", batchOf("fee", c.run, 9)).Outcome
				if o.Committed != (c.refusal == "") || !strings.Contains(o.Message, c.refusal) || strings.Contains(string(o.Result), "warning") {
					t.Errorf("got %q and %s, want the refusal %q", o.Message, o.Result, c.refusal)
				}
				l.wantIn(fmt.Sprint(l.scan("t")), before)
			})
		}
	}
}

func TestARunOverAnEmptyTableHasHappened(t *testing.T) {
	for by, want := range map[string]string{"root": "net:10]", "ann": "net:11]"} {
		l := newLab(t, engine.FormatUpkeep, orders(netPlain)+fee("fee", 1))
		l.grant("ann", "read: [t]") // she must not keep others from a run
		l.must(l.send(by, batchOf("fee", 1, 9)))
		l.must(l.send("root", twoRows))
		l.must(l.send("root", batchOf("fee", 1, 9)))
		l.wantIn(fmt.Sprint(l.scan("t")), want)
	}
}

func TestThePlanNamesWhatHasOldValues(t *testing.T) {
	const before = `
tables:
  t: {key: [id], columns: {id: {type: int, sequence: true}, net: {type: int, default: 500}}, checks: [{expr: row.net < 9000, code: much}]}
  u: {key: [id], columns: {id: {type: int, references: t}, state: {type: string, one_of: [a, b]}, rate: {type: decimal, scale: 4}}}
topics: {paid: {}}
functions: {twice: {params: {n: int}, expr: n * 2}}
schedules: {rent: {every: 24h, call: note, params: {sum: 900, lines: "[]"}}}
procedures:
  note: {private: true, params: {sum: int, lines: [{price: int}], "tip?": int}, steps: []}
  fail: {private: true, params: {debt: int}, steps: [{require: {expr: "false", code: never}}]}
  pay: {params: {id: int}, steps: [{update: {table: t, key: [params.id], set: {net: row.net + 1}}}, {emit: {topic: paid, value: 1}}]}
  start:
    steps:
      - later: {id: "'a'", in: 1h, call: note, params: {sum: 1999, lines: "[{'price': 5}]"}}
      - later: {id: "'b'", in: 0s, call: fail, params: {debt: 1}}
      - later: {id: "'c'", in: 1h, call: pay, params: {id: 1}}`
	l := newLab(t, engine.FormatGuards, before)
	for _, document := range []string{twoRows, `{"procedure": "start"}`, batchOf("pay", 1, 1)} {
		l.must(l.send("root", document))
	}
	l.wait(1000)
	for _, c := range [][]string{
		{"sum: int", "sum: decimal", `"a" of note will pass sum as decimal`, "schedules.rent.params.sum"},
		{"price: int", "price: decimal", "will pass lines.price as decimal"},
		{"debt: int", "debt: decimal", `failed delayed call "b" of fail will pass debt as decimal`},
		{`"tip?": int`, `"tip?": decimal`, "[] [] []"},
		{"default: 500", "default: 500, from: old.net * 100", `"c" of pay`, "messages of the topic paid", "run of pay over t is unfinished", "net.default", "checks[0]"},
		{"[a, b]", "[a]", "callers tables.u.columns.state"},
		{"[a, b]", "[a, b, c]", "[] [] []"},
		{"scale: 4", "scale: 2", "callers tables.u.columns.rate"},
		{"sequence: true", "default: 0", "forgets its counter"},
		{"references: t", "references: t, on_delete: cascade", "deleting a row of t"},
		{"twice:", "doubled:", "functions.twice: transactions"},
	} {
		got := l.planned(strings.Replace(before, c[0], c[1], 1))
		for _, want := range c[2:] {
			if !strings.Contains(got, want) {
				t.Errorf("%s: want %q in %s", c[1], want, got)
			}
		}
	}
}

func TestThePlanNamesOldValuesHoweverAColumnIsConverted(t *testing.T) {
	const rest = `
schedules: {reset: {every: 24h, call: put, params: {n: 900}}}
procedures: {put: {params: {n: int}, steps: [{update: {table: t, key: [1], set: {net: params.n}}}]}}`
	l := newLab(t, engine.FormatUpkeep, orders(netPlain)+rest)
	l.must(l.send("root", `{"steps": [{"later": {"id": "'a'", "in": "1h", "call": "put", "params": {"n": 7}}}]}`))
	l.wantIn(l.planned(orders(netCents)+rest), "schedules.reset.params.n: it stays the same")
	l.wantIn(l.planned(orders("cents: {type: int, from: old.net * 100}")+strings.Replace(rest, "net", "cents", 1)), `"a" of put may have old values of t.net`)
	if got := l.planned(orders(netCents) + strings.Replace(rest, "900", "90000", 1)); strings.Contains(got, "schedules.reset") {
		t.Errorf("a corrected schedule is named: %s", got)
	}
	l.mustChange(orders(netCents))
	l.wantIn(l.planned(orders("net: {type: int, from: 100 * old.net}")), "already been through old.net * 100")
}

func (l *lab) wantIn(got, want string) {
	l.t.Helper()
	if !strings.Contains(got, want) {
		l.t.Errorf("want %q in %s", want, got)
	}
}

func TestOnlyNewNamesKeepAFinishedRun(t *testing.T) {
	document := func(column, set string) string {
		return "tables: {t: {key: [id], columns: {id: {type: int}, fee: {type: int, default: 1}, " + column + "}}, " +
			"u: {key: [id], columns: {id: {type: int}, x: {type: int}, y: {type: int}}}, v: {key: [id], columns: {id: {type: int}, y: {type: int, renamed_from: x}}}}\n" +
			"procedures: {fix: {params: {id: int}, steps: [{scan: {table: u, as: us}}, {update: {table: t, key: [params.id], set: {" + set + "}}}]}}"
	}
	for _, c := range []struct {
		was, is string
		same    bool
	}{
		{"net: row.net - row.fee, fee: 2", "a: row.a-row.fee, fee: 2", true},
		{"net: row.net - row.fee", "a: row.fee - row.a", false},
		{"net: 1, fee: 2", "a: 2, fee: 1", false},
		{"net: size('net')", "a: size('a')", false},
		{"net: size('net')", "a: size('net')", true},
		{`net: "size(us.filter(r, r.x > 0))"`, `a: "size(us.filter(r, r.y > 0))"`, false},
		{"net: 1", "net: 2", false},
	} {
		l := newLab(t, engine.FormatUpkeep, document(netPlain, c.was))
		l.must(l.send("root", twoRows))
		l.must(l.send("root", batchOf("fix", 1, 9)))
		next := document("a: {type: int, renamed_from: net}", c.is)
		if plan := l.planned(next); strings.Contains(plan, "procedures.fix: schema run over t will need --again") == c.same {
			t.Errorf("%s: the plan is %s", c.is, plan)
		}
		l.mustChange(next)
		if o := l.send("root", batchOf("fix", 1, 9)).Outcome; o.Committed != c.same {
			t.Errorf("%s: committed: %t %s", c.is, o.Committed, o.Message)
		}
	}
}

func TestThePlanNamesCopiesOfOldValues(t *testing.T) {
	const before = `
tables:
  t: {key: [id], columns: {id: {type: int}, net: {type: int, default: 0}}}
  lines: {key: [id], columns: {id: {type: int}, total: {type: int}, qty: {type: int}, whole: {type: json}}}
  ledger: {key: [id], columns: {id: {type: int}, paid: {type: int}}}
  letters: {key: [id], columns: {id: {type: int}, text: {type: string}}}
  archive: {key: [id], columns: {id: {type: int}, net: {type: int}}}
  unused: {key: [id], columns: {id: {type: int}, net: {type: int}}}
topics: {sums: {value: {all: [int]}}, names: {value: string}, idle: {}}
procedures:
  buy:
    params: {qty: int}
    steps:
      - get: {table: t, key: [1], as: item}
      - let: {due: item.net * params.qty}
      - insert: {table: lines, row: {id: item.id, total: due, qty: params.qty, whole: item}}
  pay:
    params: {id: int, sum: int}
    steps:
      - update: {table: t, key: [params.id], set: {net: row.net - params.sum}}
      - call: {procedure: book, params: {n: params.sum}}
  book: {params: {n: int}, steps: [{insert: {table: ledger, row: {id: 1, paid: params.n}}}]}
  write:
    steps:
      - scan: {table: lines, as: all}
      - each: {in: "all.map(l, l.total)", as: x, do: [{insert: {table: letters, row: {id: 1, text: string(x)}}}]}`
	l := newLab(t, engine.FormatGuards, before)
	for _, document := range []string{twoRows, `{"procedure": "buy", "params": {"qty": 2}}`, `{"procedure": "pay", "params": {"id": 1, "sum": 2}}`, `{"procedure": "write"}`,
		strings.Replace(twoRows, `"t"`, `"archive"`, 1), `{"steps": [{"emit": {"topic": "sums", "value": "{'all': [10]}"}}, {"emit": {"topic": "names", "value": "'a'"}}]}`} {
		l.must(l.send("root", document))
	}
	next := strings.Replace(before, "default: 0", "from: old.net * 100", 1)
	got := l.planned(next)
	for _, want := range []string{"lines.total may have old values of t.net", "lines.whole may", "ledger.paid may", "letters.text may", "tables.archive.columns.net:", "topics.sums:"} {
		l.wantIn(got, want)
	}
	got = l.planned(strings.Replace(next, "paid: {type: int", "paid: {type: int, from: old.paid * 100", 1))
	for _, unwanted := range []string{"qty", ".id", "unused", "names", "idle", "ledger.paid may", "t.net may"} {
		if strings.Contains(got, unwanted) {
			t.Errorf("%s is named in %s", unwanted, got)
		}
	}
}

func TestAFullHistoryKeepsTheConversionsOfQuietColumns(t *testing.T) {
	const busyColumns, rounds = 100, 11 // more than the 1,000 that a group remembers
	withBusy := func(net string, round int) string {
		columns := []string{net}
		for i := range busyColumns {
			columns = append(columns, fmt.Sprintf("c%d: {type: int, default: 0, from: old.id + %d}", i, round))
		}
		return orders(strings.Join(columns, ", "))
	}
	l := newLab(t, engine.FormatTenants, orders(netPlain))
	l.must(l.send("root", twoRows))
	l.mustChange(orders(netCents))
	for round := range rounds {
		l.mustChange(withBusy(netPlain, round))
	}
	l.mustChange(withBusy(netCents, rounds))
	l.wantIn(fmt.Sprint(l.scan("t")[0]), "net:1000]")
}
