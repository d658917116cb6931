package policy

import (
	"fmt"
	"strings"

	"lockstep/engine/schema/tree"
)

// maxTaskName is the length of the longest name that a task can have.
const maxTaskName = 63

// maxPushName is longer, because a push task has the names of a topic and a consumer.
const maxPushName = 255

// neverMatches returns why no task can ever match a name or pattern, or an empty string.
func neverMatches(pattern string) string {
	var why string
	switch lower := strings.ToLower(pattern); {
	case pattern == "" || KindOf(pattern) == KindPush:
		return ""
	case strings.Contains(pattern, "/"):
		why = "task names contain no '/'; select groups with the field groups"
	case pattern[0] >= '0' && pattern[0] <= '9':
		why = "task names begin with a letter"
	case len(strings.ReplaceAll(pattern, "*", "")) > maxTaskName:
		why = fmt.Sprintf("task names have at most %d characters", maxTaskName)
	case lower != pattern:
		why = "task names are in lower case; write " + lower
	default:
		return ""
	}
	return fmt.Sprintf("%s matches no task: %s", pattern, why)
}

// readPossibleTask is readTask, but refuses what no task can match.
func readPossibleTask(f tree.Cursor) string {
	before := f.Problems.Len()
	task := readTask(f)
	if why := neverMatches(task); why != "" && f.Problems.Len() == before {
		f.Fail(tree.Invalid, "%s", why)
	}
	return task
}

// taskWarning returns a warning if a policy's task is probably a mistake. An unknown name is no
// error, because a policy may be applied before its task is defined.
func taskWarning(pattern string) string {
	if why := neverMatches(pattern); why != "" || isGlob(pattern) {
		return why
	}
	if name := BuiltinTaskLike(pattern); name != "" {
		return fmt.Sprintf("it applies only to an application's task named %s; the built-in task is %s", pattern, name)
	}
	return ""
}

// BuiltinTaskLike returns the built-in task that a name may be a typo of, or "".
func BuiltinTaskLike(task string) string {
	for _, name := range []string{TaskPrimary, TaskReader, TaskBackup, TaskVerify, TaskCopy} {
		if task != name && !isGlob(task) && oneTypo(task, name) {
			return name
		}
	}
	return ""
}

// oneTypo reports whether two words differ by at most one character, or by two swapped ones.
func oneTypo(a, b string) bool {
	for a != "" && b != "" && a[0] == b[0] {
		a, b = a[1:], b[1:]
	}
	for a != "" && b != "" && a[len(a)-1] == b[len(b)-1] {
		a, b = a[:len(a)-1], b[:len(b)-1]
	}
	return len(a) <= 1 && len(b) <= 1 || len(a) == 2 && len(b) == 2 && a[0] == b[1] && a[1] == b[0]
}

// NamesPush reports whether the policy names push tasks or their kind, which older programs don't know.
func (p *Policy) NamesPush() bool {
	return p.compares("task.kind", KindPush) || KindOf(p.Task) == KindPush
}
