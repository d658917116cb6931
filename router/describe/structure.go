package describe

import "lockstep/engine/lang"

// withKnownFields turns the literal maps in a type into objects. Package lang shows their fields
// only in the text of Type.Structure.
func withKnownFields(t lang.Type) lang.Type {
	described, err := lang.ParseStructure(t.Structure())
	if err != nil {
		return t // lang reads all that it writes, and a map without its fields is still correct
	}
	return described
}
