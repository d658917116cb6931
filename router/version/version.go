package version

import (
	"runtime/debug"
	"strings"
)

// release is the version of a program that was built without a Git repository.
const release = "0.2.0"

// linked is set by the linker.
var linked string

// String returns the version, without a leading "v".
func String() string {
	if linked != "" {
		return linked
	}
	if info, ok := debug.ReadBuildInfo(); ok {
		if v, ok := strings.CutPrefix(info.Main.Version, "v"); ok {
			return v
		}
	}
	return release
}
