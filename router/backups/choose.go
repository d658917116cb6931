package backups

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
)

// OfOneGroup selects the files to restore as the group target. The pattern bank-* means the
// backups of bank, although it also matches those of bank-noon. skipped names such other groups.
func OfOneGroup(all []*File, target string) (files []*File, skipped []string, err error) {
	// If a shell has expanded the pattern, the shortest name is the only hint at what it was.
	shortest := ""
	for _, f := range all {
		if g := f.group(); g != "" && (shortest == "" || len(g) < len(shortest)) {
			shortest = g
		}
	}
	for _, f := range all {
		prefix := f.prefix
		if !f.matched {
			prefix = shortest + "-"
		}
		switch g := f.group(); {
		case !extends(g, prefix, shortest):
			files = append(files, f)
		case !f.matched && g == target:
			return nil, nil, fmt.Errorf("the files are backups of %s and of %s: name those of one group with a pattern in quotes, such as '%s'", shortest, g, f.pattern(shortest))
		case !slices.Contains(skipped, g):
			skipped = append(skipped, g)
		}
	}
	if len(files) == 0 && len(skipped) > 0 {
		return nil, nil, fmt.Errorf("there is no backup of %s; for those of %s write '%s'", strings.TrimSuffix(all[0].prefix, "-"), skipped[0], all[0].pattern(skipped[0]))
	}
	return files, skipped, nil
}

// extends reports whether a pattern's prefix matches a group only because its name begins like
// that of another: bank- matches bank-noon, and bank-2 matches bank-2 as well as a date of bank.
func extends(group, prefix, shortest string) bool {
	return strings.HasPrefix(group, prefix) && (strings.HasSuffix(prefix, "-") || strings.HasPrefix(prefix, shortest+"-"))
}

// group returns the group in the file's name; it is empty if no node chose that name.
func (f *File) group() string {
	b, _ := read(filepath.Base(f.name))
	return b.Group
}

// pattern returns the pattern for a group's backups next to this file.
func (f *File) pattern(group string) string {
	dir, _ := filepath.Split(f.name)
	return dir + group + "-*"
}

// WholeUpTo reports whether a file has a whole state from the given run or an earlier one.
func WholeUpTo(name string, run uint64) bool {
	b, ok := read(name)
	return ok && !b.Log && b.run <= run
}
