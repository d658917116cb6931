// Package selection chooses the delayed calls and files of one tenant, so that the commands that
// export, delete and restore them all mean the same.
//
// [Calls] is a condition that this process evaluates for each delayed call. It has three answers:
// yes, no, and undecided, as for a call that lacks a param. An undecided call is never selected. The
// [Tally] counts and names such calls, and every command must show that.
//
// A [Prefix] is a folder. It always ends in a slash, so clinic/1 never selects clinic/10/x.
//
// A group evaluates a condition on rows itself. [AdviseRow] only corrects its advice.
//
// Calls and prefixes read a page at a time, with the caller's rights. Each page of calls has its own
// revision, so a tenant that is still active may add calls behind the reader. Pauses and holds hide
// nothing. The package changes nothing and keeps no state.
package selection
