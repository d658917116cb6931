// Command lockstep runs nodes and is the command-line client for a cluster.
//
//	lockstep dev                        three nodes on this machine, ready for curl
//	lockstep serve                      one node
//	lockstep tx, query, schema, group   for application developers
//	lockstep status, verify, replay     for operators
//
// # How data flows
//
// main.go builds the command tree, and exit.go maps errors to exit codes.
//
// serve merges flags, environment variables and the configuration file (config.go defines all
// settings) and passes the result to router/node. dev starts several serve processes.
//
// Most other commands send a request through router/client. request.go adds the common flags,
// the timeout and a progress line. destroy.go asks for confirmation. output.go prints the answer
// as a table, or as the server's own document in JSON or YAML.
//
// # What it never does
//
// It never writes notices, progress or errors to standard output. It never chooses an exit code
// by the text of an error.
package main
