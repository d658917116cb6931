package catalog

import (
	"crypto/sha256"
	"fmt"
	"testing"

	"lockstep/engine"
)

func TestFormat8GetsTheSchemaOfItsRelease(t *testing.T) {
	const released = "f07c5f1743ebe4aa4a7b17c3fababea3624c3d273ac29689839815db48b1c62a" // catalog.yaml of 2be5172
	text, version := SchemaForFormat(Schema, SchemaVersion, engine.FormatUpkeep)
	if sum := fmt.Sprintf("%x", sha256.Sum256(text)); sum != released || version != RestoreVersion {
		t.Errorf("format 8 gets version %d with the hash %s: mark each change as SchemaForFormat expects", version, sum)
	}
}
