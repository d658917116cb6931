// Package api has the documents of the HTTP API: requests, answers, and the [Problem] that refuses a
// request. ../openapi.yaml describes them for users, and a test compares the two.
//
// The parts of a node fill these types, and package router and its routes send them. So a part of a
// node needn't import the HTTP server. problem.go maps codes to HTTP statuses, refusals.go has the
// problems that several packages return, and text.go the forms of times, durations and origins.
// [Marshal] encodes the documents.
//
// The package has no state and does no I/O. Package client keeps its own types, because they must also
// fit older servers.
package api
