// Package described checks OpenAPI descriptions in tests. A Checker sits between client and server,
// compares the responses with the description, and records those that it has seen. Obstacles finds
// what breaks code generators, without running one.
package described
