package catalog

import (
	"regexp"

	"lockstep/engine"
)

// These comments in Schema mark what differs in version 17.
var (
	since18 = regexp.MustCompile(`(?ms)^ *# since 18\n.*?^ *# end\n`)
	until17 = regexp.MustCompile(`# until 17: `)
)

// SchemaForFormat returns the form of a schema that a cluster may install. Version 18 waits for format 9, because
// an operator may go back to the release with format 8 until then, and that refuses the backups of a later catalog.
func SchemaForFormat(schema []byte, version int64, format uint32) ([]byte, int64) {
	if version != MovesVersion || format >= engine.FormatTenants {
		return schema, version
	}
	return until17.ReplaceAll(since18.ReplaceAll(schema, nil), nil), RestoreVersion
}
