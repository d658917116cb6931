package file

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"

	"lockstep/engine/access"
	"lockstep/engine/program"
)

// CheckPath says what is wrong with a path, or returns "". Proxies and HTTP libraries rewrite empty
// segments and dots, so such a path could name another file than the caller meant.
func CheckPath(path string) string {
	switch {
	case len(path) > MaxPathBytes:
		return fmt.Sprintf("a path has at most %d bytes", MaxPathBytes)
	case !utf8.ValidString(path) || strings.ContainsFunc(path, unicode.IsControl):
		return "a path is UTF-8 text without control characters"
	}
	for segment := range strings.SplitSeq(path, "/") {
		if segment == "" || segment == "." || segment == ".." {
			return `a path is names with single slashes between them, such as invoices/7.pdf; "." and ".." are no names`
		}
	}
	return ""
}

// Folder returns the first segment of a path or prefix that has several, and otherwise "". Quotas
// and retention are set for such folders.
func Folder(path string) string {
	if folder, _, ok := strings.Cut(path, "/"); ok {
		return folder
	}
	return ""
}

// checkVersion checks an upload below access.Versions, whose state includes its last data. A file there
// can be removed, but never changes or expires.
func (u *pending) checkVersion(finishes bool) error {
	name := u.path[strings.LastIndexByte(u.path, '/')+1:]
	const rule = "the last name of a path below " + access.Versions + " is the SHA-256 of its content"
	switch {
	case u.RetainMillis > 0:
		return abort(program.CodeInvalid, "files below %s have no retention; give none, and set none for that folder under file_folders", access.Versions)
	case len(name) != len(Hash{}.String()) || strings.Trim(name, "0123456789abcdef") != "":
		return abort(program.CodeInvalid, "%s; use lockstep task deploy, or another folder", rule)
	}
	if sum := sumOf(u.State.resume()).String(); finishes && sum != name {
		return abort(CodeChecksum, "%s, and this content has %s", rule, sum)
	}
	return nil
}

// IsVersion reports whether a file keeps the rules of checkVersion, as one from an older format may not.
func (f *File) IsVersion() bool {
	return f.ExpiresMillis == 0 && strings.HasSuffix(f.Path, "/"+f.SHA256.String())
}
