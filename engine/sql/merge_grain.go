package sql

import (
	"regexp"

	"github.com/sqlc-dev/meyer/ast"

	"lockstep/engine/lang"
	"lockstep/engine/value"
)

// Timestamps are rarely equal. But if a query uses only their days or hours, rows within one of those can be merged.

// grain is the length of such periods in seconds, or 0.
type grain int64

const (
	hourGrain grain = 60 * 60
	dayGrain        = 24 * hourGrain
)

// These match the formats of strftime that show nothing finer.
var (
	formatOfDays  = regexp.MustCompile(`^(?:[^%]|%[%YmdeFjwuWUVGg])*$`)
	formatOfHours = regexp.MustCompile(`^(?:[^%]|%[%YmdeFjwuWUVGgHkIlpP])*$`)
)

// grainOf returns the time that a call without modifiers reads, and how much it shows of it.
func grainOf(call *ast.FuncCall) (time ast.Expr, g grain) {
	switch name := lower(call.Name); {
	case name == "date" && len(call.Args) == 1:
		return bare(call.Args[0]), dayGrain
	case name != "strftime" || len(call.Args) != 2:
		return nil, 0
	}
	switch format, isLiteral := bare(call.Args[0]).(*ast.Literal); {
	case !isLiteral || format.Kind != ast.LitString:
	case formatOfDays.MatchString(format.Value):
		return bare(call.Args[1]), dayGrain
	case formatOfHours.MatchString(format.Value):
		return bare(call.Args[1]), hourGrain
	}
	return nil, 0
}

// findGrains returns the finest grain of each timestamp that such calls read, and settles those mentions.
func (m *merging) findGrains() map[int]grain {
	grains := map[int]grain{}
	for _, call := range nodesIn[*ast.FuncCall](m.query) {
		time, g := grainOf(call)
		column, isOwn := m.columnOf(time)
		if !isOwn || m.table.kinds[m.table.order[column]] != lang.KTimestamp {
			continue
		}
		m.settled[time] = true
		if grains[column] == 0 || g < grains[column] {
			grains[column] = g
		}
	}
	return grains
}

// period returns the start of a timestamp's period. ok is false in its last second, which SQLite may round up.
func (g grain) period(v value.Value) (start int64, ok bool) {
	if v.Kind() != value.Timestamp {
		return 0, false
	}
	within := (v.Seconds()%int64(g) + int64(g)) % int64(g)
	return v.Seconds() - within, within < int64(g)-1
}
