// Package setup has the commands about this program and its user's configuration: context and version.
//
// # What it never does
//
// It never changes a cluster, and never prints or stores a token.
package setup
