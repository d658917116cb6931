// Package testrun has the flags, the search of folders, the JUnit file and the exit codes that
// lockstep schema test and lockstep policy test share.
//
// It only tells the two kinds of test files apart. Packages schematest and policytest interpret them.
package testrun
