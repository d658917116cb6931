package tasks

import (
	"slices"
	"strings"
)

const (
	// masked stands for a secret in captured output.
	masked = "***"
	// leastPiece is the shortest beginning of a secret that is masked where a text breaks off. Shorter
	// ones end many harmless texts.
	leastPiece = 4
)

// mask hides secrets in text. It has each line of each secret, because output is kept by lines.
type mask []string

func newMask(secrets ...string) (m mask) {
	for _, secret := range secrets {
		for line := range strings.Lines(secret) {
			if line = strings.TrimSpace(line); line != "" {
				m = append(m, line)
			}
		}
	}
	return m
}

// reach returns how many bytes after a limit hide needs to recognize a secret that crosses it.
func (m mask) reach() (most int) {
	for _, secret := range m {
		most = max(most, len(secret))
	}
	return most
}

// hide returns the first limit bytes of text, with one mark for each stretch of secrets. If the text
// is unfinished, it may end within a secret.
func (m mask) hide(text string, limit int, unfinished bool) string {
	limit = min(limit, len(text))
	if len(m) == 0 {
		return text[:limit]
	}
	// Marking comes first: replacing one secret could leave the rest of another that overlaps it.
	secret := make([]bool, len(text))
	for _, s := range m {
		markAll(secret, text, s)
		for n := min(len(s)-1, len(text)); unfinished && n >= leastPiece; n-- {
			if strings.HasSuffix(text, s[:n]) {
				copy(secret[len(text)-n:], slices.Repeat([]bool{true}, n))
				break
			}
		}
	}
	var out strings.Builder
	for i := range limit {
		if !secret[i] {
			out.WriteByte(text[i])
		} else if i == 0 || !secret[i-1] {
			out.WriteString(masked)
		}
	}
	return out.String()
}

// markAll marks the bytes of every occurrence of s in text.
func markAll(marks []bool, text, s string) {
	for from, done := 0, 0; ; from++ {
		i := strings.Index(text[from:], s)
		if i < 0 {
			return
		}
		from += i
		for done = max(done, from); done < from+len(s); done++ {
			marks[done] = true
		}
	}
}
