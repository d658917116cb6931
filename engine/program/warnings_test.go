package program_test

import (
	"fmt"
	"strings"

	"lockstep/engine/program"
	"lockstep/engine/schema"
)

func (s *story) warnings(src string, find func(*program.Compiled) []schema.Problem) string {
	s.compiled = nil
	if answer := s.schema(src); s.compiled == nil {
		s.t.Fatal(answer)
	}
	var b strings.Builder
	for _, p := range find(s.compiled) {
		fmt.Fprintf(&b, "%s: %s%s\n", p.Pointer, p.Detail, caret(p.Snippet))
	}
	return b.String()
}
