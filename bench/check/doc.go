// Package check has the results of the checks that end every run.
//
// A check adds each anomaly to a Finding, and turns that into a Result with a name. A run collects
// its Results and returns their Failure, an *Error.
//
// Results never pass if there are none: a run without checks proves nothing.
package check
