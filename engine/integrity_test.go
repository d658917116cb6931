package engine_test

import (
	"cmp"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/keyspace"
	"lockstep/engine/outcome"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
)

// The transcripts show references, sequences, one_of and scales together with the other features.
// No command may leave a dangling reference.
func TestDataProtectsItself(t *testing.T) {
	datadriven.Walk(t, "testdata/integrity", func(t *testing.T, path string) {
		s := integrityScript{lab: newLab(t, engine.NewestFormat, "{}")}
		datadriven.RunTest(t, path, func(t *testing.T, d *datadriven.TestData) string {
			s.out.Reset()
			s.command(d)
			if broken := s.brokenRow(); broken != "" {
				d.Fatalf(t, "%s", broken)
			}
			return s.out.String()
		})
	})
}

type integrityScript struct {
	*lab
	document, proposed string
	before             schema.Layout
	held               []string
	out                strings.Builder
}

func (s *integrityScript) say(format string, args ...any) {
	s.out.WriteString(strings.TrimSpace(fmt.Sprintf(format, args...)) + "\n")
}

func (s *integrityScript) report(v outcome.Reply) {
	s.say("%s %s%s", said(v), strings.TrimPrefix(string(v.Outcome.Result), "null"), v.Outcome.Message)
}

func (s *integrityScript) command(d *datadriven.TestData) {
	arg := "root"
	if len(d.CmdArgs) > 0 {
		arg = d.CmdArgs[0].Key
	}
	switch d.Cmd {
	case "schema", "edit":
		s.changeTo(d)
	case "advance": // by one row
		s.advanceChange(1)
	case "complete":
		s.complete()
	case "tx", "hold": // as the caller arg
		for line := range strings.Lines(d.Input) {
			if d.Cmd == "tx" {
				s.report(s.send(arg, documentOf(line)))
				continue
			}
			attempt, v := s.hold(arg, documentOf(line))
			s.held = append(s.held, attempt)
			s.report(v)
		}
	case "run": // a body
		s.report(s.send(arg, `{"body": `+strconv.Quote(d.Input)+`}`))
	case "commit", "abort":
		for ; len(s.held) > 0; s.held = s.held[1:] {
			s.decide(s.held[0], d.Cmd == "commit")
		}
	case "show":
		for _, table := range d.CmdArgs {
			rows := s.scan(table.Key)
			for _, row := range rows {
				delete(row, schema.RevisionField)
			}
			s.say("%s %s", table.Key, strings.ReplaceAll(fmt.Sprint(rows), "map", ""))
		}
	case "grant":
		s.grant(arg, d.Input)
	case "hour": // passes without a sweep; the claims of held transactions end
		for range 3 {
			s.millis += 1_200_000
			s.send("root", documentOf("[{let: {n: 1}}]"))
		}
	case "sweep":
		s.wait(1)
	case "undrop", "purge":
		r := entry.Restore{Name: arg, Purge: d.Cmd == "purge"}
		for _, broken := range s.view().RehearseRestore(r, s.machine.Compiled().Env(), nil).Dependants {
			if !r.Purge && broken.Kind == schema.OnColumn {
				s.say("[%s]", broken.Detail)
			}
		}
		s.report(s.log(entry.Encode(&entry.Schema{Origin: s.origin(), TimeMillis: s.millis, Restore: r})))
	case "restart":
		s.reopen(s.backup())
	case "fork", "restore":
		s.restore(s.backup(), d.Cmd == "restore")
	case "notices": // of the last change
		is := s.machine.Compiled()
		for _, n := range schema.Notices(&s.before, &is.Layout, is.Doc) {
			s.say("%s", n.AppendJSON(nil))
		}
	case "counters":
		n := 0
		s.eachStored(keyspace.Prefix(keyspace.Indexes, 0), func([]byte) { n++ })
		s.say("%d", n)
	default:
		s.say("%s", s.scene.command(s.t, d))
	}
}

// documentOf converts a document, or only its steps, from YAML.
func documentOf(line string) string {
	if line[0] == '[' {
		line = "steps: " + line
	}
	root, problems := tree.Parse([]byte(line), schema.DocumentLimits())
	if problems != nil {
		panic(fmt.Sprint(line, problems))
	}
	return string(root.AppendCanonical(nil))
}

// changeTo rehearses and applies a schema. An edit has lines of the form "old text => new text".
func (s *integrityScript) changeTo(d *datadriven.TestData) {
	if s.proposed = d.Input; d.Cmd == "edit" {
		s.proposed = s.document
		for line := range strings.SplitSeq(d.Input, "\n") {
			was, is, _ := strings.Cut(line, " =>")
			s.proposed = strings.ReplaceAll(s.proposed, was, strings.ReplaceAll(strings.TrimSpace(is), `\n`, "\n"))
		}
	}
	if doc, _ := schema.Parse([]byte(s.proposed)); strings.Contains(s.proposed, "body:") { // a node expands it before the log
		s.proposed = string(doc.Canonical())
	}
	s.before = s.machine.Compiled().Layout
	r := s.view().Rehearse([]byte(s.proposed), s.machine.Compiled().Env(), 0, nil)
	for i, places := range [][]string{r.Plan.Adds, r.Plan.Changes, r.Plan.Drops} {
		if places != nil && d.Cmd == "edit" {
			s.say("%s %s", []string{"adds", "changes", "drops"}[i], places)
		}
	}
	for _, pass := range r.Passes {
		s.say("checks %s: %d of %d rows fail", pass.For, r.Broken, pass.Rows)
	}
	switch v := s.propose(s.proposed); {
	case s.machine.Change() == nil:
		if s.report(v); v.Outcome.Committed {
			s.document = s.proposed
		}
	case !d.HasArg("begin"):
		s.complete()
	}
}

func (s *integrityScript) complete() {
	for s.machine.Change() != nil {
		if !s.advanceChange(0).Outcome.Committed {
			s.say("waits")
			return
		}
	}
	if _, ends := s.machine.ChangeEnds(); ends[len(ends)-1].Version == 0 {
		s.say("abandoned %s", ends[len(ends)-1].First)
		return
	}
	s.document = s.proposed
	s.say("ok")
}

func (l *lab) eachStored(prefix []byte, visit func(stored []byte)) {
	it := testStore{l.store}.NewIter(prefix, keyspace.PrefixEnd(prefix))
	for ok := it.First(); ok; ok = it.Next() {
		visit(it.Value())
	}
	if err := keyspace.Close(it, it.Err()); err != nil {
		l.t.Fatal(err)
	}
}

// brokenRow describes a stored row, expired or not, with a dangling reference or an outdated formula; "" if there is none.
func (l *lab) brokenRow() (broken string) {
	for _, t := range l.machine.Compiled().Tables {
		broken = cmp.Or(broken, l.brokenFormula(t))
		for _, f := range t.References {
			l.eachStored(keyspace.Prefix(keyspace.Rows, t.ID), func(stored []byte) {
				row, _, err := keyspace.DecodeRow(stored, t)
				if key := f.TargetKey(nil, orFail(row, err)); key != nil && orFail(l.view().Get(f.Target, key)).IsNull() {
					broken = fmt.Sprintf("%s.%s dangles in %s", t.Name, f.Name, show(row, nil))
				}
			})
		}
	}
	return broken
}

func (l *lab) brokenFormula(t *schema.Table) (broken string) {
	if !t.Partial && t.Computed == nil {
		return ""
	}
	wanted := map[*schema.Index][]string{}
	l.eachStored(keyspace.Prefix(keyspace.Rows, t.ID), func(stored []byte) {
		row, _, err := keyspace.DecodeRow(stored, t)
		for _, c := range t.Computed {
			if v, _, err := t.Columns[c].Compute(orFail(row, err)); err != nil || !value.Equal(v, row.Field(c)) {
				broken = fmt.Sprintf("%s.%s is outdated in %s", t.Name, t.Columns[c].Name, show(row, nil))
			}
		}
		for _, x := range t.Indexes {
			if x.Has(row) {
				wanted[x] = append(wanted[x], string(keyspace.AppendTuple(nil, t.KeyOf(nil, row))))
			}
		}
	})
	for _, x := range t.Indexes {
		var found []string
		l.eachStored(keyspace.Prefix(keyspace.Indexes, x.ID), func(key []byte) { found = append(found, string(key)) })
		if slices.Sort(found); !slices.Equal(found, wanted[x]) {
			broken = fmt.Sprintf("%s.%s has the rows %q instead of %q", t.Name, x.Name, found, wanted[x])
		}
	}
	return broken
}

func TestOlderGroupsAreToldHowToGetTheRules(t *testing.T) {
	const document = "tables: {t: {key: [id], columns: {id: {type: int, %s}}}}"
	l := newLab(t, engine.FormatGuards-1, "{}")
	for _, rule := range []string{"references: t", "sequence: true", "one_of: [1]"} {
		env := l.machine.Compiled().Env()
		problems := l.view().Rehearse(fmt.Appendf(nil, document, rule), env, 0, nil).Problems
		if schema.HintLanguage(problems, env.Version()); !strings.Contains(fmt.Sprint(problems), "--language 7") {
			t.Errorf("%s: %v", rule, problems)
		}
	}
	l.must(l.log(entry.Encode(&entry.Language{Origin: l.origin(), TimeMillis: l.millis, Version: 7})))
	if v := l.propose(fmt.Sprintf(document, "sequence: true")); !strings.Contains(v.Outcome.Message, "cluster format 7") {
		t.Errorf("a counter in format 6: %+v", v.Outcome)
	}
}

// A client sends the rows after the last listed one again.
func TestAnImportCountsOnlyTheRowsUpToItsLastRejection(t *testing.T) {
	l := newLab(t, engine.NewestFormat, "tables:"+linkedTables)
	rows := "[0, 0]"
	for id := 1; id <= 600; id++ {
		rows += fmt.Sprintf(", [%d, -1]", id)
	}
	result := l.must(l.send("root", `{"import": {"table": "folders", "existing": "update", "columns": ["id", "parent"], "rows": [`+rows+`, [601, 0], [0, 0]]}}`))
	if got := string(result); !strings.HasPrefix(got, `{"inserted":1,"more":true`) || !strings.HasSuffix(got, `"updated":0}`) {
		t.Errorf("%s … %s", got[:30], got[len(got)-30:])
	}
}

// Backfills read the targets of a table that they rewrite, so they must not depend on the cache.
func TestRestartsDoNotAffectNewRules(t *testing.T) {
	const document = "tables: {t: {key: [id], columns: {id: {type: int}, up: {type: int%s}, n: {type: int%s}, d: {type: decimal, scale: %d}}}}"
	run := func(restarts bool) (state []string) {
		l := newLab(t, engine.NewestFormat, fmt.Sprintf(document, "", "", 1))
		do := func(steps string, args ...any) { l.must(l.send("root", documentOf(fmt.Sprintf(steps, args...)))) }
		for id := range 12 {
			do("[{insert: {table: t, row: {id: %d, up: %d, n: %[1]d, d: 1.5}}}]", id, id*5%6)
		}
		l.must(l.propose(fmt.Sprintf(document, ", references: t", ", sequence: true", 2)))
		for i := 0; l.machine.Change() != nil; i++ {
			do("[{update: {table: t, key: [0], set: {n: %d}}}, {delete: {table: t, key: [%d]}}]", 50-i, 11-i)
			if l.advanceChange(3); restarts {
				l.reopen(l.backup())
			}
		}
		do("[{insert: {table: t, row: {id: 99, up: 0, d: 1.5}}}]")
		if rows := l.scan("t"); rows[len(rows)-1]["n"] != 51.0 || strings.Count(fmt.Sprint(rows), "d:1.50") != len(rows) {
			t.Errorf("the rows are %v", rows)
		}
		for _, space := range []byte{keyspace.Rows, keyspace.Indexes} {
			l.eachStored([]byte{space}, func(stored []byte) { state = append(state, string(stored)) })
		}
		return append(state, fmt.Sprint(l.machine.Position()))
	}
	if running, restarted := run(false), run(true); !slices.Equal(running, restarted) {
		t.Errorf("running: %q\nrestarted: %q", running, restarted)
	}
}

func TestColumnsOfNewTypesNeedTheirFormat(t *testing.T) {
	for _, kind := range []string{"date", "decimal, scale: 2"} {
		l := newLab(t, engine.FormatGuards-1, "{}")
		l.must(l.log(entry.Encode(&entry.Language{Origin: l.origin(), TimeMillis: l.millis, Version: 7})))
		if o := l.propose("tables: {t: {key: [id], columns: {id: {type: " + kind + "}}}}").Outcome; !strings.Contains(o.Message, "cluster format 7") {
			t.Errorf("format 6 took a column of type %s: %+v", kind, o)
		}
	}
}
