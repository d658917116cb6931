package shop

import _ "embed" // for Postgres

// Postgres has the tables and the five transactions of Schema for PostgreSQL, which bench compares with.
//
//go:embed postgres.sql
var Postgres string
