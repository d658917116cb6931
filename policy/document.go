package policy

import (
	"encoding/json"
	"math"
	"strconv"
	"strings"
	"time"

	"lockstep/engine/schema/tree"
)

// Problem is an error in a document; see tree.Problem.
type Problem = tree.Problem

// Document is a policy document with its defaults filled in.
type Document struct {
	Name     string
	Task     string // the name of a task, or a glob pattern
	Groups   string // an expression; empty: all groups
	Require  []string
	Prefer   []Preference
	Spread   string // the label of nodes that copies spread over; empty: zone
	Hold     time.Duration
	Margin   float64
	Priority int
	Count    int
	Schedule string // five fields, in UTC; empty: none
	Enabled  bool
	// FutureLabels has the labels that it may read although no node has them.
	FutureLabels []string

	root *tree.Node // parsed document and its path, for the positions of problems
	path *tree.Path
}

// Preference is an expression and its weight.
type Preference struct {
	Expr   string
	Weight float64
}

// optionalFields is in the order in which errors list the fields.
var optionalFields = []string{"groups", "require", "prefer", "spread", "hold", "margin", "priority", "count", "schedule", "enabled", "future_labels"}

// Parse reads a policy document in YAML or JSON. If the document is nil, there is at least one
// problem. Every problem names its position. Compiler.Compile checks the expressions.
func Parse(src []byte) (*Document, []Problem) { return parse(src, readPossibleTask) }

func parse(src []byte, task func(tree.Cursor) string) (*Document, []Problem) {
	return parseWith(src, documentLimits(), func(top tree.Cursor) *Document { return readDocument(top, task) })
}

// parseWith parses src and returns what read makes of it, or the problems that either has found.
func parseWith[T any](src []byte, limits tree.Limits, read func(tree.Cursor) T) (T, []Problem) {
	var none T
	root, problems := tree.Parse(src, limits)
	if problems != nil {
		return none, problems
	}
	var ps tree.Problems
	result := read(tree.Root(root, &ps))
	if !ps.None() {
		return none, ps.List()
	}
	return result, nil
}

func readDocument(top tree.Cursor, task func(tree.Cursor) string) *Document {
	d := &Document{Count: 1, Enabled: true, root: top.Node, path: top.Path}
	if !top.Object([]string{"policy", "task"}, optionalFields...) {
		return d
	}
	d.Name, d.Task = readName(top.Field("policy")), task(top.Field("task"))
	d.Groups = readExpr(top.Field("groups"))
	if list := top.Field("require"); list.Here() && few(list) {
		for _, e := range list.Elements() {
			d.Require = append(d.Require, readExpr(e))
		}
	}
	if list := top.Field("prefer"); list.Here() && few(list) {
		for _, e := range list.Elements() {
			d.Prefer = append(d.Prefer, readPreference(e))
		}
	}
	if f := top.Field("spread"); f.Here() {
		d.Spread = readSpread(f, d.Task)
	}
	if f := top.Field("hold"); f.Here() {
		d.Hold = readSpan(f, MaxHold)
	}
	if f := top.Field("margin"); f.Here() {
		d.Margin = readNumber(f, 0, MaxWeight)
	}
	if f := top.Field("priority"); f.Here() {
		d.Priority = readInt(f, -MaxPriority, MaxPriority)
	}
	if f := top.Field("count"); f.Here() {
		if d.Count = readInt(f, 1, MaxCount); d.Count > 1 && !manyHolders(d.Task) {
			f.Fail(tree.Invalid, "%s has one holder; reader, backup and application tasks may have several", d.Task)
		}
	}
	if f := top.Field("schedule"); f.Here() {
		d.Schedule = readSchedule(f, d.Task)
	}
	if f := top.Field("enabled"); f.Here() {
		d.Enabled = f.Flag()
	}
	if list := top.Field("future_labels"); list.Here() && few(list) {
		for _, e := range list.Elements() {
			label, _ := e.Text()
			d.FutureLabels = append(d.FutureLabels, label)
		}
	}
	return d
}

func readSpread(f tree.Cursor, task string) string {
	label, ok := f.Text()
	switch {
	case !ok:
	case task != TaskCopy:
		f.Fail(tree.Invalid, "only copies are spread: write it in a policy for the task copy")
	case len(label) > MaxNameBytes || !plainName(label, "-_./") || strings.HasPrefix(label, "node.labels."):
		f.Fail(tree.Invalid, "the name of one label is wanted, such as host")
	}
	return label
}

// manyHolders reports whether any task that matches a pattern may have several holders.
func manyHolders(pattern string) bool {
	switch pattern {
	case TaskPrimary, TaskVerify, TaskCopy:
		return false
	}
	return true
}

func few(list tree.Cursor) bool {
	if !list.IsList() {
		return false
	}
	if n := len(list.Node.Items); n > MaxExpressions {
		list.Fail(tree.Invalid, "%d expressions; at most %d are taken", n, MaxExpressions)
		return false
	}
	return true
}

func readName(f tree.Cursor) string {
	name, ok := f.Text()
	switch {
	case !ok:
	case len(name) > MaxNameBytes:
		f.Fail(tree.Invalid, "the name has %d bytes; at most %d are taken", len(name), MaxNameBytes)
	case !plainName(name, "-_."):
		f.Fail(tree.Invalid, "a name has letters, digits, '-', '_' and '.', and begins with a letter or digit")
	case builtinName(name):
		f.Fail(tree.Invalid, "%s is built in; choose another name", name)
	}
	return name
}

func readTask(f tree.Cursor) string {
	task, ok := f.Text()
	switch {
	case !ok:
	case KindOf(task) == KindPush && len(task) <= maxPushName && plainName(task, "-_.:*?"):
	case len(task) > MaxNameBytes:
		f.Fail(tree.Invalid, "the name has %d bytes; at most %d are taken", len(task), MaxNameBytes)
	case !plainName(task, "-_./*?"):
		f.Fail(tree.Invalid, "a task's name has letters, digits, '-', '_' and '.'; '*' and '?' stand for any text and any character")
	}
	return task
}

// plainName reports whether a name has only ASCII letters, digits and the given signs, and begins
// with a letter, digit or wildcard.
func plainName(name, signs string) bool {
	for i, c := range []byte(name) {
		letter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
		if !letter && (strings.IndexByte(signs, c) < 0 || i == 0 && c != '*' && c != '?') {
			return false
		}
	}
	return name != ""
}

// readExpr reads the text of an expression. It also accepts true and false without quotes.
func readExpr(f tree.Cursor) string {
	if f.Here() && f.Node.Kind == tree.Bool {
		return strconv.FormatBool(f.Node.Bool)
	}
	text, ok := f.Text()
	if ok && len(text) > MaxExpressionBytes {
		f.Fail(tree.Invalid, "the expression has %d bytes; at most %d are taken", len(text), MaxExpressionBytes)
	}
	return text
}

func readPreference(e tree.Cursor) Preference {
	p := Preference{Weight: 1}
	if !e.Object([]string{"expr"}, "weight") {
		return p
	}
	p.Expr = readExpr(e.Field("expr"))
	if f := e.Field("weight"); f.Here() {
		before := e.Problems.Len()
		p.Weight = readNumber(f, -MaxWeight, MaxWeight)
		if p.Weight == 0 && e.Problems.Len() == before {
			f.Fail(tree.Invalid, "a weight of 0 prefers nothing; leave the expression out")
		}
	}
	return p
}

func readNumber(f tree.Cursor, least, most float64) float64 {
	if f.Node.Kind != tree.Int && f.Node.Kind != tree.Float {
		f.Fail(tree.Malformed, "a number is wanted here, not %s", f.Node.Kind)
		return 0
	}
	n, err := strconv.ParseFloat(f.Node.Text, 64)
	if err != nil || math.IsNaN(n) || n < least || n > most {
		f.Fail(tree.Invalid, "a number from %g to %g is wanted", least, most)
		return 0
	}
	return n
}

func readInt(f tree.Cursor, least, most int) int {
	if f.Node.Kind != tree.Int {
		f.Fail(tree.Malformed, "a whole number is wanted here, not %s", cmpText(f.Node))
		return least
	}
	n, err := strconv.Atoi(f.Node.Text)
	if err != nil || n < least || n > most {
		f.Fail(tree.Invalid, "a whole number from %d to %d is wanted", least, most)
		return least
	}
	return n
}

func cmpText(n *tree.Node) string {
	if n.Kind == tree.Float {
		return n.Text
	}
	return n.Kind.String()
}

// readSpan reads a duration such as 30s or 1h30m.
func readSpan(f tree.Cursor, most time.Duration) time.Duration {
	if f.Node.Kind == tree.Int || f.Node.Kind == tree.Float {
		f.Fail(tree.Malformed, "a duration is text with a unit; write it as %ss or 1h30m", f.Node.Text)
		return 0
	}
	text, ok := f.Text()
	if !ok {
		return 0
	}
	d, err := time.ParseDuration(text)
	switch {
	case err != nil:
		f.Fail(tree.Invalid, "%q is no duration; write it as 30s or 1h30m", text)
	case d < 0 || d > most:
		f.Fail(tree.Invalid, "a duration from 0s to %s is wanted", most)
	}
	return d
}

// document is the JSON form. Its order is that of the output.
type document struct {
	Name     string       `json:"policy"`
	Task     string       `json:"task"`
	Groups   string       `json:"groups,omitempty"`
	Require  []string     `json:"require,omitempty"`
	Prefer   []preference `json:"prefer,omitempty"`
	Spread   string       `json:"spread,omitempty"`
	Hold     string       `json:"hold"`
	Margin   float64      `json:"margin"`
	Priority int          `json:"priority"`
	Count    int          `json:"count"`
	Schedule string       `json:"schedule,omitempty"`
	Enabled  bool         `json:"enabled"`

	FutureLabels []string `json:"future_labels,omitempty"`
}

type preference struct {
	Expr   string  `json:"expr"`
	Weight float64 `json:"weight"`
}

// MarshalJSON writes the whole document with its defaults. Equal policies have equal text, however
// they were written. Parse can read it.
func (d *Document) MarshalJSON() ([]byte, error) {
	out := document{Name: d.Name, Task: d.Task, Groups: d.Groups, Require: d.Require, Spread: d.Spread, Hold: d.Hold.String(),
		Margin: d.Margin, Priority: d.Priority, Count: d.Count, Schedule: d.Schedule, Enabled: d.Enabled, FutureLabels: d.FutureLabels}
	for _, p := range d.Prefer {
		out.Prefer = append(out.Prefer, preference(p))
	}
	return json.Marshal(out)
}
