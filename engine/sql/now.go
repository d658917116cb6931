package sql

import (
	"slices"
	"strings"

	"github.com/ncruces/go-sqlite3"
	"github.com/sqlc-dev/meyer/ast"
	"github.com/sqlc-dev/meyer/parser"
)

// nowFunction turns 'now' into Options.Now, and returns other values as they are. The library
// offers no way to replace SQLite's clock.
const (
	nowFunction = "agreed time"
	nowCall     = ` "` + nowFunction + `"('now') `
)

var currentTimes = map[string]string{"current_date": "date", "current_time": "time", "current_timestamp": "datetime"}

func (c *conn) agreedTime(ctx sqlite3.Context, args ...sqlite3.Value) {
	if v := args[0]; !c.run.Now.IsZero() && v.Type() == sqlite3.TEXT && len(v.RawText()) == len("now") && strings.EqualFold(v.Text(), "now") {
		c.run.view.NoteClock()
		ctx.ResultText(c.run.Now.UTC().Format("2006-01-02 15:04:05.000Z"))
	} else {
		ctx.ResultValue(v)
	}
}

// replaceNow adapts a date function that may read the clock. It leaves columns alone, for speed.
func (a *analysis) replaceNow(e *ast.FuncCall, name string, args []operand) {
	switch at := firstModifier[name] - 1; {
	case name == "timediff":
	case at < 0 || at > len(args) || e.Star:
		return
	case at == len(args):
		a.edits.replace(part{ast.Span{Start: e.End() - 1, Stop: e.End()}}, strings.Repeat(",", at)+nowCall+")")
		return
	default:
		args = args[at : at+1]
	}
	for _, o := range args {
		if name != "timediff" && (isLiteral(o.node, "subsec") || isLiteral(o.node, "subsecond")) {
			a.edits.wrap(e.Args[firstModifier[name]-1], nowCall+",", "")
		} else if l, ok := o.node.(*ast.Literal); o.has(anyGiven) && (!ok || strings.EqualFold(l.Value, "now")) {
			a.wrap(o, ` "`+nowFunction+`"(`, ") ", true)
		}
	}
}

// UsesNow reports whether a statement reads the clock. texts has the values of its parameters that are text.
func UsesNow(statement string, texts []string) bool {
	trees, _ := parser.Options{UpdateDeleteLimit: true}.ParseString(strings.TrimPrefix(statement, "\ufeff"))
	if len(trees) == 0 {
		return false
	}
	isNow := func(text string) bool { return slices.Contains([]string{"now", "subsec", "subsecond"}, foldCase(text)) }
	givesNow := slices.ContainsFunc(texts, isNow)
	passesNow := false // a subquery may hand it to a date function under another name
	hasNow := func(n ast.Node) bool {
		return slices.ContainsFunc(nodesIn[*ast.Literal](n), func(l *ast.Literal) bool { return isNow(l.Value) }) ||
			givesNow && nodesIn[*ast.BindParam](n) != nil
	}
	for _, c := range nodesIn[*ast.ResultColumn](trees[0]) {
		passesNow = passesNow || hasNow(c)
	}
	for _, call := range nodesIn[*ast.FuncCall](trees[0]) {
		at := firstModifier[lower(call.Name)] - 1
		switch {
		case lower(call.Name) == "timediff" && (passesNow || hasNow(call)):
			return true
		case at >= 0 && (passesNow || at >= len(call.Args) || hasNow(call.Args[at])):
			return true
		}
	}
	return slices.ContainsFunc(nodesIn[*ast.Literal](trees[0]), func(l *ast.Literal) bool {
		return l.Kind == ast.LitCurrentDate || l.Kind == ast.LitCurrentTime || l.Kind == ast.LitCurrentTimestamp
	})
}
