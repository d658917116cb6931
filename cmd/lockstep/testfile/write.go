package testfile

import (
	"fmt"

	"go.yaml.in/yaml/v3"

	"lockstep/txlog/outfile"
)

// Write saves an amended file. It keeps comments and, if possible, blank lines.
func Write(path string, root *yaml.Node) error {
	out, err := Encode(root)
	if err != nil {
		return fmt.Errorf("writing %s: %w", path, err)
	}
	if again, err := Parse(out); err != nil || ShownNode(again.Content[0]) != ShownNode(root.Content[0]) {
		return fmt.Errorf("%s can't be rewritten safely: update the expectations by hand", path)
	}
	return outfile.Write(path, out, outfile.Public)
}
