// Package backups stores backup files in a folder or an S3 bucket, optionally encrypted.
//
// # How data flows
//
// A file is staged in a folder and checked. Only then does it get its name, by a rename or by
// completing an upload. So a backup is either complete or absent.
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
// usual AWS locations. Without such a file, a role is used in two cases: the settings demand one, or no keys
// were found for Amazon's default endpoint. The role comes from the cloud's metadata address, unless variables
// announce a web identity or a container's role. AWS_EC2_METADATA_DISABLED=true keeps a node from that
// address only in the second case.
//
// # Buckets
//
// Every request has a pace to keep, and is repeated if it stalls. The rights to get, put, delete and
// list are enough. Others only help to resume uploads, to remove unfinished ones, and to give Advice.
//
// # What it never does
//
// It never interprets a file; the caller writes and checks the content. It never puts a secret in
// an error.
package backups
