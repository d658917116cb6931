package main

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"lockstep/txlog/outfile"
)

const maxHistoryEntries = 1000

// sqlHistory implements term.History. Its file has one quoted statement per line, oldest first.
type sqlHistory struct {
	file    string // empty: nothing is saved
	entries []string
}

// Add ignores the editor's single lines. The shell records whole statements instead.
func (h *sqlHistory) Add(string)      {}
func (h *sqlHistory) Len() int        { return len(h.entries) }
func (h *sqlHistory) At(i int) string { return h.entries[len(h.entries)-1-i] }

func (h *sqlHistory) open(file string) (err error) {
	if file == "" {
		return nil
	}
	if name, ok := strings.CutPrefix(file, "~/"); ok {
		home, err := os.UserHomeDir()
		if err != nil {
			return err
		}
		file = filepath.Join(home, name)
	}
	if h.entries, err = readSQLHistory(file); err == nil {
		h.file = file
	}
	return err
}

// record adds a statement. After an error, the history is kept only in memory.
func (h *sqlHistory) record(statement string) error {
	if h.entries = appendHistory(h.entries, statement); h.file == "" {
		return nil
	}
	saved, err := readSQLHistory(h.file) // another shell may have added statements
	if err == nil {
		var text []byte
		for _, entry := range appendHistory(saved, statement) {
			text = fmt.Appendf(text, "%q\n", entry)
		}
		err = outfile.Write(h.file, text, outfile.Private)
	}
	if err != nil {
		h.file = ""
	}
	return err
}

func appendHistory(entries []string, statement string) []string {
	entries = slices.Compact(append(entries, statement))
	return entries[max(0, len(entries)-maxHistoryEntries):]
}

func readSQLHistory(file string) (entries []string, err error) {
	text, err := os.ReadFile(file)
	if errors.Is(err, fs.ErrNotExist) {
		return nil, nil
	}
	for line := range strings.Lines(string(text)) {
		entry, err := strconv.Unquote(strings.TrimSpace(line))
		if err != nil {
			return nil, fmt.Errorf("%s: line %d is not a quoted statement", file, len(entries)+1)
		}
		entries = append(entries, entry)
	}
	return entries, err
}
