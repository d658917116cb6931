package access

import (
	"slices"
	"strings"

	"lockstep/engine/program"
	"lockstep/engine/schema/tree"
)

// Versions begins the paths of the versions of deployed tasks. From format 7 on, only admins use them,
// whatever a role says: a writer could remove what a failover needs, and a reader would see the values
// of a task's variables.
const Versions = "$tasks/"

// VersionsRefusal says why a caller may not use a path below Versions.
func VersionsRefusal(caller string) string {
	return caller + " may not use files below " + Versions + ", which are the versions of deployed tasks; that needs the role admin"
}

// Reserves reports whether a path or prefix is below Versions, and the caller is no admin.
func (j *Judge) Reserves(who Who, path string) bool {
	return j.guards && j.table.On && strings.HasPrefix(path, Versions) && !slices.Contains(j.table.RolesOf(who), Admin)
}

// reserved reports whether a request changes a file that Reserves covers. Only operations use files.
func (j *Judge) reserved(rq *Request) bool {
	return rq.Program.Operation != nil && slices.ContainsFunc(rq.Program.Uses(), func(use program.Use) bool {
		return use.Right == program.FileWrite && j.Reserves(rq.Who, use.File)
	})
}

// FileRules lists the beginnings of the paths that a role permits; All stands for every path. The
// right to write includes reading and removing.
type FileRules struct {
	Read  []string `json:"read,omitempty"`
	Write []string `json:"write,omitempty"`
}

func readFileRules(at tree.Cursor) (r FileRules) {
	if !at.Here() || !at.Object(nil, "read", "write") {
		return r
	}
	prefixes := func(list tree.Cursor) (all []string) {
		for _, e := range few(list) {
			prefix, ok := e.Text()
			if ok && prefix != All && (prefix == "" || prefix[0] == '/' || strings.Contains(prefix, All)) {
				e.Fail(tree.Invalid, `write the beginning of paths, such as invoices/, or "*" for all files`)
			}
			all = append(all, prefix)
		}
		return all
	}
	return FileRules{Read: prefixes(at.Field("read")), Write: prefixes(at.Field("write"))}
}

// Empty reports whether the rules permit nothing.
func (r FileRules) Empty() bool { return len(r.Read)+len(r.Write) == 0 }

// permit reports whether the rules permit all paths that begin with path.
func (r FileRules) permit(path string, writes bool) bool {
	covers := func(prefix string) bool { return prefix == All || strings.HasPrefix(path, prefix) }
	return slices.ContainsFunc(r.Write, covers) || !writes && slices.ContainsFunc(r.Read, covers)
}

// FileRefusal says which permission for files a caller lacks.
func FileRefusal(caller string, writes bool) string {
	if writes {
		return caller + " may not write this path; it needs a role with files: {write: [PREFIX]}"
	}
	return caller + " may not read everything at this path; it needs a role with files: {read: [PREFIX]}"
}

// ReadsFiles reports whether a caller may read all files whose paths have a prefix. A prefix that is
// shorter than Versions doesn't cover those.
func (j *Judge) ReadsFiles(who Who, nowMillis int64, prefix string) bool {
	if j.Reserves(who, prefix) {
		return false
	}
	return j.Free(who, nowMillis) || slices.ContainsFunc(j.rightsAt(who, nowMillis), func(r *rights) bool { return r.files.permit(prefix, false) })
}

// WritableFiles returns a test for the paths that a caller may write, or nil if none has a prefix.
func (j *Judge) WritableFiles(who Who, nowMillis int64, prefix string) func(path string) bool {
	if j.Reserves(who, prefix) {
		return nil
	}
	if j.Free(who, nowMillis) {
		return func(path string) bool { return !j.Reserves(who, path) }
	}
	var all FileRules
	for _, r := range j.rightsAt(who, nowMillis) {
		all.Write = append(all.Write, r.files.Write...)
	}
	if !all.permit(prefix, true) && !slices.ContainsFunc(all.Write, func(rule string) bool { return strings.HasPrefix(rule, prefix) }) {
		return nil
	}
	return func(path string) bool { return all.permit(path, true) && !j.Reserves(who, path) }
}
