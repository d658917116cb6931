package main

import (
	"fmt"
	"go/ast"
	"go/parser"
	"go/token"
	"io/fs"
	"os"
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
	eachText(t, func(place, text string) {
		if slices.ContainsFunc(notCommands, func(other string) bool { return strings.Contains(text, other) }) {
			return
		}
		for _, at := range named.FindAllStringSubmatchIndex(text, -1) {
			found++
			if wrong := wrongCommand(root, text[at[2]:]); wrong != "" {
				t.Errorf("%s: %.120q: %s", place, text[at[2]:], wrong)
			}
		}
		for _, flag := range namedFlag.FindAllStringSubmatch(text, -1) {
			if strings.Contains(place, ".go:") && !hasFlag(root, flag[1]) {
				t.Errorf("%s: %.120q: no command has the flag --%s", place, text, flag[1])
			}
		}
	})
	if found < 500 {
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
		"lockstep node drain n1 --copies 3":       "there is no flag --copies",
		"lockstep status -Z":                      "there is no flag -Z",
		"lockstep status --timeout 5x":            "--timeout",
		"lockstep sql g 'select 1, 2' --tabels":   "there is no flag --tabels",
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

// eachText visits the strings of our Go code, and the lines of the console, the clients and the descriptions.
func eachText(t *testing.T, visit func(place, text string)) {
	skipped := regexp.MustCompile(`^(\.\w.*|bench|documents|node_modules|dist|tests?|testdata|testkit|nodetest|conformance)$`)
	err := filepath.WalkDir(filepath.Join("..", ".."), func(path string, d fs.DirEntry, err error) error {
		switch kind := filepath.Ext(path); {
		case err != nil:
			return err
		case d.IsDir() && skipped.MatchString(d.Name()):
			return filepath.SkipDir
		case kind == ".go" && !strings.HasSuffix(path, "_test.go"):
			return eachString(path, visit)
		case slices.Contains([]string{".js", ".ts", ".py", ".yaml", ".yml", ".json", ".html", ".tmpl"}, kind):
			source, err := os.ReadFile(path)
			for i, line := range strings.Split(string(source), "\n") {
				visit(fmt.Sprint(path, ":", i+1), inserted.ReplaceAllString(line, computed))
			}
			return err
		}
		return nil
	})
	if err != nil {
		t.Fatal(err)
	}
}

// eachString visits a sum of strings as one, with %… for each computed part.
func eachString(path string, visit func(place, text string)) error {
	files := token.NewFileSet()
	file, err := parser.ParseFile(files, path, nil, parser.SkipObjectResolution)
	if err != nil {
		return err
	}
	joined := map[ast.Node]bool{}
	var join func(ast.Node) string
	join = func(n ast.Node) string {
		joined[n] = true
		if sum, ok := n.(*ast.BinaryExpr); ok && sum.Op == token.ADD {
			return join(sum.X) + join(sum.Y)
		} else if lit, ok := n.(*ast.BasicLit); ok && lit.Kind == token.STRING {
			text, _ := strconv.Unquote(lit.Value) // the parser has checked it
			return text
		}
		return computed
	}
	for n := range ast.Preorder(file) {
		if joined[n] {
			continue
		}
		if text := join(n); text != computed {
			visit(files.Position(n.Pos()).String(), text)
		}
	}
	return nil
}

// computed stands for any number of words.
const computed = "%…"

var (
	// named and namedFlag find commands and flags in messages.
	named     = regexp.MustCompile(`(?:^|[^\w./-])(lockstep [a-z]+)`)
	namedFlag = regexp.MustCompile(`(?:^|[\s(])--([a-z][a-z-]*[a-z])(?:$|[^\w%-])`)
	// inserted finds the computed parts of texts in other languages.
	inserted = regexp.MustCompile(`\$\{[^}]*\}|\{\{.*?\}\}`)
	// quoted finds arguments that may have spaces and punctuation.
	quoted = regexp.MustCompile(`([ =])('[^'\n]*'|"[^"\n]*")`)
	// commandEnd finds where prose, a comment or the shell goes on.
	commandEnd = regexp.MustCompile(`[:,.]($|[\s"])|</|[;)\n|"'` + "`" + `]|\s([(#<>&]|\s|(lockstep|or|and|then)\s)`)
	continued  = regexp.MustCompile(`\\\n\s*`)
	flagWord   = regexp.MustCompile(`^(--[a-z][a-z-]*|-[a-zA-Z]\b)(=?)(.*)`)
)

func hasFlag(c *cobra.Command, name string) bool {
	return slices.Contains(otherFlags, name) || c.Flag(name) != nil || slices.ContainsFunc(c.Commands(), func(sub *cobra.Command) bool { return hasFlag(sub, name) })
}

// both are commands that have subcommands and also run on their own.
var both = []string{"dev", "replay"}

// notCommands only look like commands.
var notCommands = []string{"lockstep join token\n", "reading lockstep dev's answer", "lockstep ca.crt", "lockstep commands"}

// otherFlags are those of our library and of other programs, such as curl and tar.
var otherFlags = []string{"help", "version", "data-binary", "upload-file", "long", "dereference", "hard-dereference"}

// wrongCommand describes the mistake in the command at the start of text, if any.
func wrongCommand(root *cobra.Command, text string) string {
	text = quoted.ReplaceAllString(continued.ReplaceAllString(text, ""), "$1%q")
	if end := commandEnd.FindStringIndex(text); end != nil {
		text = strings.TrimSpace(text[:end[0]])
	}
	open := strings.HasSuffix(text, " ") || strings.Contains(text, computed) // the number of arguments is unknown
	words := strings.Fields(text)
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
	if c == root || c.HasSubCommands() && !slices.Contains(both, c.Name()) && i < len(words) && !strings.ContainsAny(words[i][:1], "%-") {
		return "there is no such command"
	}
	var args []string
	for inProse := false; i < len(words) && words[i] != "--"; i++ {
		parts := flagWord.FindStringSubmatch(words[i])
		if parts == nil {
			if inProse = inProse || prose(words[i]) || words[i] == "-"; !inProse {
				args = append(args, words[i])
			}
			continue
		}
		open = open || inProse // those words were arguments
		c.InitDefaultHelpFlag()
		name, given, value := strings.TrimLeft(parts[1], "-"), parts[2] != "", parts[3]
		flag := c.Flag(name)
		if len(name) == 1 {
			flag = c.Flags().ShorthandLookup(name)
		}
		if flag == nil {
			return "there is no flag " + parts[1]
		}
		if !given && flag.NoOptDefVal == "" && i+1 < len(words) {
			i++
			given, value = true, words[i]
		}
		if given && value == strings.ToLower(value) && !strings.ContainsAny(value, "%$…") { // otherwise it is a placeholder
			if err := flag.Value.Set(value); err != nil {
				return fmt.Sprintf("%s: %v", parts[1], err)
			}
		}
	}
	if open || len(args) == 0 { // the text only mentions the command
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
