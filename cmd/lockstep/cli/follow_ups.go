package cli

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"lockstep/router/client"
)

var (
	// stepInPointer splits a pointer, in a request or in a file, into its program and the number of its outermost step.
	stepInPointer = regexp.MustCompile(`^(.*?)[/.](?:steps[/\[](\d+)|return\b)`)
	moreProblems  = regexp.MustCompile(` \(and (one more problem|more problems)\)$`)
)

// withoutFollowUps leaves out the unknown names that follow an unknown table in the same steps. That
// step defines no name, so the compiler reports each use of it. The compiler can't be changed,
// because logs and programs have its texts.
func withoutFollowUps[T any](list []T, parts func(T) (pointer, detail string)) []T {
	broken := map[string]int{} // the first such step of each program
	for _, item := range list {
		if pointer, detail := parts(item); strings.HasPrefix(detail, "there is no table ") {
			program, step := stepAt(pointer)
			if first, known := broken[program]; !known || step < first {
				broken[program] = step
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(list), func(item T) bool {
		pointer, detail := parts(item)
		program, step := stepAt(pointer)
		first, known := broken[program]
		return known && step >= first && strings.Contains(detail, ": unknown name ")
	})
}

// stepAt returns the place of a pointer. The result comes after all steps.
func stepAt(pointer string) (program string, step int) {
	match := stepInPointer.FindStringSubmatch(pointer)
	if match == nil {
		return pointer, 0
	}
	step, err := strconv.Atoi(match[2])
	if err != nil {
		step = math.MaxInt
	}
	return match[1], step
}

// firstCauses returns a copy of a problem without its follow-ups.
func firstCauses(p *client.Problem) *client.Problem {
	short := *p
	short.Errors = withoutFollowUps(p.Errors, func(e client.Detail) (string, string) { return e.Pointer, e.Detail })
	if len(short.Errors) < len(p.Errors) {
		short.Detail = moreProblems.ReplaceAllString(p.Detail, "")
	}
	return &short
}
