package advice

import "fmt"

// maxGroupName is the length of the longest name that a group may have.
const maxGroupName = 63

// RestoreBeside returns the command that restores a group's files under another name. That has a prefix,
// so that roles with a pattern such as bank* don't reach it. The default of three copies fails while nodes are lost.
func RestoreBeside(group, files string) string {
	return fmt.Sprintf("lockstep restore %s --group %.*s --copies 1", files, maxGroupName, "lost-"+group)
}

// RestoreInstead returns the commands that replace a group with its backup. They check that first.
func RestoreInstead(group, files string) string {
	return fmt.Sprintf("lockstep backup verify %[2]s && lockstep group delete %[1]s --drops=allow && "+
		"lockstep restore %[2]s --group %[1]s --with-settings --copies 1",
		group, files)
}
