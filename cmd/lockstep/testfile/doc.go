// Package testfile holds the code that "lockstep schema test" and "lockstep policy test" share.
//
// A test file is YAML, and its nodes are kept. So mistakes and differences have line numbers, and
// an update only changes the values that differ. It preserves comments, order and blank lines.
//
//	file --Load--> nodes --Reader--> the caller's tests --Run--> Report
//	actual value --Differ.Compare--> differences, by line
//	             --Amend, Write--> the updated file
//	Report --Text, JUnit, JSON--> people, build servers, programs
//
// The package never interprets a test's contents.
package testfile
