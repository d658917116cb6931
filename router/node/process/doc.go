// Package process has the identity and lifetime of a running node.
package process
