// Package callroutes serves the statistics of a group's calls (package calls).
//
// A node with a replica gathers the reports of all others, adds the lines of the schema, and hides
// what the caller may not see. It needs no majority, so it also answers while the group is in trouble.
package callroutes
