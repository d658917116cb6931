package program

import (
	"fmt"
	"strings"

	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
)

// ForReadsWithout is schema.Schema.WithoutColumns. The result also lacks the procedures and schedules
// that need those columns.
func (c *Compiled) ForReadsWithout(hidden map[*schema.Table][]int) (*Compiled, error) {
	s, err := c.WithoutColumns(hidden)
	if err != nil {
		return nil, err
	}
	for { // the next round finds the callers of what this one removes
		var ps tree.Problems
		narrowed := compileAll(s, s.Env, &ps)
		if ps.None() {
			return narrowed, nil
		}
		broken := map[string][]string{}
		for _, p := range ps.Noted() {
			if path := strings.Split(p.JSONPointer, "/"); len(path) > 2 {
				broken[path[1]] = append(broken[path[1]], path[2])
			}
		}
		next, err := s.WithoutPrograms(broken)
		if err != nil {
			return nil, err
		}
		if next.Doc.Same(s.Doc) {
			return nil, fmt.Errorf("program: compiling a schema without its dropped columns: %s", ps.List()[0])
		}
		s = next
	}
}
