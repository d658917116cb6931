// Package importer writes the records of a [Source] to a table, each exactly once.
//
// [Run] reads ahead in one goroutine and sends one batch at a time. A batch is a transaction that
// also moves the import's position, which counts records. The group stores a note with the position:
// a hash of all records before it, and the length of the file of rejected rows. To resume, Run reads
// the source from its start, compares the hash, and continues at the position.
//
// The hash covers typed values, not text. So options may change between runs as long as the imported
// records keep their meaning.
//
// If a row lacks its parent in its own table, Run sorts the rest of the source, parents first, and keeps
// each cycle in one batch. The note says where that began.
//
// A dry run lets the group check each batch alone. [Unwritten] adds what earlier batches would have written.
//
// [Propose] derives a table from a file. It reads the file twice before the import: once to guess the
// types, and once to convert every value as the import will.
//
// The package never parses files or prints, and never passes over a row without reporting it.
package importer
