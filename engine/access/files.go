package access

import (
	"cmp"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/prose"
	"lockstep/engine/schema/tree"
	"lockstep/engine/value"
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
	return j.guards && j.table.Restricts(who) && strings.HasPrefix(path, Versions) && !slices.Contains(j.table.RolesOf(who), Admin)
}

// reserved reports whether a request changes a file that Reserves covers. Only operations use files.
func (j *Judge) reserved(rq *Request) bool {
	return rq.Program.Operation != nil && slices.ContainsFunc(rq.Program.Uses(), func(use program.Use) bool {
		return use.Right == program.FileWrite && j.Reserves(rq.Who, use.File)
	})
}

// FileRules lists the folders whose paths a role permits; All stands for every path. The
// right to write includes reading and removing.
type FileRules struct {
	Read  []string `json:"read,omitempty"`
	Write []string `json:"write,omitempty"`
	// When is a condition on the caller and on lookups, for all prefixes; empty: always.
	When string `json:"when,omitempty"`
}

func readFileRules(at tree.Cursor, conditions *int) (r FileRules) {
	if !at.Here() || !at.Object(nil, "read", "write", "when") {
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
	r = FileRules{Read: prefixes(at.Field("read")), Write: prefixes(at.Field("write")), When: readWhen(at.Field("when"), conditions)}
	if r.When != "" && r.Empty() {
		at.Fail(tree.Invalid, "the condition is for no files: list prefixes under read or write")
	}
	return r
}

// Empty reports whether the rules permit nothing.
func (r FileRules) Empty() bool { return len(r.Read)+len(r.Write) == 0 }

// asFolder returns a prefix with a slash at its end, so that clinics/1 doesn't cover clinics/10.
func asFolder(prefix string) string {
	if prefix == All || strings.HasSuffix(prefix, "/") {
		return prefix
	}
	return prefix + "/"
}

// in returns the rules as a language reads them. Only a role that an earlier release has stored can lack
// a slash. In earlier languages its prefix stays plain text, because their logs must replay.
func (r FileRules) in(language uint32) FileRules {
	if language < lang.SafetyVersion {
		return r
	}
	folders := func(prefixes []string) (all []string) {
		for _, prefix := range prefixes {
			all = append(all, asFolder(prefix))
		}
		return all
	}
	return FileRules{Read: folders(r.Read), Write: folders(r.Write), When: r.When}
}

// callerMark begins a segment of a prefix that stands for the user or a claim.
const callerMark = "{caller."

// Personal reports whether a prefix has the user or a claim.
func (r FileRules) Personal() bool {
	return slices.ContainsFunc(slices.Concat(r.Read, r.Write), func(prefix string) bool { return strings.Contains(prefix, callerMark) })
}

// personalSegment has the name of a claim in its group.
var personalSegment = regexp.MustCompile(`^\{caller\.(?:user|claims\.(\w+))\}$`)

// fileRules returns the role's prefixes for its user. There are none unless the role's condition holds.
func (p *Pass) fileRules(r *rights) FileRules {
	switch {
	case p.lacksFiles(r):
		return FileRules{}
	case r.personal:
		return r.files.of(r.user)
	}
	return r.files
}

func (p *Pass) lacksFiles(r *rights) bool {
	return r.files.When != "" && (r.filesWhen == nil || !p.holds(r.filesWhen))
}

// WithLookups returns a judge for one goroutine. Without it, a condition on files that needs a lookup
// permits nothing. Check Lookups.Err after each question.
func (j *Judge) WithLookups(l *Lookups) *Judge {
	own := *j
	own.lookups = l
	return &own
}

// filePass returns a pass for the conditions on files outside of a program.
func (j *Judge) filePass(who Who) *Pass {
	c, _ := j.Find(who)
	return j.passFor(&Request{Who: who, Meter: &lang.Meter{Limit: program.CostLimit}, Lookups: j.lookups}, c)
}

// fileRulesAt returns the prefixes of all roles of a caller.
func (j *Judge) fileRulesAt(who Who, nowMillis int64) (all FileRules) {
	p := j.filePass(who)
	for _, r := range j.rightsAt(who, nowMillis) {
		own := p.fileRules(r)
		all.Read, all.Write = append(all.Read, own.Read...), append(all.Write, own.Write...)
	}
	return all
}

// of returns the rules for a user. It leaves out the prefixes for which that lacks a value.
func (r FileRules) of(u User) FileRules {
	expand := func(prefixes []string) (all []string) {
		for _, prefix := range prefixes {
			if own, ok := personalPrefix(prefix, u.segment); ok {
				all = append(all, own)
			}
		}
		return all
	}
	return FileRules{Read: expand(r.Read), Write: expand(r.Write)}
}

// personalPrefix replaces whole segments. A slash must follow each, or ann would reach the files of anna.
func personalPrefix(prefix string, segment func(claim string) string) (string, bool) {
	parts := strings.Split(prefix, "/")
	for i, part := range parts {
		if !strings.Contains(part, callerMark) {
			continue
		}
		m := personalSegment.FindStringSubmatch(part)
		if m == nil || i == len(parts)-1 {
			return "", false
		}
		if parts[i] = segment(m[1]); parts[i] == "" {
			return "", false
		}
	}
	return strings.Join(parts, "/"), true
}

// segment returns a claim, or else the user's name, as one segment of a path. It is empty if that is no text or int.
func (u User) segment(claim string) string {
	text := u.Name
	if claim != "" {
		switch v, _ := program.WithUser(program.Caller("", nil), "", u.Claims).Field(3).MapGet(value.OfString(claim)); v.Kind() {
		case value.String:
			text = v.Str()
		case value.Int:
			text = strconv.FormatInt(v.Int(), 10)
		default:
			return ""
		}
	}
	return strings.NewReplacer("%", "%25", "/", "%2F").Replace(text)
}

// placeholder has the first name in braces in its first group, and a dot after it in its second.
var placeholder = regexp.MustCompile(`\{\s*(\w+)(\.?)[^{}/]*\}`)

// mistaken reports whether literal text was clearly meant to stand for something. Other braces are part of a path.
func (r *Role) mistaken(literal string) bool {
	return slices.ContainsFunc(placeholder.FindAllStringSubmatch(literal, -1), func(m []string) bool {
		_, isLookup := r.Lookups[m[1]]
		return m[1] == program.CallerName || m[0] == "{user}" || m[2] != "" && (isLookup || m[1] == "claims")
	})
}

// checkPrefixes reports the prefixes that can't work for any user. Languages without users accept all other braces.
func (r *Role) checkPrefixes(files tree.Cursor, env *lang.Env) {
	for _, at := range slices.Concat(files.Field("read").Elements(), files.Field("write").Elements()) {
		if literal, ok := personalPrefix(at.Node.Text, func(string) string { return "any" }); !ok || env.Version() >= lang.UpkeepVersion && r.mistaken(literal) {
			at.Fail(tree.Invalid, "write {caller.user} or {caller.claims.NAME} as a whole segment with a slash after it, as in avatars/{caller.user}/")
		} else if strings.Contains(at.Node.Text, callerMark) && env.Version() < lang.UpkeepVersion {
			at.Fail(tree.Invalid, "a prefix with the user or a claim needs language %d: run lockstep schema upgrade", lang.UpkeepVersion)
		}
	}
}

// permit reports whether the rules permit all paths that begin with path.
func (r FileRules) permit(path string, writes bool) bool {
	covers := func(prefix string) bool { return prefix == All || strings.HasPrefix(path, prefix) }
	return slices.ContainsFunc(r.Write, covers) || !writes && slices.ContainsFunc(r.Read, covers)
}

// FileRefusal says which permission for files a caller lacks.
func (j *Judge) FileRefusal(who Who, nowMillis int64, writes bool) string {
	return j.filePass(who).fileRefusal(who, j.rightsAt(who, nowMillis), writes)
}

// FileRefusal is [Judge.FileRefusal] for a caller without a user.
func FileRefusal(caller string, writes bool) string {
	return new(Pass).fileRefusal(Who{Name: caller}, nil, writes)
}

// fileRefusal tells a user its prefixes. For other callers, the text is in earlier logs and must stay.
func (p *Pass) fileRefusal(who Who, list []*rights, writes bool) string {
	refusal, right := who.Name+" may not read everything at this path", "read"
	if writes {
		refusal, right = who.Name+" may not write this path", "write"
	}
	if slices.ContainsFunc(list, p.lacksFiles) {
		refusal += ": the condition under files.when in its role doesn't hold"
	}
	var prefixes []string
	for _, r := range list {
		if prefixes = append(prefixes, r.files.Write...); !writes {
			prefixes = append(prefixes, r.files.Read...)
		}
	}
	u := who.User()
	if u.Name == "" || prefixes == nil {
		return refusal + "; it needs a role with files: {" + right + ": [PREFIX]}"
	}
	for i, prefix := range prefixes[:min(len(prefixes), shownPrefixes)] {
		prefixes[i] = u.describe(prefix)
	}
	if len(prefixes) > shownPrefixes {
		prefixes = append(prefixes[:shownPrefixes], "…")
	}
	return refusal + "; its prefixes are " + strings.Join(prefixes, ", ")
}

// describe quotes a prefix as it applies to the user, or says which claim it lacks.
func (u User) describe(prefix string) string {
	var last string
	own, ok := personalPrefix(prefix, func(claim string) string { last = claim; return u.segment(claim) })
	if !ok && u.segment(last) == "" {
		return prose.Sprintf("%.*q (but the session has no text or int in the claim %s)", shownPrefixLength, prefix, last)
	}
	return prose.Sprintf("%.*q", shownPrefixLength, cmp.Or(own, prefix))
}

// ReadsFiles reports whether a caller may read all files whose paths have a prefix. A prefix that is
// shorter than Versions doesn't cover those.
func (j *Judge) ReadsFiles(who Who, nowMillis int64, prefix string) bool {
	if j.Reserves(who, prefix) {
		return false
	}
	return j.Free(who, nowMillis) || j.fileRulesAt(who, nowMillis).permit(prefix, false)
}

// WritableFiles returns a test for the paths that a caller may write, or nil if none has a prefix.
func (j *Judge) WritableFiles(who Who, nowMillis int64, prefix string) func(path string) bool {
	if j.Reserves(who, prefix) {
		return nil
	}
	if j.Free(who, nowMillis) {
		return func(path string) bool { return !j.Reserves(who, path) }
	}
	all := j.fileRulesAt(who, nowMillis)
	if !all.permit(prefix, true) && !slices.ContainsFunc(all.Write, func(rule string) bool { return strings.HasPrefix(rule, prefix) }) {
		return nil
	}
	return func(path string) bool { return all.permit(path, true) && !j.Reserves(who, path) }
}
