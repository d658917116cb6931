package describe

import (
	"strings"

	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

func (b *builder) procedure(p *program.Program, codes []string) {
	name := b.names.claim(p.Name, "call", "Input", "Outcome", "AbortCode")
	conflict := "An abort, or rows that a transaction across groups holds."
	if len(codes) > 0 {
		conflict += " The schema declares these codes: " + strings.Join(codes, ", ") + "."
		b.component(name+"AbortCode", object{"type": "string", "enum": codes,
			"description": "The codes that the schema declares for " + p.Name + ". Built-in codes, such as not_found, occur too."})
	}
	b.add("/procedures/"+p.Name, operation{
		id: "call" + name, tag: "procedures", summary: "Call the procedure " + p.Name, conflict: conflict,
		parameters: []object{idempotencyKey()},
		body:       b.component(name+"Input", b.fields(p.ParamsType, sent)),
		answer: b.component(name+"Outcome", record(object{
			"id": text(), "group": text(), "revision": integer(), "time": timestamp(),
			"status": object{"type": "string", "description": "Always committed"}, "result": b.schema(p.ResultType, received),
		})),
	})
}

// row describes a table's rows. Only text gets an enum, because an int has two forms in JSON.
func (b *builder) row(t *schema.Table) object {
	row := b.fields(t.RowType, received)
	properties, _ := row["properties"].(object)
	for _, c := range t.Columns {
		property, ok := properties[c.Name].(object)
		if !ok || len(c.OneOf) == 0 || c.OneOf[0].Kind() != value.String {
			continue
		}
		var choices []any
		for _, v := range c.OneOf {
			choices = append(choices, v.Str())
		}
		if property["nullable"] != nil {
			choices = append(choices, nil) // OpenAPI 3.0.3 applies an enum to null too
		}
		property["enum"] = choices
	}
	return row
}

// table describes pages only. The parameter key has another kind of answer, and a prefix can name
// one row as well.
func (b *builder) table(t *schema.Table) {
	name := b.names.claim(t.Name, "list", "Row", "Page")
	row := b.component(name+"Row", b.row(t))
	b.rows[t.RowType] = name + "Row"
	var key []string
	for _, at := range t.Key {
		key = append(key, t.Columns[at].Name)
	}
	parameters := []object{
		parameter("query", "prefix", "Values of the leading columns of the index, or of the key ("+strings.Join(key, ", ")+"). A whole key gives one row.", list(text())),
		parameter("query", "limit", "The most rows of the page", object{"type": "integer", "format": "int64", "minimum": 1}),
		parameter("query", "after", "The field next of the previous page", text()),
		parameter("query", "at_revision", "Read the rows as they were at this revision", integer()),
	}
	var indexes []string
	for _, index := range t.Indexes {
		if indexes = append(indexes, index.Name); index.Where != nil {
			indexes[len(indexes)-1] += " (it has only some rows)"
		}
	}
	if indexes != nil {
		parameters = append(parameters, parameter("query", "index", "Sort by this index instead of the key: "+strings.Join(indexes, ", "), text()))
	}
	b.add("/tables/"+t.Name+"/rows", operation{
		id: "list" + name, tag: "tables", summary: "Read a page of the table " + t.Name, parameters: parameters,
		answer: b.component(name+"Page", record(object{"revision": integer(), "rows": list(row), "next": text()}, "next")),
	})
}

func (b *builder) topic(t *schema.Topic) {
	name := b.names.claim(t.Name, "append receive ack", "Draft", "Message")
	path := "/topics/" + t.Name
	b.add(path, operation{
		id: "append" + name, tag: "topics", summary: "Append a message to the topic " + t.Name, parameters: []object{idempotencyKey()},
		body: b.component(name+"Draft", record(object{"value": b.schema(t.Value, sent), "key": text(), "id": text(), "delay": duration()}, "key", "id", "delay")),
		answer: record(object{"revision": integer(), "appended": integer(), "duplicates": integer(), "first_offset": integer(), "id": text()},
			"first_offset", "id"),
	})
	message := b.component(name+"Message", record(object{
		"id": text(), "offset": integer(), "revision": integer(), "key": text(), "value": b.schema(t.Value, received), "time": timestamp(),
		"receipt": text(), "attempt": integer(),
		"dead": record(object{"topic": text(), "consumer": text(), "attempts": integer(), "reason": text()}),
	}, "key", "dead"))
	ofConsumer := []object{parameter("path", "consumer", "The consumer's name", text()), idempotencyKey()}
	b.add(path+"/consumers/{consumer}/receive", operation{
		id: "receive" + name, tag: "topics", summary: "Lease messages of the topic " + t.Name, parameters: ofConsumer,
		body:   record(object{"max": integer(), "wait": duration(), "lease": duration()}, "max", "wait", "lease"),
		answer: record(object{"messages": list(message), "lease": duration()}),
	})
	b.add(path+"/consumers/{consumer}/ack", operation{
		id: "ack" + name, tag: "topics", summary: "Acknowledge messages of the topic " + t.Name, parameters: ofConsumer,
		body:   record(object{"receipts": list(text())}),
		answer: record(object{"revision": integer(), "count": integer()}),
	})
}
