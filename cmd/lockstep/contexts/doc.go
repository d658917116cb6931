// Package contexts stores how a user reaches each cluster: its addresses, and the names of the files
// with its certificates and token.
//
// # How data flows
//
// [Load] reads one file in the user's configuration folder. [Change] reads it under a lock, and
// replaces it atomically. Package cli decides which context a command uses.
//
// # What it never does
//
// It never stores a token or a key, and never talks to a cluster.
package contexts
