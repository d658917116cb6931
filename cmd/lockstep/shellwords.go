package main

import (
	"regexp"
	"runtime"
	"strings"
)

// These match arguments that need no quotes. PowerShell gives a comma and an @ a meaning.
var (
	plainShellWord   = regexp.MustCompile(`^[\w./:,=+@%-]+$`)
	plainWindowsWord = regexp.MustCompile(`^[\w./:=+\\-]+$`)
)

// beforeQuote matches the only backslashes that a program on Windows takes for escapes.
var beforeQuote = regexp.MustCompile(`(\\+)("|$)`)

// commandLine joins the words of a command that a person may paste into this system's shell.
func commandLine(words ...string) string {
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
