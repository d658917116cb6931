package programs

import (
	"errors"
	"fmt"
	"io"
	"maps"
	"path"
	"slices"
	"strings"
)

const (
	// MaxBytes and MaxEntries limit an unpacked archive. A virtualenv with PyTorch has about 6 GiB, and a
	// large node_modules 150,000 entries.
	MaxBytes   = 16 << 30
	MaxEntries = 300_000
	// maxPathBytes and maxNameBytes are the limits of macOS, and maxLinks that of Linux.
	maxPathBytes = 1024
	maxNameBytes = 255
	maxLinks     = 40
	// maxListedBytes limits all paths together, because the listing is in memory.
	maxListedBytes = 64 << 20
)

var errManyEntries = fmt.Errorf("the archive has more than %d entries, or %d MiB of paths: leave out what the program doesn't need to run", MaxEntries, maxListedBytes>>20)

// listing is what an archive leaves on disk.
type listing struct {
	archive string
	entries map[string]entry // by path; the parents of each are folders
	bytes   int64

	members, implied, listedBytes int
}

// entry is a folder, a file or a symbolic link. Hard links are files with the same member.
type entry struct {
	kind       kind
	executable bool
	form       form
	member     int // the position of its content in the archive, from 1
	target     string
}

// list reads a whole archive, and returns an error unless it can be unpacked safely.
func list(content io.ReaderAt, size int64, archive string) (*listing, error) {
	l := &listing{archive: archive, entries: map[string]entry{".": {kind: kindFolder}}}
	head := make([]byte, headBytes)
	if err := walk(content, size, archive, func(m *member) error { return l.add(m, head) }); err != nil {
		return nil, err
	}
	for _, name := range l.paths() {
		if e := l.entries[name]; e.kind == kindSymlink {
			if _, err := l.resolve(name); err != nil {
				return nil, fmt.Errorf("the link %q to %q %w", name, e.target, err)
			}
		}
	}
	return l, nil
}

// paths returns all paths, each after its parents.
func (l *listing) paths() []string { return slices.Sorted(maps.Keys(l.entries)) }

func (l *listing) add(m *member, head []byte) error {
	name, err := cleanName(m.name)
	if err != nil {
		return err
	}
	if m.size > MaxBytes-l.bytes {
		return fmt.Errorf("the archive unpacks to more than %d GiB: keep large data in the group's files", MaxBytes>>30)
	}
	l.members, l.bytes = l.members+1, l.bytes+m.size
	if err := l.count(name + m.target); err != nil {
		return err
	}
	e := entry{kind: m.kind, member: l.members}
	switch m.kind {
	case kindDevice:
		return fmt.Errorf("%q is a device, a pipe or a socket: leave it out of the archive", name)
	case kindSymlink:
		e.target = strings.Clone(m.target)
	case kindHardLink:
		target, _ := cleanName(m.target)
		if e = l.entries[target]; e.kind == kindFolder { // or missing
			return fmt.Errorf("the hard link %q leads to %q, which is no earlier file of the archive: pack it with tar --hard-dereference", name, m.target)
		}
	case kindFile:
		if head, err = readHead(m.content, head); err == nil {
			_, err = io.Copy(io.Discard, m.content) // which checks its length and checksum
		}
		if err != nil {
			return damaged(l.archive, err)
		}
		// macOS stores the attributes of x in ._x, which a program would take for one of its files.
		if strings.HasPrefix(path.Base(name), "._") && hasPrefix(head, "\x00\x05\x16\x07") {
			return nil
		}
		e.form = formOf(head)
		e.executable = m.executable && !m.modeless || m.modeless && e.form != formData
	}
	if top, _, _ := strings.Cut(name, "/"); top == "__MACOSX" {
		return nil
	}
	return l.put(strings.Clone(name), e)
}

func (l *listing) count(text string) error {
	if l.listedBytes += len(text); l.members+l.implied > MaxEntries || l.listedBytes > maxListedBytes {
		return errManyEntries
	}
	return nil
}

// put adds an entry and its parents. The last of several with one path counts, as with tar.
func (l *listing) put(name string, e entry) error {
	if old, ok := l.entries[name]; ok && (old.kind == kindFolder) != (e.kind == kindFolder) {
		return fmt.Errorf("the archive has %q both as a folder and as a file or link: pack it again", name)
	}
	l.entries[name] = e
	for dir := path.Dir(name); ; dir = path.Dir(dir) {
		if parent, ok := l.entries[dir]; ok && parent.kind == kindFolder {
			return nil
		} else if ok {
			return fmt.Errorf("the archive has %q below the file or link %q: pack the folder that really contains it", name, dir)
		}
		l.entries[dir] = entry{kind: kindFolder}
		l.implied++
		if err := l.count(dir); err != nil {
			return err
		}
	}
}

// cleanName returns a member's path within the folder.
func cleanName(name string) (string, error) {
	parts := strings.Split(name, "/")
	switch {
	case len(name) > maxPathBytes || slices.ContainsFunc(parts, func(p string) bool { return len(p) > maxNameBytes }):
		return "", fmt.Errorf("the path %.80q is too long: it may have %d bytes, and each name in it %d", name, maxPathBytes, maxNameBytes)
	case strings.ContainsRune(name, 0):
		return "", fmt.Errorf("the path %q has a NUL byte: pack the archive again", name)
	case isAbsolute(name) || slices.Contains(parts, ".."):
		return "", fmt.Errorf("the path %q leads outside the program's folder: pack it from within, as tar -C FOLDER does", name)
	}
	return path.Clean(name), nil
}

// isAbsolute reports whether a path is absolute on any system.
func isAbsolute(name string) bool {
	return strings.HasPrefix(name, "/") || strings.HasPrefix(name, `\`) || len(name) > 2 && name[1] == ':' && (name[2] == '/' || name[2] == '\\')
}

// These continue a sentence about a link.
var (
	errOutside = errors.New("leads outside the program's folder: pack the file itself (tar --dereference, or python -m venv --copies)")
	errNowhere = errors.New("can't be followed: remove it, or correct its target")
)

// resolve follows all links in a path as the system would. The result need not exist.
func (l *listing) resolve(name string) (string, error) {
	at, rest := ".", strings.Split(name, "/")
	for links := 0; len(rest) > 0; {
		part := rest[0]
		rest = rest[1:]
		if part == ".." && at == "." {
			return "", errOutside
		}
		// On a disk that ignores case, a name that is missing here may be a link.
		if _, known := l.entries[at]; part == ".." && !known {
			return "", errNowhere
		}
		next := path.Join(at, part)
		e := l.entries[next]
		switch {
		case e.kind != kindSymlink:
			at = next
		case isAbsolute(e.target):
			return "", errOutside
		case links == maxLinks || e.target == "" || len(e.target) > maxPathBytes || strings.ContainsAny(e.target, "\\\x00"):
			return "", errNowhere
		default:
			links, rest = links+1, append(strings.Split(e.target, "/"), rest...)
		}
	}
	return at, nil
}

// find returns the entry that a path leads to.
func (l *listing) find(name string) (entry, bool) {
	name, err := l.resolve(name)
	e, ok := l.entries[name]
	return e, ok && err == nil
}
