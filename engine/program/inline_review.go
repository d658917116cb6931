package program

import (
	"lockstep/engine/schema/body"
	"lockstep/engine/schema/tree"
)

// Doubts returns the warnings about text in a transaction's own steps that may mean something else than it shows.
func Doubts(t *Typed) []tree.Problem { return reviewInline(t.Source).Doubts.List() }

func reviewInline(source []byte) *body.Review {
	r := &body.Review{RunsAtOnce: true}
	root, _ := tree.ParseJSON(source, inlineLimits()) // other sources have no expressions
	r.Document(root, "steps", "return")
	return r
}

// refuseMisread reviews the steps of a request. Those in a log keep their meaning, so compiling can't do that.
// p is nil if they don't compile.
func refuseMisread(p *Program, source []byte) *Refusal {
	if p != nil && p.reviewed.Load() {
		return nil
	}
	if r := reviewInline(source); !r.Mistakes.None() {
		return refusalOf(r.Mistakes.Noted())
	}
	if p != nil {
		p.reviewed.Store(true)
	}
	return nil
}

// refuseMisreadComments reviews the steps that a body has just become. Their source will lack the comments.
func refuseMisreadComments(expanded *tree.Node) *Refusal {
	r := &body.Review{RunsAtOnce: true}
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
