// Package schemafile reads a schema from a file or a folder, for every command that takes one.
//
// A folder becomes one document with the texts of its files, which schema.Parse merges. So a node
// and a command without a cluster find the same errors, at the same files and lines.
//
// It never leaves out a file that it doesn't recognize, because applying the rest would drop tables.
//
// Format rewrites the procedures of one file as text.
package schemafile
