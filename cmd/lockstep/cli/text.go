package cli

import (
	"fmt"
	"io"
	"regexp"
	"runtime"
	"strings"

	"lockstep/router/client"
)

// These match arguments that need no quotes. PowerShell gives a comma and an @ a meaning.
var (
	plainShellWord   = regexp.MustCompile(`^[\w./:,=+@%-]+$`)
	plainWindowsWord = regexp.MustCompile(`^[\w./:=+\\-]+$`)
)

// beforeQuote matches the only backslashes that a program on Windows takes for escapes.
var beforeQuote = regexp.MustCompile(`(\\+)("|$)`)

// CommandLine joins the words of a command that a person may paste into this system's shell.
func CommandLine(words ...string) string {
	quoted := make([]string, len(words))
	for i, word := range words {
		quoted[i] = shellWord(word, runtime.GOOS)
	}
	return strings.Join(quoted, " ")
}

func shellWord(word, goos string) string {
	switch windows := goos == "windows"; {
	case windows && plainWindowsWord.MatchString(word), !windows && plainShellWord.MatchString(word):
		return word
	case windows: // cmd.exe has no single quotes
		return `"` + strings.ReplaceAll(beforeQuote.ReplaceAllString(word, `$1$1$2`), `"`, `\"`) + `"`
	}
	return "'" + strings.ReplaceAll(word, "'", `'\''`) + "'"
}

// Counted formats a number with its noun in singular or plural.
func Counted[N int | int64 | uint64](n N, noun string) string {
	switch {
	case n == 1:
		return "1 " + noun
	case strings.HasSuffix(noun, "y"):
		return fmt.Sprintf("%d %sies", n, strings.TrimSuffix(noun, "y"))
	}
	return fmt.Sprintf("%d %ss", n, noun)
}

// TimersPaused says that a group makes no calls by itself, and how to change that.
func TimersPaused(group string) string {
	return "Timers are paused: no schedule or delayed call runs, and expired files and messages stay. Rows still expire. To continue: lockstep schedule resume " + Plain(group)
}

// WriteTroubles prints each problem with its impact and remedy.
func WriteTroubles(w io.Writer, troubles []client.Trouble) error {
	for _, t := range troubles {
		if _, err := fmt.Fprintf(w, "\n%s: %s.\n", strings.ToUpper(Plain(t.Severity)), Plain(t.What)); err != nil {
			return err
		}
		for _, line := range [][2]string{{"Affects", t.Affects}, {"Do", t.Do}} {
			if line[1] == "" {
				continue
			}
			if _, err := fmt.Fprintf(w, "  %-8s %s.\n", line[0]+":", Plain(line[1])); err != nil {
				return err
			}
		}
		label := "Output:"
		for line := range strings.Lines(t.Output) {
			if _, err := fmt.Fprintf(w, "  %-8s %s\n", label, Plain(strings.TrimSuffix(line, "\n"))); err != nil {
				return err
			}
			label = ""
		}
	}
	return nil
}
