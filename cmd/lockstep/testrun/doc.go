// Package testrun has the flags, the JUnit file and the exit codes that lockstep schema test and
// lockstep policy test share.
//
// It never interprets a test file. Packages schematest and policytest do that.
package testrun
