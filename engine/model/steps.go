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

	positions []string // in the enclosing each steps, outermost first
	inserted  []place
	callsMade uint64
	byTimer   bool
	inline    bool // the present step is a client's own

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

func (x *run) bind(name any, v any, static *Type) {
	if n := str(name); n != "" {
		x.scope = x.scope.with(n, v, static)
	}
}

func (x *run) steps(steps []any, path string) {
	for i, s := range steps {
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

func (x *run) key(t *Table, b map[string]any) []any {
	return x.tuple(t, t.key, list(b["key"]))
}

// tuple evaluates the values of some columns, in order.
func (x *run) tuple(t *Table, columns []string, exprs []any) []any {
	var vals []any
	for i, e := range exprs {
		vals = append(vals, x.value(e, t.columns[columns[i]].Type, nil))
	}
	return vals
}

// each runs steps once for each element.
func (x *run) each(b map[string]any, at string) {
	static := elementType(x, b["in"])
	v := x.value(b["in"], nil, nil)
	elems, ok := v.(List)
	switch {
	case v == nil:
		failNull("null where list is wanted")
	case !ok:
		fail("evaluation_error", "a value of type "+kindName(v)+" where list is wanted")
	}
	outer, depth, into := x.scope, len(x.positions), List{}
	for i, el := range elems {
		x.scope, x.positions = outer, append(x.positions[:depth], strconv.Itoa(i))
		x.bind(b["as"], el, static)
		x.bind(b["index"], int64(i), kind("int"))
		x.steps(list(b["do"]), at+".do")
		x.at = at
		if c, ok := b["collect"]; ok {
			into = append(into, x.value(c, nil, nil))
		}
	}
	x.scope, x.positions = outer, x.positions[:depth]
	x.bind(b["into"], into, nil)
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

// scan reads rows in the order of an index or of the key.
func (x *run) scan(t *Table, b map[string]any) {
	columns := t.key
	var index []string
	if name := str(b["index"]); name != "" {
		index = t.index(name)
		x.countIf(strings.HasPrefix(name, "_by_"), "scan of a reference")
		columns = slices.Concat(index, t.key)
	}
	prefix := x.tuple(t, columns, list(b["prefix"]))
	from := x.tuple(t, columns[len(prefix):], list(b["from"]))
	to := x.tuple(t, columns[len(prefix):], list(b["to"]))
	limit, limited := int64(0), false
	if l, ok := b["limit"]; ok {
		limit, limited = x.value(l, kind("int"), nil).(int64), true
		if limit < 1 || limit > 10_000 {
			fail("evaluation_error", "the limit is "+strconv.FormatInt(limit, 10)+"; it is a number from 1 to 10000")
		}
	}
	var found List
	rows := t.sorted(index)
	if str(b["order"]) == "desc" {
		slices.Reverse(rows)
	}
	for _, row := range rows {
		if t.expired(row, x.tx.now) || !x.inRange(row, columns, prefix, from, to) {
			continue
		}
		if limited && int64(len(found)) == limit {
			break
		}
		spend(&x.rowsRead, 1, maxRows)
		if w, ok := b["where"]; ok && !x.value(w, typeBool, x.scope.with("row", row, t.rowType)).(bool) {
			continue
		}
		found = append(found, row)
		if !limited && !truth(b["count"]) && len(found) > maxUnlimited {
			fail("limit_exceeded", "more than 1000 rows of "+t.name+" match; give a limit, at most 10000, or a narrower range")
		}
	}
	if truth(b["count"]) {
		x.bind(b["as"], int64(len(found)), kind("int"))
		return
	}
	x.bind(b["as"], append(List{}, found...), listOf(t.rowType))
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
