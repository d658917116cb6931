// Package outfile writes files whose names users choose.
//
// A regular file is replaced as a whole, after its content is on disk. Readers find either the old
// or the new content. Everything else (a pipe, a device, an open file under /dev/fd) is written to
// directly. Symbolic links are followed and kept.
package outfile
