// Package chaos holds the schema of bench chaos: a bank that records each transfer, so that the
// rows alone show how often it was executed.
package chaos

import _ "embed" // for Schema

// Schema is the schema document, YAML.
//
//go:embed schema.yaml
var Schema string
