package schema

import (
	"lockstep/engine/lang"
	"lockstep/engine/schema/tree"
)

// environment returns the environment of all expressions of a document. Nothing is inherited
// if env belongs to another schema.
func environment(doc *Document, env *lang.Env, ps *tree.Problems) *lang.Env {
	return withFunctions(doc, zoned(doc, env.Plain(), ps), ps)
}
