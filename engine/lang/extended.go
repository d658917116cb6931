package lang

import (
	"slices"
	"strings"

	"cel.dev/cel-go/common/operators"
)

// extend returns an environment with the functions of a table and those of decimals and dates.
func (e *Env) extend(version uint32, table []function) (*Env, error) {
	next, err := newEnv(version, extendedTable(table))
	if err != nil {
		return nil, err
	}
	next.earlier, next.versions = e.declared, e.versions
	return next, nil
}

// extendedTable adds the functions of ApplicationsVersion to a table. An existing function gets
// more signatures, and keeps its builder unless there is a new one.
func extendedTable(table []function) []function {
	table = slices.Clone(table)
	for _, fn := range slices.Concat(orderedTable("decimal"), orderedTable("date"), decimalTable(), dateTable(), formatTable()) {
		i := slices.IndexFunc(table, func(old function) bool { return old.name == fn.name })
		if i < 0 {
			table = append(table, fn)
			continue
		}
		table[i].signatures = slices.Concat(table[i].signatures, fn.signatures)
		if fn.build != nil {
			table[i].build = fn.build
		}
	}
	return table
}

// IsBuiltIn reports whether the newest version has a function or a method.
func IsBuiltIn(name string) bool {
	return slices.ContainsFunc(extendedTable(append(functions(), upkeepTable()...)), isNamed(name))
}

func isNamed(name string) func(function) bool {
	return func(fn function) bool { return fn.name == name }
}

// upkeepTable has the functions that UpkeepVersion adds.
func upkeepTable() []function {
	return []function{
		{"fold", buildFold, []string{"string -> string"}},
		{"at", buildAt, []string{".date, string, string -> timestamp"}},
	}
}

// overloads returns entries that give existing functions more signatures.
func overloads(signatures []string, names ...string) (table []function) {
	for _, name := range names {
		table = append(table, function{name: name, signatures: signatures})
	}
	return table
}

// comparisons is overloads for < <= > and >=.
func comparisons(signatures ...string) []function {
	return overloads(signatures, operators.Less, operators.LessEquals, operators.Greater, operators.GreaterEquals)
}

// orderedTable has what decimals and dates have in common.
func orderedTable(kind string) []function {
	of := func(signatures string) []string {
		return strings.Split(strings.ReplaceAll(signatures, "%", kind), "; ")
	}
	return slices.Concat(
		comparisons(of("%, % -> bool")...),
		overloads(of("% -> string"), "string"),
		overloads(of("list(%) -> %"), "min", "max"),
		overloads(of("%, % -> %; %, %, % -> %; %, %, %, % -> %; list(%) -> %"), "math.least", "math.greatest"),
		overloads(of(".list(%) -> list(%)"), "sort"),
		overloads(of(".list(%) -> bool"), "isSorted"))
}

// extended reports whether a type has decimals or dates. Objects don't count, so that a new
// column doesn't affect expressions that ignore it.
func (t Type) extended() bool {
	if t.known != nil {
		return slices.ContainsFunc(t.known.types, Type.extended)
	}
	return t.anyValue || t.Kind == KDecimal || t.Kind == KDate || t.Elem != nil && t.Elem.extended()
}

const (
	hintNoDouble    = "a double is not exact; write decimal('19.99'), declare the param as decimal, or convert with decimal(string(x))"
	hintBareDate    = "write a date like date('2026-03-01'); 2026-03-01 alone is a subtraction"
	hintDateAndTime = "convert with date(timestamp, zone) or date.startOfDay(zone)"
)

// extendedHint returns the remedy for a common mistake with decimals or dates, or "".
func (e *Env) extendedHint(function string, types []string) string {
	has := func(name string) bool { return slices.Contains(types, name) || slices.Contains(types, name+"?") }
	switch operator := operatorText(function) != ""; {
	case e.version < ApplicationsVersion: // a table may be named date
	case has("decimal") && (function == operators.Divide || function == operators.Modulo):
		return "a quotient needs a scale and a mode: div(a, b, 2, 'half_up')"
	case has("[decimal]") && function == "avg":
		return "write div(sum(list), size(list), 2, 'half_up')"
	case has("decimal") && slices.Contains([]string{"math.round", "math.ceil", "math.floor", "math.trunc"}, function):
		return "write round(x, 0, 'half_up'), or use another mode"
	case has("double") && (has("decimal") || function == "decimal"):
		return hintNoDouble
	case has("decimal") && (has("int") || has("uint") || has("string") && function != operators.Add) && (operator || function == "coalesce"):
		return "write decimal(...) around the other value"
	case has("date") && has("timestamp"):
		return hintDateAndTime
	case has("date") && (has("int") || has("duration")) && (function == operators.Add || function == operators.Subtract):
		return "write date.addDays(n) or date.addMonths(n)"
	case has("date") && has("int") && operator:
		return hintBareDate
	case has("date") && has("string") && operator && function != operators.Add:
		return "write date(...) around the string"
	case has("date") && strings.HasPrefix(function, "get"):
		return "a date has year(), month(), day() and weekday()"
	}
	return ""
}
