// Package data has the commands that write and read a group's rows: tx, query, sql and changes.
//
// tx and query build a document from their arguments or a file. tx --stream sends lines while it
// prints the answers (tx_stream.go). sql takes its statements from an argument, a script
// (sql_script.go) or a terminal (sql_shell.go). It collects those that write into transactions
// (sql_write.go), or runs one in batches (sql_batches.go). changes follows the feed.
//
// These commands never execute or check a statement themselves. Retries are left to router/client.
package data
