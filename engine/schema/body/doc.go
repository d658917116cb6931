// Package body translates between the text of a procedure and its steps. One statement is one step.
//
//	text --Parse--> steps and return, as if they were written in YAML --Print--> text
//
// The text becomes steps before it reaches a log, so replicas never run this package, and its
// grammar is no part of a language version. It finds only where an expression begins and ends.
// Package program checks the rest, and each node has an Excerpt, so that those errors name the text.
//
// No word is reserved. An expression ends at a word that stands where CEL needs an operator.
//
// A [Review] uses the same tokens to find expressions that mean something else than they show, in all documents.
package body
