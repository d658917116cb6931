// Package timing has the timeouts and limits that several parts of a node share.
package timing
