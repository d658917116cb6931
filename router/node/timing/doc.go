// Package timing has the timeouts and limits that several parts of a node share.
//
// A value that only one part uses belongs in that part's limits.go.
package timing
