// Package postgres runs a real PostgreSQL on loopback, for tests and for bench. Each server has its own
// folder and port, and never touches one that the machine runs.
package postgres
