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
	// maxOutputs is the number of outputs at which those of former tasks are dropped.
	maxOutputs = 128
)

// Line is a line of a command's output.
type Line struct {
	Time time.Time `json:"time"`
	Text string    `json:"text"`
	// Version is the Held.Version of the deployed program that the line is from or about.
	Version uint64 `json:"version,omitzero"`

	note  bool // written by the node, not by the command
	check bool // quotes a health check
}

// output keeps the last lines of a slot's commands across restarts.
type output struct {
	mu      sync.Mutex
	lines   []Line
	bytes   int
	more    bool      // there were earlier lines
	streams []*stream // those that are open
	now     func() time.Time
}

// stream is what one process writes to an output. Each has its own incomplete line, or a line of
// another process could split a secret.
type stream struct {
	to      *output
	version uint64
	mask    mask
	part    []byte // the incomplete line, up to the mask's reach beyond lineBytes
	cut     bool   // it has more than lineBytes
}

// open returns a stream for a new process. The caller closes it.
func (o *output) open(version uint64, m mask) *stream {
	o.mu.Lock()
	defer o.mu.Unlock()
	s := &stream{to: o, version: version, mask: m}
	o.streams = append(o.streams, s)
	return s
}

// Write never fails, so that dropped output can't end a command.
func (s *stream) Write(b []byte) (int, error) {
	s.to.mu.Lock()
	defer s.to.mu.Unlock()
	for rest := b; len(rest) > 0; {
		line, after, ended := bytes.Cut(rest, []byte{'\n'})
		s.cut = s.cut || len(s.part)+len(line) > lineBytes
		room := lineBytes + s.mask.reach() - len(s.part)
		s.part = append(s.part, line[:min(room, len(line))]...)
		if ended {
			s.end(false)
		}
		rest = after
	}
	return len(b), nil
}

// end completes the current line.
func (s *stream) end(unfinished bool) {
	s.to.add(s.line(unfinished))
	s.part, s.cut = s.part[:0], false
}

// line formats the incomplete line.
func (s *stream) line(unfinished bool) Line {
	text := s.mask.hide(string(s.part), lineBytes, unfinished)
	text = strings.ToValidUTF8(strings.TrimRight(text, "\r"), "\uFFFD")
	if s.cut {
		text += "…"
	}
	return Line{Time: s.to.now(), Text: text, Version: s.version}
}

// close keeps the last line of a process that has ended.
func (s *stream) close() {
	s.to.mu.Lock()
	defer s.to.mu.Unlock()
	if len(s.part) > 0 {
		s.end(true)
	}
	s.to.streams = slices.DeleteFunc(s.to.streams, func(other *stream) bool { return other == s })
}

// note adds a line from the node about the process.
func (s *stream) note(text string) {
	s.to.mu.Lock()
	defer s.to.mu.Unlock()
	s.to.add(Line{Time: s.to.now(), Text: "lockstep: " + text, Version: s.version, note: true})
}

// quoteCheck adds what a health check has said. It replaces such a line at the end, so that frequent checks
// don't push out the command's lines.
func (s *stream) quoteCheck(text string) {
	o := s.to
	o.mu.Lock()
	defer o.mu.Unlock()
	if last := len(o.lines) - 1; last >= 0 && o.lines[last].check {
		o.bytes, o.lines = o.bytes-len(o.lines[last].Text), o.lines[:last]
	}
	o.add(Line{Time: o.now(), Text: "lockstep: " + text, Version: s.version, check: true})
}

func (o *output) add(l Line) {
	o.lines = append(o.lines, l)
	o.bytes += len(l.Text)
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
	for _, s := range o.streams {
		if len(s.part) > 0 {
			out = append(out, s.line(true))
		}
	}
	return out
}

// Output returns a command's last lines across restarts and versions. Secrets are masked.
func (r *Runner) Output(k Key) []Line {
	r.mu.Lock()
	o := r.outputs[k]
	r.mu.Unlock()
	if o == nil {
		return nil
	}
	return o.last()
}

// openOutput returns a stream into the output of an assignment's slot.
func (r *Runner) openOutput(h *Held, m mask) *stream {
	r.mu.Lock()
	defer r.mu.Unlock()
	o := r.outputs[h.Key]
	if o == nil {
		r.forgetOutputs()
		o = &output{now: func() time.Time { return time.Now().UTC().Truncate(time.Millisecond) }}
		r.outputs[h.Key] = o
	}
	if h.Definition.Program == nil {
		return o.open(0, m)
	}
	return o.open(h.Version, m)
}

// forgetOutputs drops the output of former tasks if the limit is reached.
func (r *Runner) forgetOutputs() {
	if len(r.outputs) < maxOutputs {
		return
	}
	here := map[Key]bool{}
	for _, s := range r.states {
		here[Key{s.Group, s.Task}] = true
	}
	for k := range r.outputs {
		if !here[k] {
			delete(r.outputs, k)
		}
	}
}

func sortedNames[V any](m map[string]V) []string { return slices.Sorted(maps.Keys(m)) }
