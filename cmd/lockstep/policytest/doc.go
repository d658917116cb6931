// Package policytest implements "lockstep policy test", which runs users' policy tests without a
// cluster.
//
// A decision is a pure function of status and policies (package policy). A test file contains both,
// so a test gets the same decision as a supervisor.
//
//	file --Read--> File: policies, status, tests
//	each test: the file's status merged with the test's --ParseInput--> Input
//	each step: advance time, change status --Explain--> Explanation, compared with expect
//	           then the decision is applied, so that the next step sees it
//	Suite.Report --Text, JSON, JUnit (package testfile)
//
// Fields that a test does not name are never compared or updated.
package policytest
