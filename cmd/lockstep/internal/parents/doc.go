// Package parents orders rows so that each follows those that it refers to.
//
// It sees rows only as numbers, and never reads or writes them.
package parents
