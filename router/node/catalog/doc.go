// Package catalog reads and writes the catalog, which says what should exist.
//
// Nodes, groups, replicas, tasks, policies and callers are rows of the system group. That is an
// ordinary group with a built-in schema (catalog.yaml) and a replica on every node. The catalog has
// the desired state. Each group's log and membership have the actual state.
//
// # How data flows
//
//	Store.Apply ─► system group's log ─► local replica ─► Store.Reload ─► Store.Current
//
// Current returns an immutable Catalog without waiting. It may be outdated, especially after a
// start. Call CatchUp before a decision that needs every acknowledged change, such as wiping or
// creating a replica.
//
// # Versions
//
// A newer version installs its schema when it leads the system group (SchemaVersion), and older
// nodes keep working with it. Tables and columns that an older schema lacks read as empty. An
// unreadable task or grant affects only itself. If the whole catalog is unreadable, Reload fails
// and keeps the last one. Open replicas then continue, but none is opened or stopped.
//
// # What it never does
//
// It never acts on the catalog, and Current never goes back to an older revision.
package catalog
