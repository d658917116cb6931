package dev

import "context"

// Project names the files of dev --watch.
type Project struct {
	Schema string   // a file or a folder
	Tests  []string // files and folders; empty: those beside the schema
	Types  []string // the files to generate
	JSON   bool     // report to a program, and never ask
}

// Follower keeps a cluster and the generated files in step with a project.
type Follower interface {
	// FirstSchema returns the schema for a new group. It is empty if the project's has mistakes.
	FirstSchema() []byte
	// Follow runs until ctx ends. It fails only if it can't write its output.
	Follow(ctx context.Context, c *Cluster) error
}
