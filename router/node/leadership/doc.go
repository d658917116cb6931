// Package leadership records and moves the primaries of groups.
package leadership
