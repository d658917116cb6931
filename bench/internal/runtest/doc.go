// Package runtest has the assertions that the tests of the runs share.
package runtest
