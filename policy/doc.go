// Package policy decides which node holds a task.
//
// # How data flows
//
//	document --Parse--> Document --Compile--> Policy --NewSet--> Set
//	Input{Now, Group, Task, Holders, Candidates} --Decide, Explain--> Decision, Explanation
//
// A decision is a pure function of a [Set] of policies and an [Input]. The input has everything
// that is known about one task of one group at one time, including the time. Nothing is stored
// between decisions. So the same code decides on the current state, on a hypothetical one, and on
// the past.
//
// Expressions use the transaction language (package engine/lang) with its functions, limits and
// costs. [Variables] lists the variables. An unknown field is an error with a hint, but a missing
// label is an empty string.
//
// # How it chooses
//
// The first policy that matches the task and group decides alone; precedes has the order. Some
// candidates are always excluded (exclusion). The expressions of require exclude others, and those
// of prefer add up to a score.
//
// Holders that may keep their slots keep them. Vacant slots go to the best candidates at once. A
// better candidate replaces a holder only if hold and margin allow it, so these never delay a
// recovery or a drain. If scores are equal, the holder stays, and a new holder is the first by
// name.
//
// # The guarantee
//
// [Set.Forbids] says which nodes must not store a group's data. [Set.Misplaced] finds the copies that should
// move, and [Set.Lifted] the changes that end such a ban.
//
// # Checking policies
//
// Set.Unsatisfied finds tasks that a new policy could never place. A [Question] is asked about a
// hypothetical state (Overrides) or a policy that isn't applied. Package history replays
// recordings. POLICIES.md describes all of this for users; a test generates its tables.
//
// # What it never does
//
// It reads no clock, doesn't know the log or the router, and changes nothing: the caller proposes
// the assignments. Documents, expressions and their costs are limited (limits.go), so no input can
// make it panic or run long.
package policy
