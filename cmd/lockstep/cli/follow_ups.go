package cli

import (
	"math"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"lockstep/router/client"
)

// stepInPointer splits a pointer, in a request or in a file, into its program and the number of its outermost step.
var stepInPointer = regexp.MustCompile(`^(.*?)[/.](?:steps[/\[](\d+)|return\b)`)

// tableOfStep matches the pointer to a step's table.
var tableOfStep = regexp.MustCompile(`[/\[]\d+\]?[/.]\w+[/.]table$`)

// withoutFollowUps leaves out the problems of expressions that follow a wrong table in the same steps.
// That step defines no name, so the compiler reports each use of it. The compiler can't be changed,
// because logs and programs have its texts. Only the problem of an expression has a snippet.
func withoutFollowUps[T any](list []T, parts func(T) (pointer, snippet string)) []T {
	broken := map[string]int{} // the first such step of each program
	for _, item := range list {
		if pointer, snippet := parts(item); snippet == "" && tableOfStep.MatchString(pointer) {
			program, step := stepAt(pointer)
			if first, known := broken[program]; !known || step < first {
				broken[program] = step
			}
		}
	}
	return slices.DeleteFunc(slices.Clone(list), func(item T) bool {
		pointer, snippet := parts(item)
		program, step := stepAt(pointer)
		first, known := broken[program]
		return known && step >= first && snippet != ""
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
	short.Errors = withoutFollowUps(p.Errors, func(e client.Detail) (string, string) { return e.Pointer, e.Snippet })
	if len(short.Errors) < len(p.Errors) && p.Detail != "" {
		short.Detail = strings.SplitAfter(p.Detail, p.Errors[0].Detail)[0] // the rest counts the others
	}
	return &short
}
