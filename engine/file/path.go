package file

import (
	"fmt"
	"strings"
	"unicode"
	"unicode/utf8"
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
