package data

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"regexp"
	"slices"
	"strings"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
	"lockstep/router/outline"
	"lockstep/txlog/system"
)

// maxStatementBytes limits unfinished input. It is above the server's limit for a statement.
const maxStatementBytes = 1 << 20

// sqlToken matches quoted text, comments, semicolons and white space. Quotes and comments may
// still be open.
var sqlToken = regexp.MustCompile(`'[^']*'?|"[^"]*"?|\x60[^\x60]*\x60?|\[[^\]]*\]?|--[^\r\n]*|(?s:/\*.*?(?:\*/|$))|;|\s+`)

// oneLine removes comments and line breaks, except in quotes. It keeps an open comment.
func oneLine(text string) string {
	squeeze := func(token string) string {
		if strings.TrimSpace(token) == "" || token[0] == '-' || token[0] == '/' && strings.HasSuffix(token[2:], "*/") {
			return " "
		}
		return token
	}
	// The second pass joins the spaces around a comment.
	return strings.TrimSpace(sqlToken.ReplaceAllStringFunc(sqlToken.ReplaceAllStringFunc(text, squeeze), squeeze))
}

var singleReturns = strings.NewReplacer("\r\n", "\r\n", "\r", "\n")

// sendable turns each single CR outside of literals into LF, because only that ends a comment in SQLite.
func sendable(statement string) string {
	return sqlToken.ReplaceAllStringFunc(strings.TrimSpace(statement), func(token string) string {
		if strings.TrimSpace(token) == "" {
			return singleReturns.Replace(token)
		}
		return token
	})
}

// sqlSplitter collects lines until they form statements.
type sqlSplitter struct{ pending strings.Builder }

// add returns the statements or the dot command that a line completes.
func (p *sqlSplitter) add(line string) (complete []string, err error) {
	if rest, marked := strings.CutPrefix(line, "\ufeff"); marked && p.empty() { // several files were joined
		line = rest
	}
	if isDotCommand(line) && p.empty() {
		p.pending.Reset()
		return []string{strings.TrimSpace(line)}, nil
	}
	if p.pending.Len()+len(line) > maxStatementBytes {
		p.pending.Reset()
		return nil, fmt.Errorf("a statement is longer than %d bytes: check its quotes and its semicolon", maxStatementBytes)
	}
	p.pending.WriteString(line)
	if !strings.HasSuffix(line, "\n") && !strings.HasSuffix(line, "\r") {
		p.pending.WriteByte('\n')
	}
	if !strings.Contains(line, ";") {
		return nil, nil
	}
	text, start := p.pending.String(), 0
	for _, at := range sqlToken.FindAllStringIndex(text, -1) {
		if text[at[0]] != ';' {
			continue
		}
		if oneLine(text[start:at[0]]) != "" {
			complete = append(complete, sendable(text[start:at[1]]))
		}
		start = at[1]
	}
	p.pending.Reset()
	p.pending.WriteString(text[start:])
	return complete, nil
}

func (p *sqlSplitter) empty() bool { return oneLine(p.pending.String()) == "" }

// script runs statements until one fails. The last one needs no semicolon.
func (s *sqlRunner) script(ctx context.Context, in io.Reader) error {
	var split sqlSplitter
	lines := bufio.NewScanner(in)
	lines.Buffer(nil, maxStatementBytes)
	lines.Split(system.ScanLines)
	located := func(err error) error {
		if err == nil || err.Error() == "" { // without text, it was already reported
			return err
		}
		return fmt.Errorf("the statement that ends in line %d: %w", s.line, err)
	}
	for lines.Scan() {
		s.line++
		statements, err := split.add(lines.Text())
		for i := 0; err == nil && i < len(statements); i++ {
			err = s.run(ctx, statements[i])
		}
		if errors.Is(err, errQuit) {
			return s.writes.unfinished()
		}
		if err != nil {
			return located(err)
		}
	}
	if wrong, ok := errors.AsType[*system.EncodingError](lines.Err()); ok {
		return wrong
	}
	if err := lines.Err(); err != nil {
		return fmt.Errorf("reading line %d: %w", s.line+1, err)
	}
	if !split.empty() {
		if err := s.run(ctx, sendable(split.pending.String())); err != nil {
			return located(err)
		}
	}
	return s.writes.unfinished()
}

const sqlHelp = `End a statement with a semicolon. It may have several lines.

.tables            list the tables
.schema [TABLE]…   show columns, keys and indexes
.help              show this text
.quit              leave the shell (or press Ctrl-D)

With --write, a statement that writes commits at once. After BEGIN, statements take
effect together at COMMIT, and ROLLBACK discards them. COMMIT fails if another
transaction has changed a result that was shown.

Tab completes names. Up and Down recall earlier statements. Ctrl-C cancels a statement.
`

// errQuit ends a shell or a script without a failure.
var errQuit = errors.New(".quit works only in the shell and in scripts")

// isDotCommand includes psql's commands, so that they get an answer instead of starting a statement.
func isDotCommand(text string) bool { return strings.IndexAny(strings.TrimSpace(text), `.\`) == 0 }

func (s *sqlRunner) dotCommand(ctx context.Context, text string) error {
	words := strings.Fields(strings.TrimSuffix(strings.TrimSpace(text), ";"))
	command, names := strings.Join(words, " "), words[1:]
	switch {
	case command == ".quit" || command == ".exit" || command == `\q`:
		return errQuit
	case command == ".help":
		_, err := io.WriteString(s.Out, sqlHelp)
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
	var order cli.Order
	if command != ".tables" {
		order = cli.ColumnOrder(ctx, s.client, s.group, client.ReadOptions{})
	}
	for _, name := range names {
		t, ok := s.tables[name]
		if !ok {
			if near := cli.Closest(name, slices.Sorted(maps.Keys(s.tables))); near != "" {
				return fmt.Errorf("the schema has no table %q: did you mean %s?", name, near)
			}
			return fmt.Errorf("the schema has no table %q: .tables lists the tables", name)
		}
		if command != ".tables" {
			name += tableDefinition(t, order.Names(name, slices.Sorted(maps.Keys(t.Columns))))
		}
		if _, err := fmt.Fprintln(s.Out, name); err != nil {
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
	doc, err := outline.Read(schema.Document)
	if err == nil {
		s.tables = doc.Tables
	}
	return err
}

func tableDefinition(t outline.Table, columns []string) string {
	var lines []string
	for _, name := range columns {
		line := name + " " + t.Columns[name].Type
		if !t.Columns[name].Optional {
			line += " not null"
		}
		if from := t.Columns[name].Computed; from != "" {
			line += " computed " + string(from)
		}
		lines = append(lines, line)
	}
	lines = append(lines, "primary key ("+strings.Join(t.Key, ", ")+")")
	for _, name := range slices.Sorted(maps.Keys(t.Indexes)) {
		line := fmt.Sprintf("index %s (%s)", name, strings.Join(t.Indexes[name].Columns, ", "))
		if t.Unique[name] || t.Partial[name].Unique {
			line = "unique " + line
		}
		if x, partial := t.Partial[name]; partial {
			line += " where " + x.Where
		}
		lines = append(lines, line)
	}
	return " (\n  " + strings.Join(lines, ",\n  ") + "\n)"
}
