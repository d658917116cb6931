package model_test

import (
	"regexp"
	"slices"
	"strings"
)

// formulas are usual computed columns by the type of their input, which $ stands for. Each has its own type first.
var formulas = map[string][][2]string{
	"string":    {{"string", "fold($)"}, {"int", "size($)"}},
	"int":       {{"int", "$ % 2"}, {"int", "10 / $"}, {"decimal", "$"}},
	"decimal":   {{"decimal", "$ * decimal('0.5')"}, {"bool", "$ > 0"}},
	"date":      {{"timestamp", "$.at(<clock>, <zone>)"}, {"int", "$.year()"}},
	"timestamp": {{"date", "date($, <zone>)"}},
	"bool":      {{"bool", "!$"}},
}

// inputs leaves just the columns in scope that are not computed.
func (g *gen) inputs(t *table) {
	g.onlyRow("row", t)
	for i, c := range slices.Backward(t.columns) {
		if c.computed != "" {
			g.paths = slices.Delete(g.paths, i, i+1)
		}
	}
}

func (g *gen) addComputed(s *schemaDoc, t *table) bool {
	g.inputs(t)
	c, input := column{name: s.newName("c"), scale: pick(g, []int{20, 3, 2})}, evenly(g, g.paths)
	if usual := formulas[input.kind]; usual != nil && !g.one(4) {
		f := pick(g, usual)
		c.kind, c.computed = f[0], strings.ReplaceAll(g.fill(f[1], 0), "$", input.src)
	} else {
		c.kind = pick(g, scalars)
		c.computed = g.expr(c.kind, 1)
	}
	c.optional = input.nullable && !g.one(8) || g.one(4)
	t.columns = append(t.columns, c)
	return true
}

func (c column) isComputed() bool { return c.computed != "" }

// feeds reports whether a computed column uses a column.
func (t *table) feeds(input column) bool {
	uses := regexp.MustCompile(`\brow\.(` + input.name + `|` + input.oldName + `)\b`)
	return slices.ContainsFunc(t.columns, func(c column) bool {
		return slices.ContainsFunc(uses.FindAllStringSubmatch(c.computed, -1), func(m []string) bool { return m[1] != "" })
	})
}

// condition returns the where of an index. It is simple, because the model doesn't know its limit of cost.
func (g *gen) condition(t *table) string {
	c := evenly(g, t.columns)
	name := "row." + g.either(c.name, c.oldName)
	switch {
	case c.kind == "json" || c.optional && g.one(3):
		return name + evenly(g, []string{" == null", " != null"})
	case c.kind == "int" && g.one(3):
		return "2 / " + name + " > 1"
	case g.one(5):
		return g.condition(t) + evenly(g, []string{" && ", " || "}) + g.condition(t)
	}
	return name + evenly(g, []string{" == ", " != ", " != ", " >= ", " < "}) + g.commonLeaf(c.kind)
}
