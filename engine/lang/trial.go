package lang

import "lockstep/engine/value"

// TrialVersion is a language version for tests that no release has.
const TrialVersion = Version + 1000

// NewTrialEnv is NewEnv for a program that also supports TrialVersion. There, expressions
// cost more, and there is an additional function trial(int). Tests use it to run two
// versions side by side and to switch between them.
func NewTrialEnv() (*Env, error) {
	e, err := NewEnv()
	if err != nil {
		return nil, err
	}
	next, err := e.extend(TrialVersion, append(functions(), function{"trial", unaryOf(func(_ *Frame, a value.Value) (value.Value, *Fault) {
		return value.OfInt(a.Int()), nil
	}), []string{"int -> int"}}))
	if err != nil {
		return nil, err
	}
	next.extra = 1
	e.versions[TrialVersion] = next
	return e, nil
}
