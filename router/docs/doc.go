// Package docs contains the documentation and embeds the handbook. Nodes serve the handbook, so
// operators can look up a problem or an alert without internet access.
//
// Section finds a section by its heading (a problem code or an alert name) and appends the sections
// that it links to. The package never reads files or the network at run time.
//
// A test in cmd/lockstep runs every documented command. Tests here and in router check that every
// problem and alert has a section.
package docs
