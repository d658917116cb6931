package sql

import (
	"cmp"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/schema"
)

var directSeeds = flag.Int("direct.seeds", 4, "histories in which direct writes are compared with evaluated ones")

func (g *group) direct(body []byte) *Direct {
	return g.pool.Direct(g.view.Compiled(), "", must(ParseTransaction(body)))
}

func TestWhichWritesAreDirect(t *testing.T) {
	g := newGroup(t, directSchema)
	for line, want := range map[string]bool{
		`update things set n = n - ? where owner = ? and id = ? and n >= ? returning n @ [5, "ann", 1, 5] => 1`:                               true,
		`update "things" set "d" = "things"."d" + ? where ("things"."owner" = ? and "things"."id" = ?) @ ["1.50", "ann", 1]`:                  true,
		`update things as x set d = d - 0.25, ok = true where 1 = x.id and owner = 'ann' and 0 <= d - 0.25 and at is not null`:                true,
		`update things set s = :s where owner = 'ann' and id = 1 and _revision = :seen returning * @ {"s": "x", "seen": 3}`:                   true,
		`insert into parts (id, owner, thing) values (null, ?, 1), (null, 'ann', 2) returning id @ ["ann"] ;; delete from parts where id = 1`: true,

		`delete from things where "Ow_ner" = 'ann' and id = 1`: true,

		`update things set n = 1 where id = 1`:                                                      false,
		`update things set n = 1 where owner = 'ann' and id = 1 or n = 2`:                           false,
		`update things set n = n * 2 where owner = 'ann' and id = 1`:                                false,
		`update things set d = d + n where owner = 'ann' and id = 1`:                                false,
		`update things set n = ? where owner = 'ann' and id = 1 @ [1.5]`:                            false,
		`update things set n = 1 where owner = 'ann' and id = 1 returning n + 1`:                    false,
		`update things as x set n = things.n where owner = 'ann' and id = 1`:                        false,
		`insert into things (owner, id) values ('ann', 1) on conflict do nothing`:                   false,
		`insert into stamps (id) values (1)`:                                                        false,
		`delete from parts where id = 1 ;; select 1`:                                                false,
		`delete from parts where id = 1` + strings.Repeat(" ;; delete from parts where id = 1", 64): false,
	} {
		if got := g.direct(bodyOf(line, "")) != nil; got != want {
			t.Errorf("%.200s: got %t", line, got)
		}
	}
}

func TestDirectWritesNeverConflict(t *testing.T) {
	g := newGroup(t, directSchema)
	g.write("execute", "insert into things (owner, id, n) values ('ann', 1, 2)")
	take := g.direct(bodyOf("update things set n = n - 1 where owner = 'ann' and id = 1 and n >= 1 returning n => 1", ""))
	for _, want := range []string{`"rows":[[1]]`, `"rows":[[0]]`, "aborted: unexpected_changes"} {
		if got := describe(g.submit(take.Typed)); !strings.Contains(got, want) {
			t.Errorf("got %s, want %s", got, want)
		}
	}
}

func TestAnEarlierFormatExecutesNoDirectWrite(t *testing.T) {
	g := newGroup(t, "tables: {t: {key: [id], columns: {id: {type: int}}}}")
	g.apply(entry.Encode(&entry.Format{TimeMillis: 1, Version: engine.FormatUpkeep}))
	if reply := g.submit(g.direct(bodyOf("insert into t (id) values (1)", "")).Typed); reply.Kind != outcome.StaleSchema {
		t.Error(reply)
	}
}

// byKey returns a transaction whose statements are usually direct.
func (a *author) byKey() (list []generated) {
	for range 1 + a.IntN(3) {
		t := clubTables[a.IntN(len(clubTables))]
		row := a.existing(t.name)
		where := " where id = " + row["id"] + a.pick("", "", " and n >= "+a.number(5), " and n - "+a.number(3)+" > m", " and tag is not null")
		if t.name == "items" {
			where += " and slot = " + row["slot"]
		}
		s, column, returned := generated{expect: -1}, a.pick(t.others...), a.pick("", "*", "n, id")
		switch a.IntN(6) {
		case 0:
			s.text = "delete from " + t.name + where
			s.matched = "select " + cmp.Or(returned, "1") + " from " + t.name + where
		case 1, 2:
			var values []string
			for _, c := range t.columns() {
				values = append(values, a.constant(t, c))
			}
			s.text = "insert into " + t.name + " values (" + strings.Join(values, ", ") + ")"
		default:
			s.text = "update " + t.name + " set " + a.pick("n = n - "+a.number(4), "n = n + 1, m = m - n", column+" = "+a.constant(t, column)) + where
		}
		if a.IntN(8) == 0 {
			s.expect = 1
		}
		s.text += prefixed(" returning ", returned)
		list = append(list, a.finish(s))
	}
	return list
}

// They have the outcomes of their place in the log, whatever was logged since they were prepared.
func TestDirectWritesEqualThoseOfPlainSQLite(t *testing.T) {
	n := eachPair(t, func(p *pair) {
		list := p.author.byKey()
		body := requestOf(list)
		d := p.direct(body)
		p.log(p.next())
		if d == nil {
			return
		}
		if reply := p.submit(d.Typed); reply.Kind == outcome.Executed {
			p.compare(pending{list: list, body: body}, reply)
			p.tally["direct"]++
		}
	})
	if !t.Failed() && 3*n["direct"] < n["outcomes"] {
		t.Error("too few transactions are direct")
	}
}

const directSchema = `# ordered
tables:
  things:
    key: [owner, id]
    columns:
      owner: {type: string}
      id: {type: int}
      n: {type: int, default: 0}
      m: {type: int, optional: true}
      d: {type: decimal, scale: 2, optional: true}
      f: {type: double, optional: true}
      u: {type: uint, optional: true}
      s: {type: string, optional: true}
      ok: {type: bool, optional: true}
      at: {type: timestamp, optional: true}
      day: {type: date, optional: true}
      took: {type: duration, optional: true}
      raw: {type: bytes, optional: true}
      doc: {type: json, optional: true}
      maker: {type: string, default: tx.id}
      odd: {type: bool, computed: row.n % 2 == 1}
    indexes: {by_s: {columns: [owner, s], unique: true}}
    checks: [{expr: row.n != 3, code: three}]
  parts:
    key: [id]
    columns:
      id: {type: int, sequence: true}
      owner: {type: string}
      thing: {type: int, optional: true}
      n: {type: int, default: 1}
      boss: {type: int, optional: true, references: parts, on_delete: cascade}
      peer: {type: int, optional: true, references: parts, on_delete: set_null}
  prices:
    key: [d, day]
    expires: at
    columns: {d: {type: decimal, scale: 2}, day: {type: date}, owner: {type: string}, n: {type: int, default: 0}, at: {type: timestamp, optional: true}}
  stamps: {key: [id], columns: {id: {type: int}, n: {type: int, default: tx.revision}}}`

// directSamples has JSON values for each kind. The first three are usual.
var directSamples = map[lang.Kind][]string{
	lang.KInt:       {`1`, `2`, `4`, `3`, `0`, `-1`, `9223372036854775807`, `-9223372036854775808`, `"9223372036854775806"`, `"2"`, `"02"`, `2.0`, `1.5`},
	lang.KDecimal:   {`"1.50"`, `1.5`, `2`, `0.1`, `"0.125"`, `-0.25`, `1e2`, `1.500000000000000001`, `"999999999999999999999999999999999999.99"`, `"1e1"`, `" 2"`},
	lang.KDouble:    {`0.1`, `2`, `-2.5`, `0.0`, `-0.0`, `1e308`, `9007199254740993`, `"0.1"`},
	lang.KUint:      {`1`, `2`, `18446744073709551615`, `9223372036854775808`, `"18446744073709551615"`, `"2"`, `-1`},
	lang.KString:    {`"ann"`, `"bob"`, `"ann"`, `"Ann"`, `""`, `"é"`, `"it's"`, `"1"`, `"a\u0000b"`},
	lang.KBool:      {`true`, `false`, `1`, `0`, `2`, `"true"`},
	lang.KTimestamp: {`"2030-01-01T00:00:00Z"`, `"2030-01-01"`, `"1970-01-01T00:00:00.2Z"`, `"2030-01-01 01:00+01"`, `"2029-12-31T23:59:59.999999999Z"`, `"2030"`},
	lang.KDate:      {`"2030-01-01"`, `"2030-01-02"`, `"2030-01-01"`, `"0001-01-01"`, `"2030-01-01T00:00:00Z"`, `"2030-02-30"`},
	lang.KDuration:  {`"90s"`, `"1m30s"`, `5`, `"-1ns"`, `"0"`, `"5"`},
	lang.KBytes:     {`"aGk="`, `""`, `"AP8="`, `"aGk"`, `"?"`},
	lang.KJSON:      {`{"b": 1, "a": [2.50]}`, `"\"x\""`, `"null"`, `7`, `true`, `"x"`},
}

// directAuthor writes statements at the edge of the direct set.
type directAuthor struct {
	*rand.Rand
	table  *schema.Table
	params []json.RawMessage
	types  []any
}

func (a *directAuthor) pick(list ...string) string { return list[a.IntN(len(list))] }

func (a *directAuthor) constant(column int) string {
	kind := kindOf(a.table, column)
	if a.IntN(60) == 0 {
		kind = kindOf(a.table, a.IntN(len(a.table.Columns)))
	}
	text := a.pick(directSamples[kind][:3]...)
	switch n := a.IntN(20); {
	case n == 0:
		text = "null"
	case n < 4:
		text = a.pick(directSamples[kind]...)
	case column == a.table.RevisionIndex() || a.table.Name == "parts" && kind == lang.KInt:
		text = fmt.Sprint(a.IntN(12))
	}
	if a.IntN(3) == 0 && !strings.ContainsAny(text, `{\`) {
		return strings.NewReplacer("'", "''", `"`, "'").Replace(text)
	}
	at := slices.IndexFunc(a.params, func(p json.RawMessage) bool { return string(p) == text })
	if at < 0 {
		at, a.params, a.types = len(a.params), append(a.params, json.RawMessage(text)), append(a.types, nil)
	}
	if kind == lang.KDecimal && a.IntN(2) == 0 || a.IntN(50) == 0 {
		a.types[at] = "decimal"
	}
	return fmt.Sprint("?", at+1)
}

func (a *directAuthor) name(column int) string {
	return a.pick("", "", a.table.Name+".") + strings.Replace(a.table.RowType.Shape.Fields[column], "owner", a.pick("owner", "owner", `"Ow_ner"`), 1)
}

func (a *directAuthor) term(like int) string {
	other := a.IntN(len(a.table.Columns) + 1)
	if kindOf(a.table, other) == kindOf(a.table, like) || a.IntN(50) == 0 {
		return a.name(other)
	}
	return a.constant(like)
}

// sum continues a term.
func (a *directAuthor) sum(text string, like int) string {
	kind := kindOf(a.table, like)
	for (kind == lang.KInt || kind == lang.KDecimal) && a.IntN(5) < 2 {
		text = fmt.Sprintf(a.pick("%s", "(%s)"), text+a.pick(" + ", " - ")+a.term(like))
	}
	return text
}

func (a *directAuthor) where() string {
	var all []string
	for _, column := range a.table.Key {
		all = append(all, a.name(column)+" = "+a.constant(column))
	}
	for a.IntN(2) == 0 {
		column := a.IntN(len(a.table.Columns) + 1)
		if a.IntN(5) == 0 {
			all = append(all, a.sum(a.name(column), column)+a.pick(" is null", " is not null"))
			continue
		}
		sides := []string{a.sum(a.name(column), column), a.sum(a.term(column), column)}
		a.Shuffle(2, func(i, j int) { sides[i], sides[j] = sides[j], sides[i] })
		all = append(all, strings.Join(sides, a.pick(" = ", " <> ", " < ", " <= ", " > ", " >= ")))
	}
	a.Shuffle(len(all), func(i, j int) { all[i], all[j] = all[j], all[i] })
	return " where " + strings.Join(all, " and ")
}

func (a *directAuthor) insert() string {
	var names, rows []string
	var columns []int
	for i, c := range a.table.Columns {
		if c.MustBeGiven() || a.IntN(2) == 0 && (c.Computed == nil || a.IntN(9) == 0) {
			names, columns = append(names, c.Name), append(columns, i)
		}
	}
	for range 1 + a.IntN(4)/3 {
		var row []string
		for _, column := range columns {
			row = append(row, a.constant(column))
		}
		rows = append(rows, "("+strings.Join(row, ", ")+")")
	}
	return fmt.Sprintf("insert into %s (%s) values %s", a.table.Name, strings.Join(names, ", "), strings.Join(rows, ", "))
}

func (a *directAuthor) update() string {
	var set []string
	for _, column := range a.Perm(len(a.table.Columns)) {
		c := &a.table.Columns[column]
		if !a.table.IsKey(column) && c.Computed == nil && (len(set) == 0 || a.IntN(8) == 0) {
			set = append(set, c.Name+" = "+a.sum([]func(int) string{a.term, a.term, a.name}[a.IntN(3)](column), column))
		}
	}
	return "update " + a.table.Name + " set " + strings.Join(set, ", ") + a.where()
}

func (a *directAuthor) transaction(s *program.Compiled) []byte {
	var list []map[string]any
	for i := range 1 + a.IntN(6)/3 + a.IntN(6)/5 {
		if i == 0 || a.IntN(3) == 0 {
			a.table = s.Table(a.pick("things", "things", "things", "things", "things", "parts", "parts", "parts", "prices", "prices", "stamps"))
		}
		a.params, a.types = nil, nil
		write := []func() string{a.insert, a.insert, a.update, a.update, a.update, a.update, a.update, func() string { return "delete from " + a.table.Name + a.where() }}
		item := map[string]any{"sql": write[a.IntN(len(write))]() + a.pick("", " returning *", " returning n as x, _revision")}
		if a.params != nil {
			item["params"], item["text_types"] = a.params, a.types
		}
		if a.IntN(6) == 0 {
			item["expect_changes"] = 1
		}
		list = append(list, item)
	}
	return must(json.Marshal(map[string]any{"statements": list}))
}

// directCallers has a writer, callers with conditions on the key and on other columns, and one who can't write all that it sees.
var directCallers = access.Table{
	On: true,
	Roles: []string{
		"role: own\nwrite: [{table: things, when: row.owner == caller.name}, {table: parts, when: row.owner == caller.name}, prices, stamps]",
		"role: small\nread: [parts]\nwrite: [{table: things, when: row.n < 2}, {table: parts, when: row.n < 5}, {table: prices, when: row.n < 2}, stamps]",
	},
	Callers: []access.Caller{
		{ID: "1", Name: "ann", Roles: []string{"own"}}, {ID: "2", Name: "bob", Roles: []string{"small"}}, {ID: "3", Name: "root", Roles: []string{"writer"}},
	},
}

// guardedGroup is a group that takes requests as a node does.
type guardedGroup struct{ *group }

func newGuardedGroup(t *testing.T) *guardedGroup {
	g := newGroup(t, directSchema)
	g.log(entry.Encode(&entry.Access{Origin: entry.Origin{Proposer: 1, Sequence: g.index + 1}, TimeMillis: 1, Version: 1, Table: directCallers.Append(nil)}))
	return &guardedGroup{g}
}

func (g *guardedGroup) logAs(id entry.ID, t program.Typed) outcome.Reply {
	item := entry.Item{ID: id, Token: g.who.Token, Proc: -1, Params: t.Params, Source: t.Source}
	b := entry.Batch{Origin: entry.Origin{Proposer: 1, Sequence: g.index + 1}, TimeMillis: g.nowMillis, SchemaVersion: g.view.Compiled().Version}
	b.Items = []entry.Item{item}
	return g.log(entry.AppendBatch(nil, &b))[0]
}

func (g *guardedGroup) typedAs(id entry.ID, body []byte) (program.Typed, error) {
	g.view.ExpectTime(g.nowMillis)
	d := g.view.Draft(engine.DraftOptions{TimeMillis: g.nowMillis, ID: id, Access: engine.AccessPrint(directCallers.Append(nil))})
	done, err := g.pool.Evaluate(d, must(ParseTransaction(body)), Options{Now: time.UnixMilli(g.nowMillis), Access: g.visibleRows()}, false)
	return done.Typed, err
}

func (g *guardedGroup) evaluateAs(id entry.ID, body []byte) string {
	typed, err := g.typedAs(id, body)
	if err != nil {
		return "refused: " + err.Error()
	}
	return describe(g.logAs(id, typed))
}

func (g *guardedGroup) contents() (all []string) {
	g.view.ExpectTime(g.nowMillis)
	for _, t := range g.view.Compiled().Tables {
		rows, _, err := g.query(&Request{Text: "select *, _revision from " + t.Name}, Options{})
		all = append(all, must(rows, err)...)
	}
	return all
}

// Two groups get the same requests. Only one of them may take the direct path.
func TestDirectWritesEqualEvaluatedOnes(t *testing.T) {
	tally := map[string]int{}
	for seed := range uint64(*directSeeds) {
		t.Run(fmt.Sprint("seed ", seed+*writeSeed), func(t *testing.T) { comparePaths(t, seed+*writeSeed, tally) })
	}
	t.Log(tally)
	if !t.Failed() && 10*tally["changed rows"] < tally["requests"] {
		t.Error("too few direct transactions reach their rows")
	}
	for _, what := range []string{"declined", "forbidden", "held", "during a change", "forks"} {
		if !t.Failed() && tally[what] == 0 {
			t.Errorf("no case counts as %q", what)
		}
	}
}

// sendDirect returns how a request has ended, or nothing if a node must evaluate it. held means that it waits for a hold.
func (g *guardedGroup) sendDirect(id entry.ID, body []byte, tally map[string]int) (said string, held bool) {
	d := g.direct(body)
	if d == nil {
		return "", false
	}
	switch reply := g.logAs(id, d.Typed); {
	case reply.Kind == outcome.Executed:
		said = describe(reply)
		tally[reply.Outcome.Code]++
		tally["changed rows"] += strings.Count(said, `"changes":1`)
	case reply.Outcome.Code == outcome.CodeStale:
		tally["declined"]++
	case reply.Outcome.Code == outcome.CodeHeld:
		tally["held"]++
		return "", true
	default:
		g.Fatalf("%s: %+v", body, reply)
	}
	return said, false
}

func comparePaths(t *testing.T, seed uint64, tally map[string]int) {
	a, fast, slow := directAuthor{Rand: rand.New(rand.NewPCG(seed, 83))}, newGuardedGroup(t), newGuardedGroup(t)
	both := twins{Rand: rand.New(rand.NewPCG(seed, 84)), groups: [2]*guardedGroup{fast, slow}, tally: tally}
	for i := range 300 {
		both.wait(1)
		both.maybeHappen()
		caller := directCallers.Callers[min(a.IntN(4), 2)]
		who := access.Who{Name: caller.Name, Token: caller.ID}
		id, body := entry.ID{Caller: caller.Name, Key: fmt.Sprint("t", i)}, a.transaction(fast.view.Compiled())

		tally["requests"]++
		fast.who = who
		got, held := fast.sendDirect(id, body, tally)
		if held {
			both.release()
			fast.who = who
			got, _ = fast.sendDirect(id, body, tally)
		}
		if got == "" {
			got = fast.evaluateAs(id, body)
		}
		slow.who = who
		want := slow.evaluateAs(id, body)
		// An evaluation waits for the rows of all statements, but a direct write may abort before it reaches the held one.
		if strings.HasPrefix(got, "aborted") && strings.Contains(want, "a transaction across groups holds") {
			want, _ = slow.sendDirect(id, body, map[string]int{}) // only to keep the groups alike
			tally["not compared"]++
			both.wait(1000)
		}
		if got != want {
			t.Fatalf("%s sends %s\n got %s\nwant %s\nrows %s", caller.Name, body, got, want, slow.contents())
		}
		if got, want := fast.contents(), slow.contents(); !slices.Equal(got, want) {
			t.Fatalf("after %s\n got %s\nwant %s", body, got, want)
		}
	}
}

// No node writes most of these sources, but a damaged or foreign one must not stop a replica.
func FuzzDirectSource(f *testing.F) {
	g, a := newGroup(f, directSchema), directAuthor{Rand: rand.New(rand.NewPCG(1, 1))}
	for range 60 {
		if d := g.direct(a.transaction(g.view.Compiled())); d != nil {
			f.Add(d.Source, d.Params)
		}
	}
	f.Fuzz(func(t *testing.T, source, params []byte) {
		if g.TB = t; program.IsDirect(source) {
			g.submit(program.Typed{Source: source, Params: params})
		}
	})
}
