// Package backups stores backup files in a folder or an S3 bucket, optionally encrypted.
//
// # How data flows
//
// A file is staged in a folder and checked. Only then does it get its name, by a rename or by
// completing a multipart upload. So a backup is either complete or absent.
//
//	write ─► check ─► [encrypt] ─► sync, read back ─┬─► name in the folder
//	                                                └─► parts ─► name in the bucket
//
// Resume finishes an interrupted upload and skips the parts whose checksums match. An interrupted
// download continues at its offset, unless the file was replaced.
//
// A name contains the group, time, epoch and run, so two nodes never write the same file. Log
// files connect the full backups. Prune removes expired files.
//
// # Keys
//
// Files are encrypted to public keys with age (age-encryption.org), so a node needs no secret to
// write them. A restore needs the identity. Bucket credentials come from a configured file or the
// usual AWS locations. A cloud's metadata address is used only if the settings say so.
//
// # What it never does
//
// It never interprets a file; the caller writes and checks the content. It never puts a secret in
// an error.
package backups
