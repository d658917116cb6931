// Package version tells which version of Lockstep this program is.
//
// make build, make dist and the Dockerfile pass the output of cmd/packaging/version to the linker.
// A plain go build has the version that Go derives from the tag, or from date and commit.
//
// The version is for people and package managers. Nodes never decide anything by it: they compare
// formats and language versions.
package version
