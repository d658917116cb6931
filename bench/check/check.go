package check

import (
	"encoding/json"
	"fmt"
	"slices"
)

// MaxReported is the most anomalies that a check reports. One is enough to fail.
const MaxReported = 5

// Result is the result of one check at the end of a run.
type Result struct {
	Name      string   `json:"-"`
	OK        bool     `json:"ok"`
	Detail    string   `json:"detail"`              // what was checked
	Anomalies []string `json:"anomalies,omitempty"` // the first anomalies found
}

// Merge merges two checks of the same name.
func (c Result) Merge(other Result, between string) Result {
	return Result{
		Name: c.Name, OK: c.OK && other.OK, Detail: c.Detail + between + other.Detail,
		Anomalies: slices.Concat(c.Anomalies, other.Anomalies),
	}
}

// Results are the results of all checks of a run.
type Results []Result

// OK reports whether all checks passed. It is false if there are none: that proves nothing.
func (c Results) OK() bool {
	for _, one := range c {
		if !one.OK {
			return false
		}
	}
	return len(c) > 0
}

// MarshalJSON writes {"ok": …, "NAME": {"ok": …, "detail": …}, …}.
func (c Results) MarshalJSON() ([]byte, error) {
	doc := map[string]any{"ok": c.OK()}
	for _, one := range c {
		doc[one.Name] = one
	}
	return json.Marshal(doc)
}

// Failure returns an error that lists the failed checks; nil if there are none.
func (c Results) Failure() error {
	if c.OK() {
		return nil
	}
	text := ""
	for _, one := range c {
		if !one.OK {
			text += fmt.Sprintf("\n  %s: %s", one.Name, one.Detail)
			for _, a := range one.Anomalies {
				text += "\n    " + a
			}
		}
	}
	return &Error{text}
}

// Error lists the checks that failed. Either the cluster has a bug or bench does.
type Error struct{ text string }

func (e *Error) Error() string { return "checks failed:" + e.text }

// Finding collects the anomalies that a check finds.
type Finding struct {
	Count int
	first []string
}

// Add notes an anomaly.
func (f *Finding) Add(format string, args ...any) {
	if f.Count++; f.Count <= MaxReported {
		f.first = append(f.first, fmt.Sprintf(format, args...))
	}
}

// Result returns the result of the check.
func (f *Finding) Result(name, format string, args ...any) Result {
	detail := fmt.Sprintf(format, args...)
	if f.Count > 0 {
		detail += fmt.Sprintf("; anomalies: %d", f.Count)
	}
	return Result{Name: name, OK: f.Count == 0, Detail: detail, Anomalies: f.first}
}
