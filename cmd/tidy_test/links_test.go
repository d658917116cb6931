package tidy

import (
	"os"
	"path"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

var (
	link         = regexp.MustCompile(`\[[^\]]*\]\(<?([^)\s>]+)>?(?:\s+"[^"]*")?\)`)
	heading      = regexp.MustCompile(`(?m)^#{1,6}\s+(.+?)\s*#*\s*$`)
	fence        = regexp.MustCompile("(?ms)^\\s*```.*?^\\s*```")
	testName     = regexp.MustCompile(`\bTest[A-Z]\w+`)
	linkedName   = regexp.MustCompile("\\[`(\\w+(?:\\.\\w+)?)`\\]\\(([^)#]+\\.go)\\)")
	documentName = regexp.MustCompile(`[\w./-]*\w\.md\b`)
	unslug       = regexp.MustCompile(`[^\p{L}\p{N}\- _]`)
)

// A relative link in a document leads to an existing file, and to an existing heading in it.
func TestLinksLeadSomewhere(t *testing.T) {
	for _, name := range files(t) {
		if !strings.HasSuffix(name, ".md") {
			continue
		}
		text := fence.ReplaceAllString(read(t, name), "")
		for _, m := range link.FindAllStringSubmatch(text, -1) {
			target := m[1]
			if strings.Contains(target, "://") || strings.HasPrefix(target, "mailto:") {
				continue
			}
			file, anchor, _ := strings.Cut(target, "#")
			if file == "" {
				file = path.Base(name)
			}
			file = path.Join(path.Dir(name), file)
			if _, err := os.Stat(filepath.Join(root, filepath.FromSlash(file))); err != nil {
				t.Errorf("%s: the link %s leads to a missing file", name, target)
				continue
			}
			if anchor != "" && strings.HasSuffix(file, ".md") && !anchors(read(t, file))[anchor] {
				t.Errorf("%s: the link %s leads to a heading that is missing in %s", name, target, file)
			}
		}
	}
}

// If a document links the name of a function, type or constant to a Go file, the file declares it.
func TestLinkedNamesAreDeclared(t *testing.T) {
	declared := map[string]map[string]bool{}
	for _, s := range sources(t) {
		declared[s.name] = s.declares()
	}
	for _, name := range files(t) {
		if !strings.HasSuffix(name, ".md") {
			continue
		}
		for _, m := range linkedName.FindAllStringSubmatch(read(t, name), -1) {
			if file := path.Join(path.Dir(name), m[2]); !strings.HasSuffix(m[1], ".go") && !declared[file][m[1]] {
				t.Errorf("%s: %s does not declare %s", name, file, m[1])
			}
		}
	}
}

// If a comment names a document, the document is in the repository.
func TestDocumentsThatCommentsNameExist(t *testing.T) {
	all := files(t)
	exists := func(document string) bool {
		return slices.ContainsFunc(all, func(name string) bool { return strings.HasSuffix("/"+name, "/"+document) })
	}
	for _, s := range sources(t) {
		for _, group := range s.file.Comments {
			for _, document := range documentName.FindAllString(group.Text(), -1) {
				if !exists(strings.TrimLeft(document, "./")) {
					t.Errorf("%s:%d: a comment names %s, which is not in the repository: write the reason here instead", s.name, s.line(group), document)
				}
			}
		}
	}
}

// anchors returns the anchors of a document's headings.
func anchors(text string) map[string]bool {
	names := map[string]bool{}
	for _, m := range heading.FindAllStringSubmatch(fence.ReplaceAllString(text, ""), -1) {
		slug := unslug.ReplaceAllString(strings.ToLower(m[1]), "")
		names[strings.ReplaceAll(slug, " ", "-")] = true
	}
	return names
}

// If a document names a test, the test exists.
func TestTestsThatDocumentsNameExist(t *testing.T) {
	var tests strings.Builder
	for _, name := range files(t) {
		if strings.HasSuffix(name, "_test.go") {
			tests.WriteString(read(t, name))
		}
	}
	for _, name := range files(t) {
		if !strings.HasSuffix(name, ".md") {
			continue
		}
		for _, test := range testName.FindAllString(read(t, name), -1) {
			if test != "TestSlow" && !strings.Contains(tests.String(), "func "+test+"(") { // that is only a prefix
				t.Errorf("%s names the test %s, which does not exist", name, test)
			}
		}
	}
}
