package programs

import (
	"errors"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strings"
	"syscall"
	"time"

	"lockstep/txlog/system"
)

// Only the node's user needs a program. These modes have no setuid bit.
const (
	fileMode       = 0o640
	executableMode = 0o750
)

// unpack writes a listed program to an empty folder. Symbolic links come last, so nothing is written
// through one.
func (l *listing) unpack(content io.ReaderAt, size int64, folder string) error {
	root, err := os.OpenRoot(folder)
	if err != nil {
		return err
	}
	defer root.Close()
	files, links := map[int][]string{}, []string{}
	for _, name := range l.paths() {
		switch e := l.entries[name]; {
		case !filepath.IsLocal(name) || runtime.GOOS == "windows" && strings.Contains(name, `\`):
			return unable("the program has the file %q, a name that this node's system doesn't allow", name)
		case e.kind == kindFile:
			files[e.member] = append(files[e.member], name)
		case e.kind == kindSymlink:
			links = append(links, name)
		case name != ".":
			if err := root.Mkdir(name, executableMode); err != nil {
				return notCreated(name, err)
			}
		}
	}
	position := 0
	write := func(m *member) error {
		position++
		return l.writeFiles(root, files[position], m)
	}
	if l.archive == "" {
		err = write(&member{content: io.NewSectionReader(content, 0, size)})
	} else {
		err = walk(content, size, l.archive, write)
	}
	for i := 0; err == nil && i < len(links); i++ {
		err = notCreated(links[i], root.Symlink(filepath.FromSlash(l.entries[links[i]].target), links[i]))
	}
	return err
}

// writeFiles writes a member under the first name, and links the others to it.
func (l *listing) writeFiles(root *os.Root, names []string, m *member) error {
	if len(names) == 0 {
		return nil
	}
	first, mode := names[0], fs.FileMode(fileMode)
	if l.entries[first].executable {
		mode = executableMode
	}
	f, err := root.OpenFile(first, os.O_WRONLY|os.O_CREATE|os.O_EXCL, mode)
	if err != nil {
		return notCreated(first, err)
	}
	if _, err = io.Copy(system.SyncInPieces(f), m.content); err == nil && mode == executableMode {
		err = closeExecutable(root, first, f)
	} else {
		err = errors.Join(err, f.Close())
	}
	// Python compares the times of sources with those in its caches.
	if err == nil && m.modified.After(time.Unix(0, 0)) {
		err = root.Chtimes(first, time.Time{}, m.modified)
	}
	for i := 1; err == nil && i < len(names); i++ {
		err = notCreated(names[i], root.Link(first, names[i]))
	}
	return err
}

// notCreated explains why a path of the listing was not created. It tells lasting faults from others.
func notCreated(name string, err error) error {
	errno, _ := errors.AsType[syscall.Errno](err)
	_, isLink := errors.AsType[*os.LinkError](err)
	switch {
	case errors.Is(err, fs.ErrExist):
		return unable("the program has %q and a name that differs only in case or accents, which this node's disk can't tell apart", name)
	case isLink && (errno == syscall.EPERM || errno == syscall.EMLINK || errors.Is(err, errors.ErrUnsupported) || runtime.GOOS == "windows" && slices.Contains(noLinksOnWindows, errno)):
		return unable("this node can't create the program's link %q (%v): pack a copy instead, or allow links and restart the node", name, errno)
	case errno == syscall.ENAMETOOLONG || errno == syscall.EILSEQ || errno == syscall.EINVAL:
		return unable("the program has the file %q, a name that this node's disk doesn't allow", name)
	}
	return err
}

// noLinksOnWindows has ERROR_INVALID_FUNCTION, as on FAT, and ERROR_PRIVILEGE_NOT_HELD.
var noLinksOnWindows = []syscall.Errno{1, 1314}
