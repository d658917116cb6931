package data

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"maps"
	"net/http"
	"os"
	"os/signal"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"unicode/utf8"

	"golang.org/x/term"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
	"lockstep/router/outline"
	"lockstep/txlog/outfile"
)

// editorLineLimit is the length at which term.Terminal drops further typed characters.
const editorLineLimit = 4096

// sqlShell reads statements from a terminal. Prompts go to standard error, so that results can be
// redirected.
type sqlShell struct {
	*sqlRunner
	keys    keyboard
	editor  *term.Terminal
	split   sqlSplitter
	history sqlHistory
}

// keyboard turns Ctrl-C into the end of a line, because the editor takes it for the end of input.
type keyboard struct {
	file        *os.File
	interrupted bool
}

// Read returns one byte at a time, so that interrupted always belongs to the current line.
func (k *keyboard) Read(b []byte) (int, error) {
	n, err := k.file.Read(b[:min(1, len(b))])
	if k.interrupted = n == 1 && b[0] == '\x03'; k.interrupted {
		b[0] = '\r'
	}
	return n, err
}

func (s *sqlRunner) shell(ctx context.Context, historyFile string) error {
	if err := s.loadTables(ctx); err != nil {
		// Statements may work without the schema: with other rights, or as local reads.
		if p, ok := errors.AsType[*client.Problem](err); !ok || p.Status == http.StatusNotFound || p.Status == http.StatusUnauthorized {
			return err
		}
		fmt.Fprintln(s.Err, "warning: names can't be completed:", err)
	}
	s.footer, s.writes.inShell = true, true
	sh := &sqlShell{sqlRunner: s, keys: keyboard{file: s.In.(*os.File)}}
	sh.editor = term.NewTerminal(struct {
		io.Reader
		io.Writer
	}{&sh.keys, cli.Unescaped(s.Err)}, "")
	sh.editor.History, sh.editor.AutoCompleteCallback = &sh.history, sh.complete
	sh.warnOfHistory(sh.history.open(historyFile))

	// A Ctrl-C between a statement and the next prompt must not end the program.
	late := make(chan os.Signal, 1)
	signal.Notify(late, os.Interrupt)
	defer signal.Stop(late)

	fmt.Fprintln(s.Err, "End statements with a semicolon. Type .help for help, .quit to leave.")
	for {
		line, err := sh.readLine()
		if errors.Is(err, io.EOF) {
			fmt.Fprintln(s.Err)
			if !sh.split.empty() && s.writes.open == nil {
				return errors.New("the last statement was not run, because it has no semicolon")
			}
			return s.writes.unfinished()
		}
		if err != nil {
			return fmt.Errorf("reading the terminal: %w", err)
		}
		if err := sh.enter(ctx, line); errors.Is(err, errQuit) {
			return s.writes.unfinished()
		} else if err != nil && err.Error() != "" {
			fmt.Fprintln(s.Err, err)
			if t := s.writes.open; t != nil && !errors.Is(err, errCancelled) && !isDotCommand(line) {
				t.broken = true
			}
			if name := s.ClosestName(ctx, s.client, err); name != "" {
				fmt.Fprintf(s.Err, "Did you mean %s?\n", name)
			}
		}
	}
}

// readLine has the terminal in raw mode only while it reads, so Ctrl-C is a signal otherwise.
func (sh *sqlShell) readLine() (string, error) {
	fd := int(sh.keys.file.Fd())
	before, err := term.MakeRaw(fd)
	if err != nil {
		return "", err
	}
	if width, height, err := term.GetSize(fd); err == nil && width > 0 {
		_ = sh.editor.SetSize(width, height) // there is no line to repaint yet
	}
	prompt := cli.Plain(cmp.Or(sh.pattern, sh.group))
	if sh.writes.open != nil {
		prompt += "*"
	}
	if !sh.split.empty() {
		prompt = fmt.Sprintf("%*s", len(prompt), "...")
	}
	sh.editor.SetPrompt(prompt + "> ")
	sh.editor.SetBracketedPasteMode(true) // a pasted tab is white space
	line, err := sh.editor.ReadLine()
	sh.editor.SetBracketedPasteMode(false)
	if errors.Is(err, term.ErrPasteIndicator) {
		err = nil
	}
	return line, errors.Join(err, term.Restore(fd, before))
}

var errCancelled = errors.New("cancelled")

// enter runs the statements that a line completes.
func (sh *sqlShell) enter(ctx context.Context, line string) error {
	switch {
	case sh.keys.interrupted:
		sh.split.pending.Reset()
		return errCancelled
	case utf8.RuneCountInString(line) == editorLineLimit:
		sh.split.pending.Reset()
		return fmt.Errorf("a line must be shorter than %d characters: use several lines, or --file", editorLineLimit)
	case sh.split.empty():
		sh.split.pending.Reset()
		if word := strings.Trim(line, " ;"); word == "help" || word == "quit" || word == "exit" {
			line = "." + word
		}
	}
	statements, err := sh.split.add(line)
	ctx, stop := signal.NotifyContext(ctx, os.Interrupt)
	defer stop()
	for ; err == nil && len(statements) > 0; statements = statements[1:] {
		if err = sh.run(ctx, statements[0]); !errors.Is(err, errQuit) {
			sh.warnOfHistory(sh.history.record(oneLine(statements[0])))
		}
	}
	defer sh.skip(statements)
	if err != nil && ctx.Err() != nil {
		fmt.Fprintln(sh.Err) // after the echoed ^C
		if _, doubtful := errors.AsType[*doubtError](err); !doubtful {
			return errCancelled
		}
	}
	return err
}

// skip reports the rest of a line after an error. Its BEGIN still counts, or else each of the next lines would commit.
func (sh *sqlShell) skip(statements []string) {
	if len(statements) > 0 {
		fmt.Fprintf(sh.Err, "The line's last %s did not run.\n", cli.Counted(len(statements), "statement"))
	}
	for _, text := range statements {
		switch words := sqlWords(text); {
		case !sh.writes.allowed:
		case sqlEnd.MatchString(strings.Join(words, " ")):
			sh.writes.open = nil
		case sh.writes.open != nil || sqlVerb(words) == "begin" || sqlVerb(words) == "start":
			sh.writes.open = &sqlTransaction{broken: true}
		}
	}
}

func (sh *sqlShell) warnOfHistory(err error) {
	if err != nil {
		fmt.Fprintf(sh.Err, "warning: the history is not saved: %v; name another file with --history\n", err)
	}
}

// complete extends the word before the cursor as far as it is unambiguous, or lists the choices.
func (sh *sqlShell) complete(line string, pos int, key rune) (string, int, bool) {
	if key != '\t' {
		return "", 0, false
	}
	word, names := sqlCompletions(sh.tables, sh.split.pending.String()+line[:pos], line[pos:])
	if len(names) == 0 {
		return line, pos, true
	}
	common := names[0]
	for !strings.HasPrefix(names[len(names)-1], common) {
		common = common[:len(common)-1]
	}
	if len(names) > 1 && len(common) <= len(word) {
		fmt.Fprintln(sh.editor, cli.Plain(strings.Join(names, "  ")))
		return line, pos, true
	}
	left := line[:pos-len(word)] + common
	return left + line[pos:], len(left), true
}

var (
	sqlWord      = regexp.MustCompile(`\w+`)
	sqlLastWord  = regexp.MustCompile(`(^\.)?\w*$`)
	sqlTableNext = regexp.MustCompile(`(?i)(\bfrom|\bjoin|^\.schema)\s+$`)
	sqlQualifier = regexp.MustCompile(`(\w+)\.$`)
)

// sqlCompletions returns the word before the cursor and the sorted names that begin with it.
func sqlCompletions(tables map[string]outline.Table, before, after string) (word string, names []string) {
	before = strings.TrimLeft(before, " \n")
	word = sqlLastWord.FindString(before)
	before = strings.TrimSuffix(before, word)
	switch qualifier := sqlQualifier.FindStringSubmatch(before); {
	case isDotCommand(word):
		names = []string{".help", ".quit", ".schema", ".tables"}
	case sqlTableNext.MatchString(before):
		names = slices.Sorted(maps.Keys(tables))
	case qualifier == nil:
		names = append(slices.Sorted(maps.Keys(tables)), columnsIn(tables, before+" "+after)...)
	case tables[qualifier[1]].Columns != nil:
		names = columnsIn(tables, qualifier[1])
	default: // an alias
		definitions := regexp.MustCompile(`(?i)\w+\s+(as\s+)?`+qualifier[1]+`\b`).FindAllString(before+" "+after, -1)
		names = columnsIn(tables, strings.Join(definitions, " "))
	}
	names = slices.DeleteFunc(names, func(name string) bool { return !strings.HasPrefix(strings.ToLower(name), strings.ToLower(word)) })
	slices.Sort(names)
	return word, slices.Compact(names)
}

// columnsIn returns the columns of the tables that text names, or of all tables if it names none.
func columnsIn(tables map[string]outline.Table, text string) (names []string) {
	for _, word := range sqlWord.FindAllString(text, -1) {
		names = append(names, slices.Sorted(maps.Keys(tables[word].Columns))...)
	}
	if len(names) == 0 {
		for _, t := range tables {
			names = append(names, slices.Sorted(maps.Keys(t.Columns))...)
		}
	}
	return append(names, "_revision")
}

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
