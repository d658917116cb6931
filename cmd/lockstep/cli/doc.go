// Package cli has what all commands of lockstep share: the streams, the connection to a cluster,
// output, progress and exit codes.
//
// # How data flows
//
// [App.Execute] runs a command line and turns its error into a message and an exit code. A command
// wraps its own code in [App.Runs], so that every earlier error counts as wrong usage.
//
// Most commands send one request. They describe it as a [Request], or as an [Operation] if it is
// slow, and get the common flags, a timeout and a progress line. Other commands use a [Connection]
// and a [Format] directly. [App.Destroys] asks before something is lost.
//
// A [Connection] takes each setting from its flag, or else its variable, or else the context. The
// context applies only if all addresses are its own.
//
// [App.Show] prints an answer as a [Table], or as the server's own document in JSON or YAML.
// Terminals and tables get control characters only in escaped form, because data may contain them.
// Tables are cut to the terminal's width (fit.go), and an [Order] arranges columns and params as the
// schema does. Data gets that order only on a terminal ([App.ArrangesData]).
//
// An error is followed by one line that says what to type next (next_step.go). The name that it
// suggests for a misspelt one comes from lists that the server gives this caller (closest.go).
// Mistakes that only follow from another are left out (follow_ups.go).
//
// # What it never does
//
// It never imports a command, and never writes progress, questions or errors to standard output.
package cli
