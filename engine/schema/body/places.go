package body

import (
	"strconv"
	"strings"

	"lockstep/engine/schema/tree"
)

// Keys returns the keys that lead to a place such as steps[1].do[0]. The name of a nested step lacks the
// kinds of those around it.
func Keys(place string) []string {
	return strings.FieldsFunc(nestedSteps.Replace(place), func(r rune) bool { return r == '.' || r == '[' || r == ']' })
}

var nestedSteps = strings.NewReplacer("].then[", "].if.then[", "].else[", "].if.else[", "].do[", "].each.do[")

// Find returns what stands at a place below a node.
func Find(at tree.Cursor, place string) tree.Cursor {
	for _, key := range Keys(place) {
		if i, err := strconv.Atoi(key); err == nil && i >= 0 && i < len(at.Elements()) {
			at = at.Elements()[i]
		} else {
			at = at.Field(key)
		}
	}
	return at
}
