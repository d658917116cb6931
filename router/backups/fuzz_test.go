package backups

import (
	"path/filepath"
	"slices"
	"strings"
	"testing"
)

// Other programs write to the same folder or bucket, so a file can have any name.
func FuzzName(f *testing.F) {
	f.Add("bank-20260301T120000Z-e1-r7.lockstep")
	f.Add("bank-noon-20260301T120000Z-e1-r7-c0123456789abcdef-s12-log.lockstep")
	f.Add("bank-20260301T120000Z-e1-r99999999999999999999.lockstep")
	f.Fuzz(func(t *testing.T, name string) {
		b, ok := read(name)
		if !ok {
			return
		}
		write := FileName
		if b.Log {
			write = LogName
		}
		again, ok := read(write(b.Owner, b.Group, b.Time, 1, b.run))
		if again.Name = name; !ok || again != b {
			t.Errorf("%q is read as %+v, and that as %+v", name, b, again)
		}
	})
}

// A restore takes each file that it was given, or names the file's group as skipped.
func FuzzOfOneGroup(f *testing.F) {
	f.Add("bank bank-noon bank-2", "bank-", "bank", true)
	f.Add("bank bank-noon", "", "copy", false)
	f.Fuzz(func(t *testing.T, groups, prefix, target string, matched bool) {
		var all []*File
		for group := range strings.FieldsSeq(groups) {
			all = append(all, &File{name: filepath.Join("backups", group+"-20260301T120000Z-e1-r7.lockstep"), prefix: prefix, matched: matched})
		}
		files, skipped, err := OfOneGroup(all, target)
		for _, file := range all {
			if err == nil && slices.Contains(files, file) == slices.Contains(skipped, file.group()) {
				t.Errorf("%s: %d files were taken, and %q skipped", file.name, len(files), skipped)
			}
		}
	})
}
