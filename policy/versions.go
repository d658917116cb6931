package policy

import (
	"slices"

	"lockstep/engine/lang"
)

// versionFunction is the one function that only policies have.
const versionFunction = "version"

// versionPattern matches 1, 1.2 and v1.2.3-rc1+build. The parts must fit into one number.
const versionPattern = `^v?[0-9]{1,6}([.][0-9]{1,6})?([.][0-9]{1,6})?([-+].*)?$`

// versionSource turns a version into a number that compares like it. A pre-release comes just before its
// release, as in Semantic Versioning. Any other text makes the conversion to int fail.
// int refuses leading zeros, as in 22.04, so each part is padded and gets a leading 1.
const versionSource = `!text.matches('` + versionPattern + `') ? int('no version: ' + text) :
	[text.split('+')[0].replace('v', '', 1).split('-')].map(parts,
		[(parts[0].split('.') + ['0', '0']).map(s, int('1' + ('000000' + s).substring(size(s))) - 1000000)].map(n,
			((n[0] * 1000000 + n[1]) * 1000000 + n[2]) * 2 + (size(parts) == 1 ? 1 : 0)
		)[0]
	)[0]`

// withVersions adds that function to an environment.
func withVersions(env *lang.Env) *lang.Env {
	with, _, problem := env.WithFunctions([]lang.Definition{{
		Name:   versionFunction,
		Params: []lang.Var{{Name: "text", Type: kind(lang.KString)}},
		Source: versionSource,
	}})
	if problem != nil {
		panic("the function version of policies: " + problem.Error()) // its source is a constant, which a test compiles
	}
	return with
}

// ComparesVersions reports whether an expression calls version, which older programs don't know.
func (p *Policy) ComparesVersions() bool {
	return slices.ContainsFunc(p.expressions(), func(x *expression) bool { return slices.Contains(x.Called(), versionFunction) })
}
