package sql

import (
	"regexp"
	"strings"
	"unicode"
	"unicode/utf8"

	"lockstep/engine/schema/tree"
)

// lostCondition matches the subtraction of a negative number, as in n--1 where id = 2.
var lostCondition = regexp.MustCompile(`(?i)^[\w)"]--\d.*\bwhere\b`)

// refuseMisread refuses a statement that means something else than it shows.
func refuseMisread(text string) error {
	isASCII := !strings.ContainsFunc(text, func(r rune) bool { return r >= utf8.RuneSelf })
	hasComment := strings.Contains(text, "--") || strings.Contains(text, "/*")
	if isASCII && !hasComment || len(text) > maxTextBytes { // compiling refuses the latter
		return nil
	}
	for _, at := range tokenPattern.FindAllStringIndex(text, -1) {
		if at[0] > 0 && text[at[0]] == '-' && lostCondition.MatchString(text[at[0]-1:at[1]]) {
			return placed("-- begins a comment, which swallows this WHERE; write a - (-1) to subtract, or a space before a comment", text, at[0])
		}
		if offset, detail := misread(text[at[0]:at[1]]); detail != "" {
			return placed(detail, text, at[0]+offset)
		}
	}
	return nil
}

// misread returns an empty detail for a sound token.
func misread(token string) (offset int, detail string) {
	switch {
	case strings.HasPrefix(token, "--"):
		if tree.HiddenLineEnd(token) >= 0 {
			return 0, "this comment swallows the next line, because only a line feed ends it; end lines with LF or CR LF"
		}
	case strings.HasPrefix(token, "/*"):
		if !strings.HasSuffix(token[2:], "*/") {
			return 0, "this comment swallows the rest of the text; close it with */"
		}
	case tree.JoinsTexts(token):
		return 0, "curly quotes don't end a text, so this is only one; write straight quotes, or pass the text as a parameter"
	case !strings.ContainsAny(token[:1], "'\"`["):
		return lookalikeIn(token)
	}
	return 0, ""
}

// lookalikeIn checks a word without quotes. SQLite takes all characters beyond ASCII for letters, and
// respell ignores them. So ‘paid’ and –paid would both be the column paid.
func lookalikeIn(word string) (offset int, detail string) {
	first, _ := utf8.DecodeRuneInString(word)
	isOtherScript := unicode.IsLetter(first) && !unicode.Is(unicode.Latin, first)
	for i, r := range word {
		if i > 0 && isOtherScript && strings.ContainsRune("（）ʼ", r) { // Chinese and Ukrainian names have these
			continue
		}
		isSpace := i == 0 && r == '\ufeff'
		joinsLetters := i > 0 && (r == '\u200c' || r == '\u200d')
		if detail := tree.Lookalike(r); detail != "" && !isSpace && !joinsLetters {
			return i, detail
		}
	}
	return 0, ""
}
