// Package tidy checks the project's rules for its own source code and documents, so that reviewers
// needn't remember them.
//
// layers_test.go lists the packages from the top layer down, and the packages that may import a
// library. source_test.go has the rules for single Go files, links_test.go those for documents and
// for comments that name one. A new package needs a line in the layers, and released_test.go
// requires it to be internal.
//
// The tests read only the module's files, and need only the go command.
package tidy
