// Package timing has the timeouts and limits that several parts of a node share.
//
// A value that only one part uses stands beside the code that uses it.
package timing
