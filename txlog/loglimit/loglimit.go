// Package loglimit keeps repeated lines from filling a log. It is the only place that does, so other
// code logs a problem whenever it meets it.
//
// Lines repeat each other if they have the same message and are about the same thing. Errors, numbers,
// times and ports don't make a warning another one, unless the number names a group, a replica or a peer.
// Lines of the level info repeat only if they are equal, and debugging is not limited. Nothing is dropped
// silently: after a minute, the last line that was held back appears with their number as repeated.
//
// A line that is a record must be written through Exempt.
package loglimit

import (
	"context"
	"log/slog"
	"net"
	"strings"
	"sync"
	"time"
)

// These limits are for one window.
const (
	window = time.Minute
	// maxRepeats limits the lines about one thing.
	maxRepeats = 3
	// maxSubjects limits the things that warnings with one message are about. Strangers can choose some of them.
	maxSubjects = 300
	// maxTracked limits the memory. Further lines of the level info pass, and warnings count by their message.
	maxTracked = 10_000
)

// Handler returns a handler that passes lines on to next, except those that repeat too often.
func Handler(next slog.Handler) slog.Handler { return &handler{next: next, counts: &counts{}} }

// Flush writes what the Handler of a logger still holds back. Call it before the program ends.
func Flush(log *slog.Logger) {
	if h, ok := log.Handler().(*handler); ok {
		h.counts.endWindow()
	}
}

// Exempt returns a logger without the limit. It is for records: lines that may be all that is left of an
// operator's action, or of a loss. Their number would not replace them.
func Exempt(log *slog.Logger) *slog.Logger {
	if h, ok := log.Handler().(*handler); ok {
		return slog.New(h.next)
	}
	return log
}

type handler struct {
	next   slog.Handler
	scope  string // its attributes and groups
	counts *counts
}

func (h *handler) Enabled(ctx context.Context, level slog.Level) bool {
	return h.next.Enabled(ctx, level)
}

func (h *handler) WithAttrs(attrs []slog.Attr) slog.Handler {
	return &handler{h.next.WithAttrs(attrs), h.scope + slog.GroupValue(attrs...).String(), h.counts}
}

func (h *handler) WithGroup(name string) slog.Handler {
	return &handler{h.next.WithGroup(name), h.scope + name + ".", h.counts}
}

func (h *handler) Handle(ctx context.Context, r slog.Record) error {
	if r.Level < slog.LevelInfo || h.counts.admit(key{r.Level, r.Message, h.subject(r)}, h.next, r) {
		return h.next.Handle(ctx, r)
	}
	return nil
}

// subject says what a line is about.
func (h *handler) subject(r slog.Record) string {
	var b strings.Builder
	b.WriteString(h.scope)
	for a := range r.Attrs {
		if b.WriteByte(0); r.Level < slog.LevelWarn || isName(a) {
			b.WriteString(a.String())
		} else {
			b.WriteString(identity(a.Value.Resolve()))
		}
	}
	return b.String()
}

// isName reports whether a number says what a line is about. Below the router, things have no other names.
func isName(a slog.Attr) bool { return a.Key == "group" || a.Key == "replica" || a.Key == "peer" }

// identity returns the part of a value that stays the same when a problem occurs again.
func identity(v slog.Value) string {
	if _, isError := v.Any().(error); isError || v.Kind() != slog.KindString && v.Kind() != slog.KindAny {
		return ""
	}
	text := v.String()
	if host, _, err := net.SplitHostPort(text); err == nil && net.ParseIP(host) != nil {
		return host
	}
	return text
}

type key struct {
	level            slog.Level
	message, subject string
}

// counts has the lines of the present window, which begins with its first line.
type counts struct {
	mu       sync.Mutex
	lines    map[key]*count
	subjects map[string]int // by the message of a warning
}

type count struct {
	n    int
	last slog.Record // that was held back
	to   slog.Handler
}

// admit counts a line, and reports whether it may appear now.
func (c *counts) admit(k key, to slog.Handler, r slog.Record) bool {
	c.mu.Lock()
	defer c.mu.Unlock()
	if c.lines == nil {
		c.lines, c.subjects = map[key]*count{}, map[string]int{}
		time.AfterFunc(window, c.endWindow)
	}
	if c.lines[k] == nil {
		switch full := len(c.lines) >= maxTracked; {
		case k.level < slog.LevelWarn && full:
			return true
		case k.level < slog.LevelWarn:
		case full || c.subjects[k.message] == maxSubjects:
			k.subject = ""
		default:
			c.subjects[k.message]++
		}
	}
	line := c.lines[k]
	if line == nil {
		line = &count{}
		c.lines[k] = line
	}
	if line.n++; line.n > maxRepeats {
		line.last, line.to = frozen(r), to
	}
	return line.n <= maxRepeats
}

// frozen returns a copy of a line that refers to nothing that its writer may change.
func frozen(r slog.Record) slog.Record {
	kept := slog.NewRecord(r.Time, r.Level, r.Message, r.PC)
	for a := range r.Attrs {
		if a.Value = a.Value.Resolve(); a.Value.Kind() == slog.KindAny {
			a.Value = slog.StringValue(a.Value.String())
		}
		kept.AddAttrs(a)
	}
	return kept
}

func (c *counts) endWindow() {
	c.mu.Lock()
	lines := c.lines
	c.lines = nil
	c.mu.Unlock()
	for _, line := range lines {
		if line.n > maxRepeats {
			line.last.AddAttrs(slog.Int("repeated", line.n-maxRepeats))
			_ = line.to.Handle(context.Background(), line.last) // a Logger ignores this error too
		}
	}
}
