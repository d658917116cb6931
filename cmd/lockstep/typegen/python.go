package typegen

import (
	"bytes"
	"cmp"
	_ "embed" // for the supporting code
	"fmt"
	"slices"
	"strings"
)

var (
	//go:embed support/tables.py.txt
	pyTables string
	//go:embed support/parts.py.txt
	pyParts string
)

const (
	pyKeywords = `False None True and as assert async await break class continue def del elif else except finally for from
		global if import in is lambda nonlocal not or pass raise return try while with yield`
	// pyTypeWords occur in annotations. A member of a class would hide them from the members after it.
	pyTypeWords = "bool bytes datetime dict float int list str timedelta lockstep"
	pyStep      = "    "
)

var pyConvention = convention{
	typeCase: pascalCase, memberCase: snakeCase,
	reservedTypes: `AsyncGenerator AsyncTable AsyncTables AsyncTopics AsyncTypedGroup
		PartOf TableIndex TypeVar TypedDict TypedGroup`,
	reservedProcedures: "group tables topics " + pyTypeWords,
	reservedMembers:    pyKeywords,
}

// pyFlavor has the words that differ between blocking and async code.
type pyFlavor struct{ prefix, def, await string }

// Python returns a module for the distribution lockstep-client. It needs Python 3.10.
func (s *Schema) Python() []byte {
	w := &pyWriter{Schema: s, names: pyConvention.names(s), shapes: map[*object]string{}, used: map[kind]bool{}}
	for i, name := range spell(s.objects, func(o *object) string { return "_" + strings.ToUpper(snakeCase(o.name)) }, "") {
		w.shapes[s.objects[i]] = name
	}
	for _, c := range s.choicesWithoutIndexes() {
		w.line("\n\n# %s.", capital(c.about))
		w.list(w.names.choices[c]+" = Literal[", c.members(w.names, ""), "]", pyStep)
	}
	for _, o := range s.objects {
		w.object(o)
	}
	if len(s.tables) > 0 {
		w.line("\n\n%s", strings.TrimSpace(pyTables))
	}
	for _, t := range s.tables {
		w.indexesClass(t)
	}
	if len(s.procedures) > 0 {
		w.line("\n\ndef has_code(error: BaseException, code: %s) -> bool:", w.names.choices[s.codes])
		w.line(`    """Report whether an error has the code of an abort."""`)
		w.line("    return isinstance(error, lockstep.LockstepError) and error.code == code")
		w.partsClass()
	}
	for _, flavor := range []pyFlavor{{"", "def", ""}, {"Async", "async def", "await "}} {
		w.tablesClass(flavor)
		w.topicsClass(flavor)
		w.groupClass(flavor)
	}
	body := w.Bytes()
	if !bytes.HasPrefix(body, []byte("\n\nclass ")) {
		body = body[1:] // isort wants two empty lines only before a class
	}
	return append(w.head(), body...)
}

type pyWriter struct {
	source
	*Schema
	names  names
	shapes map[*object]string
	used   map[kind]bool // by annotations
}

// head imports only what the rest uses, so that linters accept the file.
func (w *pyWriter) head() []byte {
	var head source
	head.line("# %s\n", Header)
	head.line(`"""Typed procedures, tables and topics for the Lockstep client."""` + "\n")
	before, tables, parts := head.Len(), len(w.tables) > 0, len(w.procedures) > 0
	wanted := map[string]bool{
		"collections.abc.AsyncGenerator": tables, "collections.abc.Generator": tables, "collections.abc.Mapping": tables,
		"typing.Any": tables || parts, "typing.Generic": tables || parts, "typing.Literal": len(w.choicesWithoutIndexes()) > 0,
		"typing.TypeVar": tables || parts, "typing.TypedDict": parts || len(w.objects) > 0, "typing.overload": parts,
	}
	for k := range w.used {
		wanted[k.row().PythonImport] = true
	}
	pyImports(&head, wanted)
	if head.Len() > before {
		head.line("")
	}
	head.line("import lockstep")
	return head.Bytes()
}

// pyImports imports each wanted MODULE.NAME in the order of isort. That puts classes first, ignores
// case otherwise, and gives an alias a line of its own.
func pyImports(head *source, wanted map[string]bool) {
	modules := map[string][]string{}
	for path, needed := range wanted {
		if dot := strings.LastIndexByte(path, '.'); needed && dot >= 0 {
			modules[path[:dot]] = append(modules[path[:dot]], path[dot+1:])
		}
	}
	rank := func(name string) string { return name[:1] + strings.ToLower(name) }
	for _, module := range sortedKeys(modules) {
		slices.SortFunc(modules[module], func(a, b string) int { return strings.Compare(rank(a), rank(b)) })
		var plain []string
		for _, name := range modules[module] {
			if strings.Contains(name, " as ") {
				head.line("from %s import %s", module, name)
			} else {
				plain = append(plain, name)
			}
		}
		if len(plain) > 0 {
			head.line("from %s import %s", module, strings.Join(plain, ", "))
		}
	}
}

// object declares optional fields in a class of their own, because Python 3.10 has no NotRequired.
// Names that a class can't have need the other syntax of TypedDict, which has no inheritance.
func (w *pyWriter) object(o *object) {
	name := w.names.types[o]
	required := slices.DeleteFunc(slices.Clone(o.fields), func(f field) bool { return f.optional })
	optional := slices.DeleteFunc(slices.Clone(o.fields), func(f field) bool { return !f.optional })
	about := capital(o.about) + "."
	switch {
	case len(optional) == 0:
		w.typedDict(name, about, required, "")
	case len(required) == 0:
		w.typedDict(name, about, optional, "total=False")
	default:
		w.typedDict("_"+name+"Required", "", required, "")
		w.typedDict("_"+name+"Optional", "", optional, "total=False")
		w.line("\n")
		w.list("class "+name+"(", []string{"_" + name + "Required", "_" + name + "Optional"}, "):", pyStep)
		w.line(`    """%s"""`, about)
	}
	if o.onlySent {
		return
	}
	if len(o.fields) == 0 {
		w.line("\n\n%s: lockstep.Shape = {\"fields\": {}}", w.shapes[o])
		return
	}
	w.line("\n\n%s: lockstep.Shape = {\n    \"fields\": {", w.shapes[o])
	for _, f := range o.fields {
		w.line("        %s: %s,", quoted(f.name), w.shapeOf(f.of))
	}
	w.line("    },\n}")
}

func (w *pyWriter) typedDict(name, about string, fields []field, option string) {
	w.line("\n")
	if slices.ContainsFunc(fields, func(f field) bool { return !fitsInClass(f.name) }) {
		if about != "" {
			w.line("# %s", about)
		}
		w.line("%s = TypedDict(\n    %s,\n    {", name, quoted(name))
		for _, f := range fields {
			w.line("        %s: %s,", quoted(f.name), w.typeOf(f.of))
		}
		if w.line("    },"); option != "" {
			w.line("    %s,", option)
		}
		w.line(")")
		return
	}
	w.line("class %s(%s):", name, strings.TrimSuffix("TypedDict, "+option, ", "))
	if about != "" {
		if w.line(`    """%s"""`, about); len(fields) > 0 {
			w.line("")
		}
	}
	for _, f := range fields {
		w.line("    %s: %s", f.name, w.typeOf(f.of))
	}
}

// fitsInClass excludes capitals, which could hide a type, and the names that Python mangles.
func fitsInClass(name string) bool {
	return identifier.MatchString(name) && name == strings.ToLower(name) && !strings.HasPrefix(name, "__") &&
		!isOneOf(name, pyKeywords) && !isOneOf(name, pyTypeWords)
}

func (w *pyWriter) beginClass(f pyFlavor, name, about string) {
	w.line("\n\nclass %s%s:\n    \"\"\"%s\"\"\"\n", f.prefix, name, about)
	w.line("    def __init__(self, group: lockstep.%sGroup) -> None:", f.prefix)
}

// indexesClass ties indexes to the type of the rows. Literals would need another type for the
// table, and programs rely on its being Table[Key, Row].
func (w *pyWriter) indexesClass(t table) {
	if t.indexes == nil {
		return
	}
	w.line("\n\nclass %s:\n    \"\"\"The indexes of the table %s.\"\"\"\n", w.names.choices[t.indexes], t.name)
	for i, name := range spell(t.indexes.values, snakeCase, pyKeywords) {
		w.line("    %s = TableIndex[%s](%s)", name, w.names.types[t.row], quoted(t.indexes.values[i]))
	}
}

func (w *pyWriter) tablesClass(f pyFlavor) {
	if len(w.tables) == 0 {
		return
	}
	w.beginClass(f, "Tables", "The tables of a group.")
	for i, t := range w.tables {
		var key []string
		for _, column := range t.key.fields {
			key = append(key, quoted(column.name))
		}
		open := fmt.Sprintf("        self.%s = %sTable[%s, %s](", w.names.tables[i], f.prefix, w.names.types[t.key], w.names.types[t.row])
		w.list(open, []string{"group", quoted(t.name), "[" + strings.Join(key, ", ") + "]", w.shapes[t.row]}, ")", pyStep)
	}
}

func (w *pyWriter) topicsClass(f pyFlavor) {
	if len(w.topics) == 0 {
		return
	}
	w.beginClass(f, "Topics", "The topics of a group.")
	for i, t := range w.topics {
		open := fmt.Sprintf("        self.%s: lockstep.%sTopic[%s] = group.topic(", w.names.topics[i], f.prefix, w.typeOf(t.value))
		w.list(open, []string{quoted(t.name), "shape=" + w.shapeOf(t.value)}, ")", pyStep)
	}
}

// partsClass declares the params again, all optional, for parts that compute some of them.
func (w *pyWriter) partsClass() {
	w.line("\n\n%s", strings.TrimSpace(pyParts))
	arguments := make([][]string, len(w.procedures))
	for i, p := range w.procedures {
		if len(p.params.fields) == 0 {
			arguments[i] = []string{"_NoParams", "_NoParams", "None"}
			continue
		}
		var names []string
		for _, f := range p.params.fields {
			names = append(names, quoted(f.name))
		}
		all := w.names.types[p.params]
		w.typedDict("_"+all+"Some", "", p.params.fields, "total=False")
		arguments[i] = []string{all, "_" + all + "Some", "Literal[" + strings.Join(names, ", ") + "]"}
	}
	w.line("\n\nclass Parts:\n    \"\"\"The procedures of a group, as parts of a transaction across groups.\"\"\"\n")
	w.line("    def __init__(self, group: str) -> None:")
	for i, p := range w.procedures {
		w.list("        self."+w.names.procedures[i]+" = PartOf[", arguments[i], "](group, "+quoted(p.name)+")", pyStep)
	}
}

func (w *pyWriter) groupClass(f pyFlavor) {
	w.beginClass(f, "TypedGroup", "The procedures, tables and topics of a group.")
	w.line("        self.group = group")
	if len(w.tables) > 0 {
		w.line("        self.tables = %sTables(group)", f.prefix)
	}
	if len(w.topics) > 0 {
		w.line("        self.topics = %sTopics(group)", f.prefix)
	}
	if len(w.procedures) > 0 {
		w.line("        self.%s = Parts(group.name)", w.names.parts)
	}
	for i, p := range w.procedures {
		w.procedure(f, w.names.procedures[i], p)
	}
}

func (w *pyWriter) procedure(f pyFlavor, method string, p procedure) {
	declared, params := []string{"self"}, "{}"
	switch {
	case p.params.needsValues():
		declared, params = append(declared, "params: "+w.names.types[p.params]), "params"
	case len(p.params.fields) > 0:
		declared, params = append(declared, "params: "+w.names.types[p.params]+" | None = None"), "params or {}"
	}
	how, option, answer := "a transaction, once for each id", "id: str", "Outcome"
	send, arguments := "call", []string{quoted(p.name), params, "id=id"}
	if p.readsOnly {
		how, option, answer = "a query", "read: lockstep.Read", "Result"
		send, arguments = "query", []string{fmt.Sprintf(`{"procedure": %s, "params": %s}`, quoted(p.name), params), "read=read"}
	}
	w.line("")
	w.list(pyStep+f.def+" "+method+"(", append(declared, "*", option+" | None = None", "timeout: lockstep.Duration | None = None"),
		fmt.Sprintf(") -> lockstep.%s[%s]:", answer, w.typeOf(p.result)), pyStep)
	w.line(`        """Run the procedure %s as %s."""`, p.name, how)
	w.list("        return "+f.await+"self.group."+send+"(", append(arguments, "shape="+w.shapeOf(p.result), "timeout=timeout"), ")", pyStep)
}

func (w *pyWriter) typeOf(t *valueType) string {
	w.used[t.kind] = true
	name := cmp.Or(w.names.choices[t.choice], t.kind.row().Python)
	switch t.kind {
	case kindList:
		name = "list[" + w.typeOf(t.elem) + "]"
	case kindMap:
		name = "dict[str, " + w.typeOf(t.elem) + "]"
	case kindObject:
		name = w.names.types[t.object]
	}
	if t.addsNull() {
		return name + " | None"
	}
	return name
}

func (w *pyWriter) shapeOf(t *valueType) string {
	switch t.kind {
	case kindList, kindMap:
		return fmt.Sprintf(`{"%s": %s}`, t.kind, w.shapeOf(t.elem))
	case kindObject:
		return w.shapes[t.object]
	}
	return shapeName(t)
}
