// Package complete gives all commands their shell completion.
//
// # How data flows
//
// A command says what it takes with placeholders: GROUP in its Use, or `NODE` in a flag's text.
// [Install] adds the same two functions to all commands and flags. usage.go finds the placeholders
// that can come next, and what the arguments so far stand for. sources.go lists the names for a
// placeholder. It asks the cluster through the command's own connection, so the server decides
// which names the caller sees. Errors get the same lists through [Names], to suggest the closest one.
//
// # What it never does
//
// It never changes anything, asks a question or reports an error. It never waits longer than two
// seconds, and never offers a word that a shell would need to quote.
package complete
