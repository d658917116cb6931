package programs

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"path"
	"slices"
	"strings"
)

// headBytes is how much of a script's first line Linux reads.
const headBytes = 256

// form is what the beginning of a file says about it.
type form uint8

const (
	formData form = iota
	formELF
	formMachO
	formPE
	formScript
	formWindowsText // a script that an editor on Windows has made unusable
)

func formOf(head []byte) form {
	line, _, _ := bytes.Cut(head, []byte("\n"))
	switch {
	case hasPrefix(head, "\x7fELF"):
		return formELF
	case hasPrefix(head, "\xcf\xfa\xed\xfe", "\xce\xfa\xed\xfe", "\xca\xfe\xba\xbe"):
		return formMachO
	case hasPrefix(head, "MZ"):
		return formPE
	case hasPrefix(head, "\xef\xbb\xbf#!", "\xff\xfe#\x00!"), hasPrefix(head, "#!") && bytes.HasSuffix(line, []byte("\r")):
		return formWindowsText
	case hasPrefix(head, "#!"):
		return formScript
	}
	return formData
}

// Check returns why no node could run a program, whatever its processor and system. archive is the
// result of Detect, and run the first word of the task's command. checks has those of health.run and
// verify. Such a word without a slash may be missing, because nodes may list a command of that name.
func Check(content io.ReaderAt, size int64, archive, run string, checks ...string) error {
	l, err := listProgram(content, size, archive, run)
	if err == nil {
		_, err = l.commands(run, checks, func(word string) bool { return !strings.Contains(word, "/") })
	}
	return err
}

// listProgram is list, but also for a single executable.
func listProgram(content io.ReaderAt, size int64, archive, run string) (*listing, error) {
	if archive != "" {
		return list(content, size, archive)
	}
	head, err := readHead(io.NewSectionReader(content, 0, size), make([]byte, headBytes))
	only := entry{kind: kindFile, executable: true, form: formOf(head), member: 1}
	return &listing{entries: map[string]entry{path.Clean(run): only}, bytes: size}, err
}

// commands checks the files that a task starts, and returns their paths. listed reports whether the
// node has a command of its own for a check.
func (l *listing) commands(run string, checks []string, listed func(word string) bool) (names []string, err error) {
	for i, word := range append([]string{run}, checks...) {
		name := strings.TrimPrefix(word, "./")
		e, found := l.find(name)
		inside := fs.ValidPath(name) && !strings.ContainsAny(name, `\:`)
		switch {
		case i > 0 && (word == "" || !inside || e.kind != kindFile && listed(word)):
			continue
		case !found && i > 0 && !strings.Contains(word, "/"):
			return nil, fmt.Errorf("the program has no file %s: give the path of a file in its archive, or add the command to tasks.commands", name)
		case !found && i == 0 && isInterpreter(name):
			return nil, fmt.Errorf("the program has no file %s: run the script itself, and begin it with a line such as #!/usr/bin/env %s", name, path.Base(name))
		case !found:
			return nil, l.missing(name)
		case e.kind != kindFile:
			return nil, fmt.Errorf("%s is a folder of the archive: name the file to run", name)
		case startsOnWindows(name):
		case e.form == formWindowsText:
			return nil, fmt.Errorf("%s has Windows line ends or a byte order mark, so its #! line doesn't work: save it as UTF-8 with LF", name)
		case e.form == formData && l.archive == "":
			return nil, errors.New("the program is neither an executable nor a script, and no tar, tar.gz or zip archive: begin a script with a line such as #!/bin/sh")
		case e.form == formData:
			return nil, fmt.Errorf("%s is neither an executable nor a script: begin it with a line such as #!/bin/sh, or run a script that starts it", name)
		case !e.executable:
			return nil, fmt.Errorf("%s is not executable in the archive: run chmod +x on it, and pack it again", name)
		}
		names = append(names, name)
	}
	return names, nil
}

// missing suggests the shortest path with the same last name, because archives often have one more
// folder at their top than people expect.
func (l *listing) missing(name string) error {
	similar := slices.DeleteFunc(l.paths(), func(p string) bool {
		return l.entries[p].kind == kindFolder || !strings.EqualFold(path.Base(p), path.Base(name)) || p == name
	})
	if len(similar) == 0 {
		return fmt.Errorf("the program has no file %s: give the path of a file in its archive", name)
	}
	return fmt.Errorf("the program has no file %s: did you mean %q?", name, slices.MinFunc(similar, func(a, b string) int { return len(a) - len(b) }))
}

// startsOnWindows reports whether Windows, which goes by the name, takes a file for a program.
func startsOnWindows(name string) bool {
	return slices.Contains([]string{".exe", ".com", ".bat", ".cmd"}, strings.ToLower(path.Ext(name)))
}

// isInterpreter reports whether a path names a program that people put before a script.
func isInterpreter(name string) bool {
	return slices.Contains([]string{"sh", "bash", "python", "node", "ruby", "perl", "php"}, strings.TrimRight(path.Base(name), "0123456789."))
}
