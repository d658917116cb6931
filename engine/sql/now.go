package sql

import (
	"strings"

	"github.com/ncruces/go-sqlite3"
	"github.com/sqlc-dev/meyer/ast"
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
