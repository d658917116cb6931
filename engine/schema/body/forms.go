package body

import "strings"

// shape is how the value of a field is written.
type shape uint8

const (
	name        shape = iota // lots
	label                    // lots, or 'any.text'
	flag                     // only its keyword
	expression               // CEL
	condition                // CEL, even if it is a constant, because an abort shows its text
	beforeIn                 // CEL that the word in ends
	list                     // [a, b]
	record                   // {a: 1, b: 2}
	arguments                // (a: 1, b: 2)
	assignments              // a = 1, b = 2
)

// part is a field of a step. Those without a keyword come first, and the others in any order.
type part struct {
	field, keyword string
	shape          shape
	optional       bool
}

func first(field string, s shape) part  { return part{field: field, shape: s} }
func clause(field string, s shape) part { return part{field: field, keyword: field, shape: s} }

func maybe(p part) part {
	p.optional = true
	return p
}

var (
	table, key = first("table", name), first("key", list)
	as         = maybe(clause("as", name))

	rangeForm = []part{table, maybe(clause("index", name)), maybe(clause("prefix", list)), maybe(clause("from", list)), maybe(clause("to", list)),
		maybe(clause("where", expression)), maybe(clause("order", name)), maybe(clause("limit", expression)), maybe(clause("partial", flag))}
	collectForm = []part{maybe(clause("collect", expression)), maybe(clause("into", name))}
)

// forms has the statements that need no code of their own. The parser and the printer share it.
var forms = map[string][]part{
	"get":     {table, key, maybe(clause("optional", flag)), as},
	"scan":    append(rangeForm[:len(rangeForm):len(rangeForm)], maybe(clause("count", flag)), as),
	"insert":  {table, first("row", record), as},
	"update":  {table, key, clause("set", assignments), as},
	"upsert":  {table, maybe(key), maybe(first("row", record)), maybe(clause("set", assignments)), as},
	"delete":  {table, key, maybe(clause("optional", flag)), as},
	"require": {first("expr", condition), {field: "code", keyword: "else", shape: name}, maybe(clause("message", expression))},
	"call":    {first("procedure", name), first("params", arguments), as},
	"emit":    {first("topic", label), clause("value", expression), maybe(clause("key", expression)), maybe(clause("delay", expression))},
	"ack":     {first("receipt", expression), maybe(clause("topic", label)), maybe(clause("consumer", label))},
	"later": {first("call", name), first("params", arguments), maybe(clause("in", beforeIn)), maybe(clause("at", beforeIn)), clause("id", beforeIn),
		maybe(clause("shared", flag)), maybe(clause("retry", record)), maybe(clause("run_as", name))},
	"forget":      {first("id", expression), maybe(clause("shared", flag)), as},
	"expect":      {table, key, clause("revision", expression)},
	"expect_task": {maybe(clause("task", label)), maybe(clause("task_expr", expression)), clause("epoch", expression)},
	"break":       {},
	"continue":    {},
	"return":      {maybe(first("value", expression))},
}

// usages has an example of each statement, for errors.
var usages = map[string]string{
	"get":         "get items[params.id] optional as item",
	"scan":        "scan items index by_shelf prefix ['a'] from [1] to [9] where row.qty > 0 order desc limit 10 as some",
	"insert":      "insert items {id: params.id, name: 'nail'} as item",
	"update":      "update items[params.id] set qty = row.qty - 1, name = 'nail' as item",
	"upsert":      "upsert items {id: 1, qty: 5}, or upsert items[1] set qty = 5",
	"delete":      "delete items[params.id] optional as was",
	"require":     "require item.qty > 0 else sold_out message 'there is no ' + item.name",
	"call":        "call post(account: 'cash', amount: 5) as posted",
	"emit":        "emit orders value {'id': params.id} key params.id delay 5m",
	"ack":         "ack params.receipt topic orders consumer billing",
	"later":       "later remind(order: params.id) in 30m id 'remind-' + params.id retry {attempts: 3}",
	"forget":      "forget 'remind-' + params.id as found",
	"expect":      "expect items[params.id] revision params.seen",
	"expect_task": "expect_task task sweep epoch params.epoch",
	"return":      "return item.qty",
	"let":         "let total = item.qty * item.price",
	"var":         "var left = params.qty, or var best: int? = null",
	"if":          "if item.qty == 0:",
	"each":        "each line, i in params.lines:, or each lot in table lots prefix [params.sku]:",
}

const statementNames = "get, scan, insert, update, upsert, delete, require, let, var, if, each, break, continue, return, " +
	"call, emit, ack, later, forget, expect, expect_task, pass, and NAME = VALUE"

// habits has our forms for the words of other languages.
var habits = func() map[string]string {
	hints := map[string]string{}
	for words, hint := range map[string]string{
		"for foreach while loop": "a loop is " + usages["each"],
		"elif elsif elseif":      "write else if",
		"wait sleep":             "nothing waits in a transaction: later calls a procedure after a delay, and a consumer waits for a topic's messages",
		"const":                  "write let",
		"set":                    "write NAME = VALUE for a var, or update for a row",
		"select read":            "write get for one row, and scan for several",
		"assert raise throw":     "write " + usages["require"],
		"+= -= *= /=":            "write the whole value, as in n = n + 1",
		"=":                      "equality is written ==, and a row changes with update",
		":=":                     "write =",
		"and":                    "and is written &&",
		"or":                     "or is written ||",
		"not":                    "not is written !",
		"is":                     "write == null or != null",
		"; end":                  "a statement ends with its line, and a block with its indentation",
		"then do {":              "a block follows a colon, and is indented",
	} {
		for word := range strings.FieldsSeq(words) {
			hints[word] = hint
		}
	}
	return hints
}()
