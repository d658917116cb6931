package model

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"
)

type run struct {
	g      *Group
	schema *schema
	before map[string]*Table // before the transaction
	tx     *tx
	scope  *scope
	at     string // the present step

	procedure *procedure // that has it
	drawn     int        // random defaults so far
	positions []string   // in the enclosing each steps, outermost first
	inserted  []place
	callsMade uint64
	byTimer   bool
	inline    bool // the present step is a client's own

	jump     string   // break, continue or return, until it has arrived
	returned any      // by a return step
	noted    []string // counted if the transaction commits

	stepsRun, rowsRead, bytesWritten int
}

// The limits of steps, rows read and bytes written. The limit of cost is not modelled.
const (
	maxSteps = 100_000
	maxRows  = 10_000
	maxBytes = 4 << 20
)

// spend fails if a limit is exceeded. The text of the message is not modelled.
func spend(used *int, n, most int) {
	if *used += n; *used > most {
		fail("cost_exceeded", "")
	}
}

// row reads a row.
func (x *run) row(t *Table, key []any) *Object {
	spend(&x.rowsRead, 1, maxRows)
	return t.live(key, x.tx.now)
}

// value evaluates a field of a document. Text is an expression; numbers, booleans and
// null are literals. want is the expected type.
func (x *run) value(v any, want *Type, s *scope) any {
	if s == nil {
		s = x.scope
	}
	var out any
	switch v := v.(type) {
	case string:
		e := &evaluator{run: x}
		out = e.eval(x.g.source.tree(v), s)
	case json.Number:
		if want != nil && (want.Kind == "int" || want.Kind == "uint" || want.Kind == "double" || want.Kind == "decimal") {
			return number(string(v), want.Kind)
		}
		out = fromJSON(v, false)
	default:
		out = v
	}
	if want != nil {
		x.count("type " + want.Kind)
		return conform(out, want)
	}
	return out
}

func (x *run) count(what string) { x.g.Used[what]++ }

func (x *run) countIf(happened bool, what string) {
	if happened {
		x.count(what)
	}
}

func (x *run) note(what string) { x.noteIf(true, what) }

func (x *run) noteIf(happened bool, what string) {
	if happened && !slices.Contains(x.noted, what) {
		x.noted = append(x.noted, what)
	}
}

func (x *run) bind(name any, v any, static *Type) {
	if n := str(name); n != "" {
		x.scope = x.scope.with(n, v, static)
	}
}

func (x *run) steps(steps []any, path string) {
	for i, s := range steps {
		if x.jump != "" {
			return
		}
		at := path + "[" + strconv.Itoa(i) + "]"
		for kind, body := range object(s) { // only one
			x.at = at
			x.count("step " + kind)
			if x.tx.call > 0 {
				x.count("in a call: " + kind)
			}
			if x.byTimer {
				x.count("in a timer: " + kind)
			}
			spend(&x.stepsRun, 1, maxSteps)
			x.step(kind, object(body), at)
		}
	}
}

var typeBool, typeInt = kind("bool"), kind("int")

func (x *run) step(kind string, b map[string]any, at string) {
	t := x.g.table(str(b["table"]))
	switch kind {
	case "get", "delete":
		key := x.key(t, b)
		row := x.row(t, key)
		if row == nil {
			x.noteIf(slices.Contains(key, nil), kind+" with a null key")
			if !truth(b["optional"]) {
				fail("not_found", "no row "+keyText(key)+" in "+t.name)
			}
			x.bind(b["as"], nil, t.rowType)
			return
		}
		if kind == "delete" {
			x.remove(t, key)
		}
		x.bind(b["as"], row, t.rowType)
	case "insert", "update", "upsert":
		if b["row"] != nil {
			x.put(t, b, kind == "upsert")
		} else {
			x.set(t, b, kind == "upsert")
		}
	case "scan":
		x.scan(t, b)
	case "require":
		if !x.value(b["expr"], typeBool, nil).(bool) {
			x.failWithOwn(str(b["code"]), b["message"], nil)
			fail(str(b["code"]), "not true: "+sourceText(b["expr"]))
		}
	case "let":
		vals := map[string]any{}
		for _, name := range sortedNames(b) {
			vals[name] = x.value(b[name], nil, nil)
		}
		outer := x.scope
		for name, v := range vals {
			var static *Type
			if src, ok := b[name].(string); ok {
				static = x.typeOf(x.g.source.tree(src), outer)
			}
			x.bind(name, v, static)
		}
	case "if":
		if x.value(b["expr"], typeBool, nil).(bool) {
			x.steps(list(b["then"]), at+".then")
		} else {
			x.steps(list(b["else"]), at+".else")
		}
	case "each":
		x.each(b, at)
	case "var":
		x.declare(b)
	case "assign":
		x.reassign(b)
	case "break", "continue", "return":
		x.jump, x.returned = kind, x.value(b["value"], nil, nil)
		x.note(kind)
		x.noteIf(kind == "return" && x.tx.call > 0, "return in a call")
	case "expect":
		x.expect(t, b)
	case "expect_task":
		x.expectTask(b)
	case "emit":
		x.emit(b)
	case "ack":
		x.ack(b)
	case "later":
		x.later(b)
	case "forget":
		x.forget(b)
	case "call":
		x.call(b, at)
	default:
		panic("unknown step " + kind)
	}
}

// failWithOwn fails with the user's message. It returns if there is none, or if that fails too.
func (x *run) failWithOwn(code string, message any, s *scope) {
	if text, abort := try(func() any { return x.value(message, kind("string"), s) }); abort == nil {
		panic(&Abort{Code: code, Message: text.(string), own: true})
	}
}

// sourceText returns an expression for a message.
func sourceText(v any) string {
	if s, ok := v.(string); ok {
		return s
	}
	b, _ := json.Marshal(v)
	return string(b)
}

// keyText returns a key for a message: at most 128 bytes of whole characters.
func keyText(key []any) string { return clip("["+listed(key)+"]", 128) }

func listed(values []any) string {
	var words []string
	for _, v := range values {
		words = append(words, JSON(v))
	}
	return strings.Join(words, ", ")
}

// key may have nulls if the row is optional.
func (x *run) key(t *Table, b map[string]any) (key []any) {
	for i, e := range list(b["key"]) {
		key = append(key, x.value(e, &Type{Kind: t.columns[t.key[i]].Kind, Optional: truth(b["optional"])}, nil))
	}
	return key
}

// tuple evaluates the values of some columns, in order.
func (x *run) tuple(t *Table, columns []string, exprs []any) []any {
	var vals []any
	for i, e := range exprs {
		vals = append(vals, x.value(e, t.columns[columns[i]].Type, nil))
	}
	return vals
}

// elementType returns the static type of the elements of an expression.
func elementType(x *run, v any) *Type {
	if src, ok := v.(string); ok {
		if t := x.typeOf(x.g.source.tree(src), x.scope); t != nil {
			return t.Elem
		}
	}
	return nil
}

// expect fails unless the given revision was the row's last writer before this
// transaction.
func (x *run) expect(t *Table, b map[string]any) {
	key := x.key(t, b)
	want := x.value(b["revision"], kind("int"), nil).(int64)
	spend(&x.rowsRead, 1, maxRows)
	row := x.before[t.name].live(key, x.tx.now)
	is := "the row " + keyText(key) + " of " + t.name
	expected := "; revision " + strconv.FormatInt(want, 10) + " was expected"
	if want == 0 {
		expected = "; none was expected"
	}
	switch {
	case row == nil && want == 0:
	case row == nil:
		fail("conflict", is+" is not there"+expected)
	case row.Fields["_revision"] != want:
		fail("conflict", is+" was written by revision "+strconv.FormatInt(row.Fields["_revision"].(int64), 10)+expected)
	}
}

// expectTask fails unless the task is held under this epoch.
func (x *run) expectTask(b map[string]any) {
	task := str(b["task"])
	if task == "" {
		x.count("task_expr")
		task = x.value(b["task_expr"], kind("string"), nil).(string)
	}
	epoch := x.value(b["epoch"], typeInt, nil).(int64)
	under := ", not under " + strconv.FormatInt(epoch, 10)
	switch held := x.g.tasks[task]; {
	case held == 0:
		fail("fenced", "the task "+task+" is held by nobody"+under)
	case held != epoch:
		fail("fenced", "the task "+task+" is held under epoch "+strconv.FormatInt(held, 10)+under)
	}
}

// maxUnlimited is the maximum number of rows in a scan without a limit.
const maxUnlimited = 1000

// stretch is the range of a scan or of a loop over a table.
type stretch struct {
	table            *Table
	index            indexDef
	columns          []string // those of the index, then of the key
	prefix, from, to []any
	where            any
	descends         bool
	limit            int64 // 0: none
}

func (x *run) stretch(t *Table, b map[string]any) *stretch {
	s := &stretch{table: t, where: b["where"], descends: str(b["order"]) == "desc"}
	if name := str(b["index"]); name != "" {
		s.index = t.index(name)
		x.countIf(strings.HasPrefix(name, "_by_"), "scan of a reference")
	}
	s.columns = slices.Concat(s.index.columns, t.key)
	s.prefix = x.tuple(t, s.columns, list(b["prefix"]))
	s.from = x.tuple(t, s.columns[len(s.prefix):], list(b["from"]))
	s.to = x.tuple(t, s.columns[len(s.prefix):], list(b["to"]))
	if l, ok := b["limit"]; ok {
		if s.limit = x.value(l, typeInt, nil).(int64); s.limit < 1 || s.limit > 10_000 {
			fail("evaluation_error", "the limit is "+strconv.FormatInt(s.limit, 10)+"; it is a number from 1 to 10000")
		}
	}
	return s
}

// rows returns the present rows of the range, in its order.
func (s *stretch) rows(x *run) []*Object {
	rows := slices.DeleteFunc(s.table.sorted(s.index.columns), func(row *Object) bool {
		if s.table.expired(row, x.tx.now) || !x.inRange(row, s.columns, s.prefix, s.from, s.to) {
			return true
		}
		has := x.indexes(s.table, s.index, row)
		x.noteIf(!has, "partial index leaves a row out")
		return !has
	})
	if s.descends {
		slices.Reverse(rows)
	}
	return rows
}

func (s *stretch) precedes(a, b *Object) bool {
	if s.descends {
		a, b = b, a
	}
	return slices.CompareFunc(a.values(s.columns), b.values(s.columns), compareNullable) < 0
}

// matches reads a row, and applies where.
func (s *stretch) matches(x *run, row *Object) bool {
	spend(&x.rowsRead, 1, maxRows)
	return s.where == nil || x.value(s.where, typeBool, x.scope.with("row", row, s.table.rowType)).(bool)
}

// scan reads rows in the order of an index or of the key.
func (x *run) scan(t *Table, b map[string]any) {
	s, found := x.stretch(t, b), List{}
	for _, row := range s.rows(x) {
		if s.limit > 0 && int64(len(found)) == s.limit && !x.needsAll(b) {
			break
		}
		if s.matches(x, row) {
			found = append(found, row)
		}
		if s.limit > 0 && int64(len(found)) > s.limit {
			x.count("total of a cut scan")
			failCut(s)
		}
		if s.limit == 0 && !truth(b["count"]) && len(found) > maxUnlimited {
			fail("limit_exceeded", "more than 1000 rows of "+t.name+" match; give a limit, at most 10000, or a narrower range")
		}
	}
	if truth(b["count"]) {
		x.bind(b["as"], int64(len(found)), kind("int"))
		return
	}
	x.bind(b["as"], found, listOf(t.rowType))
}

// inRange reports whether a row has the prefix and is between from and to. These may have
// fewer columns than remain after the prefix.
func (x *run) inRange(row *Object, columns []string, prefix, from, to []any) bool {
	for i, v := range prefix {
		if compareNullable(row.Fields[columns[i]], v) != 0 {
			return false
		}
	}
	order := func(bound []any) int {
		for i, v := range bound {
			if o := compareNullable(row.Fields[columns[len(prefix)+i]], v); o != 0 {
				return o
			}
		}
		return 0
	}
	return (len(from) == 0 || order(from) >= 0) && (len(to) == 0 || order(to) < 0)
}
