package program

import (
	"bytes"
	"slices"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/schema/body"
	"lockstep/engine/schema/tree"
)

// refuseMisread reviews the steps of a request. Those in a log keep their meaning, so compiling can't do that.
// p is nil if they don't compile.
func (c *Compiled) refuseMisread(p *Program, source []byte) *Refusal {
	if p != nil && p.reviewed.Load() {
		return nil
	}
	var r body.Review
	root, _ := tree.ParseJSON(source, inlineLimits())
	r.Document(root, "steps", "return")
	// Programs that worked before an upgrade get these rules with the switch, whose plan announces them.
	if p != nil && r.Mistakes.None() && c.Language >= lang.SafetyVersion {
		addAll(&r.Mistakes, p.mistakes)
		if c.hasRulesForSteps() || bytes.Contains(source, []byte(".000")) {
			all := reviews{schema: c, meter: &lang.Meter{Limit: CostLimit}, forMistakes: true}
			all.program(p, tree.Root(root, &r.Mistakes))
		}
	}
	if !r.Mistakes.None() {
		refused := refusalOf(r.Mistakes.Noted())
		refused.Misread = p != nil
		return refused
	}
	if p != nil {
		p.reviewed.Store(true)
	}
	return nil
}

// hasRulesForSteps reports whether steps can contradict the schema's one_of or its topics. Otherwise their
// expressions need not be parsed again.
func (c *Compiled) hasRulesForSteps() bool {
	return len(c.Topics) > 0 || slices.ContainsFunc(c.Tables, func(t *schema.Table) bool { return len(t.Fitted) > 0 })
}

// refuseMisreadComments reviews the steps that a body has just become. Their source will lack the comments.
func refuseMisreadComments(expanded *tree.Node) *Refusal {
	var r body.Review
	r.Document(expanded)
	if r.Mistakes.None() {
		return nil
	}
	mistakes := r.Mistakes.Noted()
	for i := range mistakes {
		mistakes[i].Pointer, mistakes[i].JSONPointer = "body", "/body"
	}
	return refusalOf(mistakes)
}
