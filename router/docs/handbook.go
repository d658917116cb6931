package docs

import (
	_ "embed"
	"regexp"
	"strings"
)

//go:embed handbook.md
var handbook string

var (
	heading   = regexp.MustCompile(`(?m)^(#+) (.+)$`)
	reference = regexp.MustCompile(`\[([^\]]+)\]\(#([^)]+)\)`)
	hidden    = regexp.MustCompile(`(?s)<!--.*?-->\n`)
)

// Section returns the handbook section with this heading, followed by those that it links to.
func Section(name string) (string, bool) {
	text, ok := section(name)
	if !ok {
		return "", false
	}
	all := []string{text}
	for _, m := range reference.FindAllStringSubmatch(text, -1) {
		if more, ok := section(m[1]); ok && !strings.Contains(strings.Join(all, ""), more) {
			all = append(all, more)
		}
	}
	plain := reference.ReplaceAllString(strings.Join(all, "\n"), "$1")
	return hidden.ReplaceAllString(plain, ""), true
}

// section returns the text from a heading to the next one of the same or a higher level.
func section(name string) (string, bool) {
	headings := heading.FindAllStringSubmatchIndex(handbook, -1)
	for i, h := range headings {
		if handbook[h[4]:h[5]] != name {
			continue
		}
		end := len(handbook)
		for _, next := range headings[i+1:] {
			if next[3]-next[2] <= h[3]-h[2] {
				end = next[0]
				break
			}
		}
		return strings.TrimRight(handbook[h[0]:end], "\n") + "\n", true
	}
	return "", false
}
