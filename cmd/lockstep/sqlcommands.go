package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
)

const sqlHelp = `End a statement with a semicolon. It may have several lines.

.tables            list the tables
.schema [TABLE]…   show columns, keys and indexes
.help              show this text
.quit              leave the shell (or press Ctrl-D)

Tab completes names. Up and Down recall earlier statements. Ctrl-C cancels a statement.
`

// errQuit ends a shell or a script without a failure.
var errQuit = errors.New(".quit works only in the shell and in scripts")

// sqlTable is a table of the schema document.
type sqlTable struct {
	Columns map[string]struct {
		Type     string
		Optional bool
	}
	Key     []string
	Indexes map[string]struct {
		Columns []string
		Unique  bool
	}
}

// isDotCommand includes psql's commands, so that they get an answer instead of starting a statement.
func isDotCommand(text string) bool { return strings.IndexAny(strings.TrimSpace(text), `.\`) == 0 }

func (s *sqlRunner) dotCommand(ctx context.Context, text string) error {
	words := strings.Fields(strings.TrimSuffix(strings.TrimSpace(text), ";"))
	command, names := strings.Join(words, " "), words[1:]
	switch {
	case command == ".quit" || command == ".exit" || command == `\q`:
		return errQuit
	case command == ".help":
		_, err := io.WriteString(s.out, sqlHelp)
		return err
	case command != ".tables" && words[0] != ".schema":
		return fmt.Errorf("unknown command %q: .help lists the commands", command)
	}
	if err := s.loadTables(ctx); err != nil {
		return err
	}
	if len(names) == 0 {
		names = slices.Sorted(maps.Keys(s.tables))
	}
	for _, name := range names {
		t, ok := s.tables[name]
		if !ok {
			return fmt.Errorf("the schema has no table %q: .tables lists the tables", name)
		}
		if command != ".tables" {
			name += t.definition()
		}
		if _, err := fmt.Fprintln(s.out, name); err != nil {
			return err
		}
	}
	return nil
}

func (s *sqlRunner) loadTables(ctx context.Context) error {
	schema, err := s.client.ReadableSchema(ctx, s.group, "", 0)
	if err != nil {
		return err
	}
	var doc struct{ Tables map[string]sqlTable }
	err = decodeAnswer(schema.Document, &doc)
	s.tables = doc.Tables
	return err
}

func (t sqlTable) definition() string {
	var lines []string
	for _, name := range slices.Sorted(maps.Keys(t.Columns)) {
		line := name + " " + t.Columns[name].Type
		if !t.Columns[name].Optional {
			line += " not null"
		}
		lines = append(lines, line)
	}
	lines = append(lines, "primary key ("+strings.Join(t.Key, ", ")+")")
	for _, name := range slices.Sorted(maps.Keys(t.Indexes)) {
		line := fmt.Sprintf("index %s (%s)", name, strings.Join(t.Indexes[name].Columns, ", "))
		if t.Indexes[name].Unique {
			line = "unique " + line
		}
		lines = append(lines, line)
	}
	return " (\n  " + strings.Join(lines, ",\n  ") + "\n)"
}
