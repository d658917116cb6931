// Package settings reads the configuration of a node.
//
// settings.go defines each setting once. Its flag, its environment variable, its key in the file and
// its line in --help all come from that definition.
//
// # How data flows
//
// Each source yields text by the setting's name. [Load] parses the file, then the environment, then
// the flags, so the later source wins. It remembers where each value came from, so that an error can
// name the line or the variable. Commands that read backups without a node use [ForBackups].
//
// # What it never does
//
// It never starts a node, and never ignores an unknown key in the file.
package settings
