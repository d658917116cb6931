package typegen

import (
	"encoding/json"
	"slices"
	"strconv"
	"strings"

	"lockstep/engine/program"
	"lockstep/engine/value"
	"lockstep/router/outline"
)

// choice is a type with a fixed list of values. Go has a variable for each.
type choice struct {
	name   string // before the change of case
	about  string // completes the sentence "NAME is …"
	kind   kind   // a string, an int or a uint
	values []string
	also   *choice // has further values
}

// builtInCodes need no declaration in the schema.
var builtInCodes = []string{
	program.CodeAlreadyExists, program.CodeConflict, program.CodeCostExceeded, program.CodeEvaluationError, program.CodeFenced,
	"forbidden", program.CodeLeaseLost, program.CodeLimitExceeded, program.CodeNotFound, program.CodeTopicFull, program.CodeUniqueViolation,
}

func (s *Schema) addChoice(c choice) *choice {
	s.choices = append(s.choices, &c)
	return &c
}

// oneOf returns nil for decimals and dates, which have no literal types in Python.
func (s *Schema) oneOf(table, column string, c outline.Column) *choice {
	k := kind(c.Type)
	if len(c.OneOf) == 0 || k != kindString && k != kindInt && k != kindUint {
		return nil
	}
	values := make([]string, len(c.OneOf))
	for i, raw := range c.OneOf {
		if json.Unmarshal(raw, &values[i]) != nil {
			values[i] = string(raw)
		}
		if n, err := value.ParseDecimal(values[i]); k != kindString && err == nil {
			values[i] = string(value.AppendDecimal(nil, value.TrimDecimal(n))) // 010 would be octal
		}
	}
	return s.addChoice(choice{table + "_" + column, "a value of the column " + column + " of the table " + table, k, values, nil})
}

func (s *Schema) indexes(table string, t outline.Table) *choice {
	names := t.IndexNames()
	if len(names) == 0 {
		return nil
	}
	return s.addChoice(choice{table + "_index", "an index of the table " + table, kindString, names, nil})
}

func (s *Schema) choicesWithoutIndexes() []*choice {
	return slices.DeleteFunc(slices.Clone(s.choices), func(c *choice) bool {
		return slices.ContainsFunc(s.tables, func(t table) bool { return t.indexes == c })
	})
}

func (s *Schema) addCodes(parts *outline.Schema) {
	if len(s.procedures) == 0 {
		return
	}
	builtIn := s.addChoice(choice{"built_in_abort_code", "a code with which any procedure may abort", kindString, builtInCodes, nil})
	s.codes = s.addChoice(choice{"abort_code", "a code with which some procedure may abort", kindString, nil, builtIn})
	for i, p := range s.procedures {
		own := slices.DeleteFunc(parts.AbortCodes(p.name), func(code string) bool { return slices.Contains(builtInCodes, code) })
		s.procedures[i].codes = s.addChoice(choice{p.name + "_abort_code", "a code with which " + p.name + " may abort", kindString, own, builtIn})
		s.codes.values = append(s.codes.values, own...)
	}
	slices.Sort(s.codes.values)
	s.codes.values = slices.Compact(s.codes.values)
}

// members returns the values for TypeScript and Python. big follows an int that a double can't hold.
func (c *choice) members(n names, big string) (members []string) {
	if c.also != nil {
		members = append(members, n.choices[c.also])
	}
	for _, v := range c.values {
		if c.kind == kindString {
			v = quoted(v)
		} else if size, _ := strconv.ParseUint(strings.TrimPrefix(v, "-"), 10, 64); size > value.MaxSafeInt {
			v += big
		}
		members = append(members, v)
	}
	return members
}
