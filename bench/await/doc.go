// Package await has the ways in which bench waits: for a time, for a condition, or while other work
// runs. All of them end with their context.
package await
