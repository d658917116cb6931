package main

import (
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

// Every command that a message suggests exists and accepts those flags and arguments.
func TestRemediesNameCommandsThatExist(t *testing.T) {
	root := newRoot(&cli.App{})
	found := 0
	for _, folder := range []string{"router", "policy", "engine", "txlog", "cmd/lockstep"} {
		err := filepath.WalkDir(filepath.Join("..", "..", folder), func(path string, d fs.DirEntry, err error) error {
			if err != nil || d.IsDir() || !strings.HasSuffix(path, ".go") || strings.HasSuffix(path, "_test.go") {
				return err
			}
			files := token.NewFileSet()
			file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
			if err != nil {
				return err
			}
			ast.Inspect(file, func(n ast.Node) bool {
				lit, ok := n.(*ast.BasicLit)
				if !ok || lit.Kind != token.STRING {
					return true
				}
				text, err := strconv.Unquote(lit.Value)
				if err != nil || slices.ContainsFunc(notCommands, func(other string) bool { return strings.HasPrefix(text, other) }) {
					return true
				}
				for _, at := range named.FindAllStringIndex(text, -1) {
					found++
					if wrong := wrongCommand(root, text[at[0]:]); wrong != "" {
						t.Errorf("%s: %q: %s", files.Position(lit.Pos()), text, wrong)
					}
				}
				return true
			})
			return nil
		})
		if err != nil {
			t.Fatal(err)
		}
	}
	if found < 50 {
		t.Errorf("only %d commands were found in messages", found)
	}
	for text, want := range map[string]string{
		"lockstep node undrain %s, or":            "",
		"lockstep node set %s --dedicated '', or": "",
		"lockstep node revive %s":                 "there is no such command",
		"lockstep frobnicate":                     "there is no such command",
		"lockstep node drain %s --copies":         "there is no flag --copies",
		"lockstep partition add %s: or":           "arg",
		"lockstep node undrain. Its copies":       "",
		"lockstep partition add ":                 "", // the rest is appended
	} {
		if got := wrongCommand(root, text); !strings.Contains(got, want) || want == "" && got != "" {
			t.Errorf("%q: %q, want %q", text, got, want)
		}
	}
}

func TestRemediesNameFlagsInsteadOfParameters(t *testing.T) {
	for _, c := range [][4]string{
		{"task get", "ambiguous", "say which with ?group=", "say which with --group"},
		{"query", "deadline_exceeded", "read in pages (limit=), or allow more time (timeout=)", "read in pages (--limit), or allow more time (--timeout)"},
		{"sql", "deadline_exceeded", "allow more time, or leave out timeout=", "allow more time, or leave out --timeout"},
		{"sql", "overloaded", "use an index (explain=true shows", "use an index (--explain shows"},
		{"changes", "forbidden", "other tables (tables=)", "other tables (--tables)"},
		{"status", "overloaded", "use an index (explain=true shows", "use an index (explain=true shows"},
		{"changes", "forbidden", `"a from=b timeout="`, `"a from=b timeout="`},
		{"query", "invalid", "(limit=)", "(limit=)"},
	} {
		var errs strings.Builder
		a := cli.New(nil, nil, &errs)
		root := newRoot(a)
		cmd, _, err := root.Find(strings.Fields(c[0]))
		if err != nil {
			t.Fatal(err)
		}
		cmd.Args = nil
		cmd.RunE = a.Runs(func(*cobra.Command, []string) error { return &client.Problem{Code: c[1], Detail: c[2]} })
		a.Execute(root, strings.Fields(c[0]))
		if got, _, _ := strings.Cut(errs.String(), "\n"); got != "lockstep: "+c[1]+": "+c[3] {
			t.Errorf("%s: %q; want %q", c[0], got, c[3])
		}
	}
}

// named finds commands in messages.
var named = regexp.MustCompile(`\blockstep [a-z]+`)

// both are commands that have subcommands and also run on their own.
var both = []string{"dev", "replay"}

// notCommands only look like commands.
var notCommands = []string{"lockstep join token\n", "reading lockstep dev's answer"}

// wrongCommand describes the mistake in the command at the start of text, if any.
func wrongCommand(root *cobra.Command, text string) string {
	ended := strings.HasSuffix(text, " ") // the rest is appended elsewhere
	if end := strings.IndexAny(text, ":;,)\n|`\""); end >= 0 {
		text, ended = text[:end], false
	}
	text, _, _ = strings.Cut(text, ". ")
	words := strings.Fields(strings.TrimSuffix(text, "."))
	c, i := root, 1
	for ; i < len(words); i++ {
		var next *cobra.Command
		name, _, _ := strings.Cut(words[i], "%") // "dev%s"
		for _, sub := range c.Commands() {
			if sub.Name() == name || sub.HasAlias(name) {
				next = sub
			}
		}
		if next == nil {
			break
		}
		c = next
	}
	if c == root || c.HasSubCommands() && !slices.Contains(both, c.Name()) && i < len(words) {
		return "there is no such command"
	}
	var args []string
	for ; i < len(words); i++ {
		word := words[i]
		switch name, value, given := strings.Cut(strings.TrimPrefix(word, "--"), "="); {
		case strings.HasPrefix(word, "--"):
			flag := c.Flag(name)
			if flag == nil && name != "help" {
				return "there is no flag --" + name
			}
			if flag != nil && !given && value == "" && flag.NoOptDefVal == "" {
				i++
			}
		case prose(word) || strings.HasPrefix(word, "(") || word == "-":
			i = len(words) // prose follows
		default:
			args = append(args, word)
		}
	}
	if ended || len(args) == 0 { // the text only mentions the command
		return ""
	}
	if err := c.ValidateArgs(args); err != nil {
		return err.Error()
	}
	return ""
}

// prose reports whether a word is neither a value nor a placeholder.
func prose(word string) bool {
	return word == strings.ToLower(word) && !strings.ContainsAny(word, "%'.=-")
}
