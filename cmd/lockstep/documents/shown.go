package documents

import (
	"regexp"
	"strings"
)

// varying are the kinds of words that differ from run to run.
var varying = []*regexp.Regexp{
	regexp.MustCompile(`^\d{4}-\d\d-\d\d([T ]\d\d:\d\d:\d\d(\.\d+)?Z?)?$`), // times
	regexp.MustCompile(`^\d\d:\d\d:\d\d(\.\d+)?$`),                         //
	regexp.MustCompile(`^((\d+(\.\d+)?(ms|µs|ns|s|m|h))+|\d+m\d+\.\d+s)$`), // durations
	regexp.MustCompile(`^\d+(\.\d+)?%$`),                                   // percentages
	regexp.MustCompile(`^(ls-|c-|lockstep_)[\w-]+$`),                       // ids and tokens
	regexp.MustCompile(`^\w+-\d{8}T\d{6}Z-[\w.-]+$`),                       // backups
	regexp.MustCompile(`^[0-9a-f]{8,}$`),                                   // digests
	regexp.MustCompile(`^[A-Za-z0-9_-]{24,}=*$`),                           // cursors
	regexp.MustCompile(`^(/[\w.@+-]+){2,}/?$`),                             // folders
}

var word = regexp.MustCompile(`\d{4}-\d\d-\d\d([T ]\d\d:\d\d:\d\d(\.\d+)?Z?)?|\d\d:\d\d:\d\d(\.\d+)?|(/[\w.@+-]+){2,}/?|[\w.%µ-]+|[^\s\w]`)

// elided reports whether a line matches any lines.
func elided(line string) bool {
	line = strings.TrimSpace(line)
	return line == "…" || line == "..."
}

// Matches reports whether an output matches the document, and remembers the actual values of
// varying words.
func (s *Session) Matches(shown []string, out string) bool {
	lines := strings.Split(strings.TrimRight(out, "\n \t"), "\n")
	for len(shown) > 0 && strings.TrimSpace(shown[len(shown)-1]) == "" {
		shown = shown[:len(shown)-1]
	}
	if len(shown) == 0 {
		return strings.TrimSpace(out) == ""
	}
	learned := map[string]string{}
	if !s.match(shown, lines, learned) {
		return false
	}
	for k, v := range learned {
		s.real[k] = v
	}
	return true
}

func (s *Session) match(shown, lines []string, learned map[string]string) bool {
	if len(shown) == 0 {
		return len(lines) == 0
	}
	if elided(shown[0]) {
		for skip := 0; skip <= len(lines); skip++ {
			if s.match(shown[1:], lines[skip:], learned) {
				return true
			}
		}
		return false
	}
	return len(lines) > 0 && s.matchLine(shown[0], lines[0], learned) && s.match(shown[1:], lines[1:], learned)
}

func (s *Session) matchLine(shown, line string, learned map[string]string) bool {
	shown, open := strings.CutSuffix(strings.TrimRight(shown, " "), "…")
	want, got := word.FindAllString(shown, -1), word.FindAllString(line, -1)
	if len(got) < len(want) || len(got) > len(want) && !open {
		return false
	}
	for i, w := range want {
		if w == got[i] {
			if _, stale := s.real[w]; stale {
				learned[w] = w // it had another value in an earlier block
			}
			continue
		}
		if !s.alike(w, got[i]) {
			return false
		}
		learned[w] = got[i]
	}
	return true
}

var (
	number   = regexp.MustCompile(`^\d+(\.\d+)?$`)
	measured = regexp.MustCompile(`^(\d+\.\d+|\d{4,})$`) // a process, a size, a time
)

// alike reports whether two words are of the same varying kind.
func (s *Session) alike(a, b string) bool {
	if number.MatchString(b) && (measured.MatchString(a) || s.varies[a]) {
		return true
	}
	for _, kind := range varying {
		if kind.MatchString(a) && kind.MatchString(b) {
			return true
		}
	}
	return false
}
