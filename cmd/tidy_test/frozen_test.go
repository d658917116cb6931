package tidy

import (
	"go/ast"
	"regexp"
	"slices"
	"testing"
)

// changingResults lists the functions of strconv whose results differ between versions of Go.
var changingResults = []string{
	"Quote", "QuoteRune", "QuoteToGraphic", "QuoteRuneToGraphic", "AppendQuote", "AppendQuoteRune", "AppendQuoteToGraphic",
	"AppendQuoteRuneToGraphic", "IsPrint", "IsGraphic", "ParseFloat",
}

// frozenForms lists the sources that correct these results.
var frozenForms = []string{"engine/prose/quote.go", "engine/value/float.go", "engine/lang/literals.go"}

// quotingVerb matches %q and %#v, but not %+q, which escapes all but ASCII.
var quotingVerb = regexp.MustCompile(`%[-#.*\d\[\]]*q|%#v`)

func TestTheEngineQuotesAndParsesAsReleased(t *testing.T) {
	for _, s := range sources(t) {
		exempt := s.test || matchesAny(impureParts, s.dir) || slices.Contains(frozenForms, s.name)
		if exempt || !matches("engine/...", s.dir) {
			continue
		}
		const remedy = "its result depends on the version of Go; use prose.Quote, prose.Printable or value.ParseFloat"
		refuseUses(t, s, nil, remedy, func(owner, name string) bool {
			return owner == "strconv" && slices.Contains(changingResults, name) ||
				owner == "unicode" && slices.Contains([]string{"IsPrint", "IsGraphic", "IsLetter", "IsDigit"}, name)
		})
		ast.Inspect(s.file, func(n ast.Node) bool {
			if call, ok := n.(*ast.CallExpr); ok && mayQuote(call) {
				t.Errorf("%s:%d: what fmt quotes depends on the version of Go; use prose.Sprintf", s.name, s.line(n))
			}
			return true
		})
	}
}

// mayQuote reports whether a call of fmt has a verb that quotes, or passes on the arguments of an unknown format.
func mayQuote(call *ast.CallExpr) bool {
	f, ok := call.Fun.(*ast.SelectorExpr)
	if owner, _ := exprName(f, ok); owner != "fmt" {
		return false
	}
	return call.Ellipsis.IsValid() || slices.ContainsFunc(call.Args, func(arg ast.Expr) bool {
		literal, ok := arg.(*ast.BasicLit)
		return ok && quotingVerb.MatchString(literal.Value)
	})
}

// Fingerprints and ids are hashes that a retry must find again after an upgrade.
func TestNoHashDependsOnWhatGoQuotes(t *testing.T) {
	for _, s := range sources(t) {
		if s.test {
			continue
		}
		for _, declaration := range s.file.Decls {
			if !usesSHA256(declaration) {
				continue
			}
			ast.Inspect(declaration, func(n ast.Node) bool {
				if call, ok := n.(*ast.CallExpr); ok && writesBytes(call) && mayQuote(call) {
					t.Errorf("%s:%d: what fmt quotes depends on the version of Go; hash the result of prose.Sprintf", s.name, s.line(n))
				}
				return true
			})
		}
	}
}

func usesSHA256(declaration ast.Decl) bool {
	for n := range ast.Preorder(declaration) {
		if name, ok := n.(*ast.Ident); ok && name.Name == "sha256" {
			return true
		}
	}
	return false
}

// writesBytes reports whether a call formats into a slice or a writer.
func writesBytes(call *ast.CallExpr) bool {
	f, ok := call.Fun.(*ast.SelectorExpr)
	return ok && (f.Sel.Name == "Appendf" || f.Sel.Name == "Fprintf")
}
