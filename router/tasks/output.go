package tasks

import (
	"bytes"
	"maps"
	"slices"
	"strings"
	"sync"
	"time"
)

const (
	// outputLines and outputBytes limit the output kept for troubleshooting, and lineBytes each
	// line.
	outputLines = 200
	outputBytes = 64 << 10
	lineBytes   = 4 << 10
)

// Line is a line of a command's output.
type Line struct {
	Time time.Time `json:"time"`
	Text string    `json:"text"`

	note bool // written by the node, not by the command
}

// output keeps a command's last lines across restarts.
type output struct {
	mu    sync.Mutex
	lines []Line
	bytes int
	part  []byte // the incomplete line
	cut   bool   // part was truncated
	more  bool   // there were earlier lines
	now   func() time.Time
}

// Write never fails, so that dropped output can't end a command.
func (o *output) Write(b []byte) (int, error) {
	o.mu.Lock()
	defer o.mu.Unlock()
	for rest := b; len(rest) > 0; {
		line, after, ended := bytes.Cut(rest, []byte{'\n'})
		room := lineBytes - len(o.part)
		o.part = append(o.part, line[:min(room, len(line))]...)
		o.cut = o.cut || len(line) > room
		if ended {
			o.end()
		}
		rest = after
	}
	return len(b), nil
}

// end completes the current line.
func (o *output) end() {
	o.add(o.partialLine())
	o.part, o.cut = o.part[:0], false
}

// partialLine formats the incomplete line.
func (o *output) partialLine() string {
	text := strings.ToValidUTF8(strings.TrimRight(string(o.part), "\r"), "\uFFFD")
	if o.cut {
		text += "…"
	}
	return text
}

// note adds a line from the node.
func (o *output) note(text string) {
	o.mu.Lock()
	defer o.mu.Unlock()
	if len(o.part) > 0 {
		o.end()
	}
	o.add(text)
	o.lines[len(o.lines)-1].note = true
}

func (o *output) add(text string) {
	o.lines = append(o.lines, Line{Time: o.now(), Text: text})
	o.bytes += len(text)
	drop := 0
	for left := o.bytes; drop < len(o.lines)-1 && (len(o.lines)-drop > outputLines || left > outputBytes); drop++ {
		left -= len(o.lines[drop].Text)
		o.bytes = left
	}
	o.lines, o.more = slices.Delete(o.lines, 0, drop), o.more || drop > 0
}

func (o *output) last() []Line {
	o.mu.Lock()
	defer o.mu.Unlock()
	var out []Line
	if o.more {
		out = append(out, Line{Time: o.lines[0].Time, Text: "(earlier lines are not kept)", note: true})
	}
	out = append(out, o.lines...)
	if len(o.part) > 0 {
		out = append(out, Line{Time: o.now(), Text: o.partialLine()})
	}
	return out
}

func sortedNames[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
