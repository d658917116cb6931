// Package conformance has the tests that need more than Go: Node, Python, a browser or the built
// program. They run the clients and generated code against clusters of real processes, as users do.
//
// The tests have the build tag "clients", and make clients runs them. They find the program in
// $LOCKSTEP_BIN, by default bin/lockstep of the repository. cluster_test.go starts the clusters.
//
// The package never imports a node's packages, so it links quickly and tests only what users can
// reach.
package conformance
