// Package access has the commands that manage callers: auth, token, role and audit.
//
// They send their changes to the cluster, and report the groups that don't have them yet. The tokens
// that nodes join with belong to the command node.
//
// Without -o, a command that creates a token prints nothing else to standard output, so it can be redirected.
package access
