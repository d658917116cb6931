// Package benchtest has what the tests of bench's packages share: the lockstep program, folders for
// clusters, and a check of report pages. Only tests import it.
package benchtest
