package typegen

import (
	"cmp"
	_ "embed" // for the supporting code
	"fmt"
	"strings"
)

var (
	//go:embed support/tables.ts.txt
	tsTables string
	//go:embed support/parts.ts.txt
	tsParts string
)

// tsConvention allows keywords, because any word may follow a dot. It reserves then, which would
// make await call the procedure, and the methods that every object has.
var tsConvention = convention{
	typeCase: pascalCase, memberCase: camelCase,
	reservedTypes:      "AsyncGenerator PartOf TypedGroup Uint8Array",
	reservedProcedures: "constructor then group tables topics",
	reservedMembers:    "hasOwnProperty isPrototypeOf propertyIsEnumerable toLocaleString toString valueOf",
}

// TypeScript returns a module for the package lockstep-client.
func (s *Schema) TypeScript() []byte {
	w := &tsWriter{Schema: s, names: tsConvention.names(s)}
	w.line("// %s\n", Header)
	w.line("import type * as %s from %q;\n", "lockstep", "lockstep-client")
	for _, c := range s.choices {
		w.choice(c)
	}
	for _, o := range s.objects {
		w.object(o)
	}
	if len(s.tables) > 0 {
		w.line("%s", tsTables)
	}
	if len(s.procedures) > 0 {
		w.line("%s\n/** Reports whether an error has the code of an abort. */", tsParts)
		w.line("export function hasCode<Code extends %s>(\n  error: unknown,\n  code: Code,", w.names.choices[s.codes])
		w.line("): error is lockstep.LockstepError & { code: Code } {")
		w.line(`  return error instanceof Error && error.name === "LockstepError" && "code" in error && error.code === code;` + "\n}\n")
	}
	w.line("/** The procedures, tables and topics of a group. */\nexport class TypedGroup {")
	w.members()
	for i, p := range s.procedures {
		w.procedure(w.names.procedures[i], p)
	}
	w.line("}")
	return w.Bytes()
}

type tsWriter struct {
	source
	*Schema
	names names
}

func (w *tsWriter) choice(c *choice) {
	open, members := "export type "+w.names.choices[c]+" =", c.members(w.names, "n")
	text := open + " " + strings.Join(members, " | ")
	if len(text) >= maxLineBytes {
		text = open + "\n  | " + strings.Join(members, "\n  | ")
	}
	w.line("/** %s. */\n%s;\n", capital(c.about), text)
}

func (w *tsWriter) object(o *object) {
	name := w.names.types[o]
	w.line("/** %s. */", capital(o.about))
	if len(o.fields) == 0 {
		w.line("export type %s = Record<string, never>;\n", name)
	} else {
		w.line("export interface %s {", name)
		for _, f := range o.fields {
			mark := ""
			if f.optional {
				mark = "?"
			}
			w.line("  %s%s: %s;", tsProperty(f.name), mark, w.typeIn(f.of, o.onlySent))
		}
		w.line("}\n")
	}
	if o.onlySent {
		return
	}
	if len(o.fields) == 0 {
		w.line("const %s: lockstep.Shape = { fields: {} };\n", w.shapeOf(o.asType()))
		return
	}
	w.line("const %s: lockstep.Shape = {\n  fields: {", w.shapeOf(o.asType()))
	for _, f := range o.fields {
		w.line("    %s: %s,", tsProperty(f.name), w.shapeOf(f.of))
	}
	w.line("  },\n} as const;\n") // otherwise the shape of a field named constructor would be any string
}

// members writes the properties and the constructor.
func (w *tsWriter) members() {
	if len(w.tables) > 0 {
		w.line("  readonly tables: {")
		for i, t := range w.tables {
			w.line("    readonly %s: Table<%s, %s, %s>;", w.names.tables[i], w.names.types[t.key], w.names.types[t.row],
				cmp.Or(w.names.choices[t.indexes], "never"))
		}
		w.line("  };")
	}
	if len(w.topics) > 0 {
		w.line("  readonly topics: {")
		for i, t := range w.topics {
			w.line("    readonly %s: lockstep.Topic<%s>;", w.names.topics[i], w.typeOf(t.value))
		}
		w.line("  };")
	}
	if len(w.procedures) > 0 {
		w.line("  readonly %s: {", w.names.parts)
		for i, p := range w.procedures {
			w.line("    readonly %s: PartOf<%s>;", w.names.procedures[i], cmp.Or(w.names.types[p.params], "Record<string, never>"))
		}
		w.line("  };")
	}
	w.line("  readonly group: lockstep.Group;\n\n  constructor(group: lockstep.Group) {\n    this.group = group;")
	if len(w.tables) > 0 {
		w.line("    this.tables = {")
		for i, t := range w.tables {
			var key []string
			for _, f := range t.key.fields {
				key = append(key, quoted(f.name))
			}
			arguments := []string{"group", quoted(t.name), "[" + strings.Join(key, ", ") + "]", w.shapeOf(t.row.asType())}
			w.list("      "+w.names.tables[i]+": new Table(", arguments, "),", "  ")
		}
		w.line("    };")
	}
	if len(w.topics) > 0 {
		w.line("    this.topics = {")
		for i, t := range w.topics {
			w.line("      %s: group.topic(%s, { shape: %s }),", w.names.topics[i], quoted(t.name), w.shapeOf(t.value))
		}
		w.line("    };")
	}
	if len(w.procedures) > 0 {
		w.line("    this.%s = {", w.names.parts)
		for i, p := range w.procedures {
			w.line("      %s: partOf(group, %s),", w.names.procedures[i], quoted(p.name))
		}
		w.line("    };")
	}
	w.line("  }")
}

func (w *tsWriter) procedure(method string, p procedure) {
	var declared []string
	params := "{}"
	switch {
	case p.params.needsValues():
		declared, params = []string{"params: " + w.names.types[p.params]}, "params"
	case len(p.params.fields) > 0:
		declared, params = []string{"params?: " + w.names.types[p.params]}, "params ?? {}"
	}
	how, options, answer := "a transaction, once for each id", "WriteOptions", "Outcome"
	send, arguments := "call", []string{quoted(p.name), params}
	if p.readsOnly {
		how, options, answer = "a query", "ReadOptions", "QueryResult"
		member := strings.TrimSuffix("params: "+params, ": params")
		send, arguments = "query", []string{fmt.Sprintf("{ procedure: %s, %s }", quoted(p.name), member)}
	}
	w.line("\n  /** Runs the procedure %s as %s. */", p.name, how)
	w.list("  "+method+"(", append(declared, "options?: lockstep."+options),
		fmt.Sprintf("): Promise<lockstep.%s<%s>> {", answer, w.typeOf(p.result)), "  ")
	shapes := "shape: " + w.shapeOf(p.result)
	if doubles := tsDoubles(p.params.asType()); doubles != "" {
		w.line("    const paramShape: lockstep.Shape = %s as const;", doubles)
		shapes += ", paramShape"
	}
	w.list("    return this.group."+send+"(", append(arguments, "{ ...options, "+shapes+" }"), ");", "  ")
	w.line("  }")
}

// tsDoubles returns a shape that has only the doubles of a type, or "" if there are none.
// Without it, the client would refuse a large double as a rounded int.
func tsDoubles(t *valueType) string {
	switch {
	case t.kind == kindDouble:
		return shapeName(t)
	case t.elem != nil:
		if elem := tsDoubles(t.elem); elem != "" {
			return fmt.Sprintf("{ %s: %s }", t.kind, elem)
		}
	case t.object != nil:
		var fields []string
		for _, f := range t.object.fields {
			if shape := tsDoubles(f.of); shape != "" {
				fields = append(fields, tsProperty(f.name)+": "+shape)
			}
		}
		if len(fields) > 0 {
			return "{ fields: { " + strings.Join(fields, ", ") + " } }"
		}
	}
	return ""
}

func tsProperty(name string) string {
	switch {
	case name == "__proto__": // in an object literal, the other forms set the prototype
		return "[" + quoted(name) + "]"
	case identifier.MatchString(name):
		return name
	}
	return quoted(name)
}

func (w *tsWriter) typeOf(t *valueType) string { return w.typeIn(t, false) }

// typeIn allows a Date in values that are only sent. Answers never have one.
func (w *tsWriter) typeIn(t *valueType, onlySent bool) string {
	name := cmp.Or(w.names.choices[t.choice], t.kind.row().TypeScript)
	switch t.kind {
	case kindTimestamp:
		if onlySent {
			name += " | Date"
		}
	case kindList:
		if name = w.typeIn(t.elem, onlySent); t.elem.addsNull() || onlySent && t.elem.kind == kindTimestamp {
			name = "(" + name + ")"
		}
		name += "[]"
	case kindMap:
		name = "Record<string, " + w.typeIn(t.elem, onlySent) + ">"
	case kindObject:
		name = w.names.types[t.object]
	}
	if t.addsNull() {
		return name + " | null"
	}
	return name
}

func (w *tsWriter) shapeOf(t *valueType) string {
	switch t.kind {
	case kindList, kindMap:
		return fmt.Sprintf("{ %s: %s }", t.kind, w.shapeOf(t.elem))
	case kindObject:
		return "shapeOf" + w.names.types[t.object]
	}
	return shapeName(t)
}
