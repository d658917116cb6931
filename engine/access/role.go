package access

import (
	"cmp"
	"encoding/json"
	"math"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
)

// The built-in roles. Routers check the permissions of operators and admins that don't
// concern data.
const (
	Reader   = "reader"   // may read all rows and files
	Writer   = "writer"   // may read and write all rows and files, and call all procedures
	Operator = "operator" // may manage nodes and groups, and see no rows
	Admin    = "admin"    // may do everything
)

// Builtins returns the names of the built-in roles.
func Builtins() []string { return []string{Reader, Writer, Operator, Admin} }

// All means every procedure, table or topic.
const All = "*"

// Role is a document with the permissions of its holders.
type Role struct {
	Name  string
	Group string // a group's name, or a pattern; All: every group
	Call  []Rule // procedures
	Read  []Rule // tables and topics; permission to write a row includes reading it
	Write []Rule // tables
	Emit  []string

	Append  []string // declared topics
	Consume []ConsumeRule
	Files   FileRules

	Functions []string // of the schema, for its own steps

	Users   bool // its holders may issue sessions with this role that name a user
	Holds   bool // those users may hold rows, which keeps all others from writing them
	Lookups map[string]Lookup

	root          *tree.Node // the parsed document, for the places of problems
	appliedMillis int64      // see Stamp
}

// Rule permits access to what it names, if its conditions are fulfilled.
type Rule struct {
	Name  string // of a procedure, table or topic, or All
	Topic bool   // it names a topic, and has no conditions
	// When is an expression over caller, and over the params of a procedure or the row of
	// a table; empty: always.
	When string
	// Rows are conditions for a procedure: every row that it reads or writes must fulfil
	// the condition for its table. They can use caller, params and row.
	Rows []RowRule
	// Writes are like Rows, but only for the rows that the procedure changes. They hide nothing from it.
	Writes []RowRule
}

// rowConditions returns Rows and Writes.
func (r *Rule) rowConditions() []RowRule { return slices.Concat(r.Rows, r.Writes) }

// conditional reports whether the rule has any condition.
func (r *Rule) conditional() bool { return r.When != "" || r.Rows != nil || r.Writes != nil }

// LimitsWrites reports whether a rule has Writes, which only clusters with format 9 may store.
func (r *Role) LimitsWrites() bool {
	return slices.ContainsFunc(r.Call, func(rule Rule) bool { return rule.Writes != nil })
}

// RowRule is a condition on the rows of a table.
type RowRule struct{ Table, When string }

// Parse parses a role document in YAML or JSON, for the latest version of the language.
// If the role is nil, there is at least one problem, and each names its place. Check
// checks the expressions.
func Parse(src []byte) (*Role, []tree.Problem) { return ParseIn(lang.NewestVersion, src) }

// ParseIn parses a role for a version of the language. Execution depends on roles, so all
// replicas must interpret them in the same way, whichever program they run. New fields
// and changed limits therefore need a new language version (fieldsOf), which a group only
// uses when all its replicas support it. The field files is in every version instead: no role may
// have it before the cluster has the format of files, and older programs can't run that. The same
// is true of functions, users, holds, lookups and files.when, which reach a group's log only with format 8,
// and of a call's writes, which needs format 9.
func ParseIn(language uint32, src []byte) (*Role, []tree.Problem) {
	root, problems := tree.Parse(src, documentLimits())
	if problems != nil {
		return nil, problems
	}
	var ps tree.Problems
	top := tree.Root(root, &ps)
	if places := topicPlaces(top); len(places) > 0 && !schema.NeedServices(places[0], language, "a permission for a declared topic") {
		return nil, ps.List()
	}
	r := readRole(top, fieldsOf(language))
	if !ps.None() {
		return nil, ps.List()
	}
	return r, nil
}

// fieldsOf returns the fields of a role in a version of the language, in addition to its
// name.
func fieldsOf(language uint32) []string {
	fields := []string{"group", "call", "read", "write", "emit", "files", "functions", "users", "holds", "lookups"}
	if language >= lang.ServicesVersion {
		fields = append(fields, "append", "consume")
	}
	if language == lang.TrialVersion {
		fields = append(fields, "trial") // without a meaning, for tests of new fields
	}
	return fields
}

// GroupOf returns the group of a stored role, even if this program does not support the
// rest of the document. So all nodes write the same roles to a group's log.
func GroupOf(document string) string { return cmp.Or(headOf(document).Group, All) }

// NamesUsers reports whether a stored role has the right Users.
func NamesUsers(document string) bool { return headOf(document).Users }

type head struct {
	Role, Group string
	Users       bool
}

func headOf(document string) (head head) {
	_ = json.Unmarshal([]byte(document), &head) // a field that can't be read stays empty
	return head
}

func readRole(top tree.Cursor, fields []string) *Role {
	r := &Role{Group: All, root: top.Node, appliedMillis: math.MaxInt64}
	if !top.Object([]string{"role"}, fields...) {
		return r
	}
	if f := top.Field("role"); f.Here() {
		name, ok := f.Text()
		switch {
		case ok && !IsName(name):
			f.Fail(tree.Invalid, "a role's name %s", nameForm)
		case slices.Contains(Builtins(), name):
			f.Fail(tree.Invalid, "%s is built in; choose another name", name)
		}
		r.Name = name
	}
	if f := top.Field("group"); f.Here() {
		if text, ok := f.Text(); ok && !IsPattern(text) {
			f.Fail(tree.Invalid, "the name of a group is wanted, or a pattern in which * stands for any text")
		} else if ok {
			r.Group = text
		}
	}
	conditions := 0
	r.Call = readRules(top.Field("call"), "procedure", false, &conditions)
	r.Read = readRules(top.Field("read"), "table", true, &conditions)
	r.Write = readRules(top.Field("write"), "table", false, &conditions)
	for _, e := range few(top.Field("emit")) {
		topic, ok := e.Text()
		if ok && topic == "" {
			e.Fail(tree.Invalid, "the name of a topic is empty")
		}
		r.Emit = append(r.Emit, topic)
	}
	for _, e := range few(top.Field("functions")) {
		r.Functions = append(r.Functions, readTarget(e, "function"))
	}
	r.readTopicRules(top)
	r.Files = readFileRules(top.Field("files"), &conditions)
	r.Users, r.Holds, r.Lookups = top.Field("users").Flag(), top.Field("holds").Flag(), readLookups(top.Field("lookups"))
	if conditions > MaxConditions {
		top.Fail(tree.Invalid, "%d conditions; a role has at most %d", conditions, MaxConditions)
	}
	if top.Problems.None() && len(r.Call)+len(r.Read)+len(r.Write)+len(r.Emit)+len(r.Append)+len(r.Consume)+len(r.Functions) == 0 && r.Files.Empty() {
		top.Fail(tree.Invalid, "the role allows nothing: say what its holders may call, read, write, emit, append or consume, or which files they may use")
	}
	return r
}

// few returns the elements of a list if it is not too long.
func few(list tree.Cursor) []tree.Cursor {
	if !list.Here() || !list.IsList() {
		return nil
	}
	if n := len(list.Node.Items); n > MaxRules {
		list.Fail(tree.Invalid, "%d entries; at most %d are taken", n, MaxRules)
		return nil
	}
	return list.Elements()
}

// readRules reads a list of names and of objects with conditions.
func readRules(list tree.Cursor, kind string, orTopics bool, conditions *int) (rules []Rule) {
	for _, e := range few(list) {
		if e.Node.Kind == tree.String {
			rules = append(rules, Rule{Name: readTarget(e, kind)})
			continue
		}
		if topic := e.Field("topic"); orTopics && topic.Here() {
			e.Object([]string{"topic"})
			rules = append(rules, Rule{Name: readTopic(topic), Topic: true})
			continue
		}
		optional := []string{"when"}
		if kind == "procedure" {
			optional = append(optional, "rows", "writes")
		}
		if !e.Object([]string{kind}, optional...) {
			continue
		}
		rule := Rule{Name: readTarget(e.Field(kind), kind), When: readWhen(e.Field("when"), conditions)}
		rule.Rows = readRowRules(e.Field("rows"), conditions)
		rule.Writes = readRowRules(e.Field("writes"), conditions)
		if rule.Name == All && rule.conditional() {
			e.Fail(tree.Invalid, "a condition is for one %s, for each has its own fields: name it", kind)
		}
		rules = append(rules, rule)
	}
	return rules
}

func readRowRules(byTable tree.Cursor, conditions *int) (rules []RowRule) {
	if !byTable.Here() || !byTable.IsMap() {
		return nil
	}
	for _, e := range byTable.Entries() {
		rules = append(rules, RowRule{e.Key, readWhen(e.Value, conditions)})
	}
	return rules
}

func readTarget(f tree.Cursor, kind string) string {
	name, ok := f.Text()
	if ok && name != All && !isWord(name) {
		f.Fail(tree.Invalid, "%q is no name of a %s; * stands for all of them", name, kind)
	}
	return name
}

func readWhen(f tree.Cursor, conditions *int) string {
	if !f.Here() {
		return ""
	}
	*conditions++
	text, ok := f.Text()
	switch {
	case ok && strings.TrimSpace(text) == "":
		f.Fail(tree.Invalid, "the condition is empty: leave it out, or write one")
	case len(text) > MaxConditionBytes:
		f.Fail(tree.Invalid, "the condition has %d bytes; at most %d are taken", len(text), MaxConditionBytes)
	}
	return text
}

// nameForm describes the form that IsName requires.
const nameForm = "has letters, digits, '-', '_' and '.', at most 64, and begins with a letter or digit"

// IsName reports whether a role or a caller may have the name.
func IsName(name string) bool {
	return len(name) <= MaxNameBytes && plain(name, "-_.")
}

// IsPattern reports whether a text is a valid pattern for groups.
func IsPattern(text string) bool { return len(text) <= MaxNameBytes && plain(text, "-_*") }

// isWord reports whether a text is a valid name in schemas.
func isWord(name string) bool { return len(name) <= MaxNameBytes && plain(name, "_") }

func plain(name, signs string) bool {
	for i, c := range []byte(name) {
		letter := c >= 'a' && c <= 'z' || c >= 'A' && c <= 'Z' || c >= '0' && c <= '9'
		if !letter && (strings.IndexByte(signs, c) < 0 || i == 0 && c != '*') {
			return false
		}
	}
	return name != ""
}

// Covers reports whether a pattern matches a group.
func Covers(pattern, group string) bool {
	first, rest, many := strings.Cut(pattern, "*")
	if !many {
		return pattern == group
	}
	if !strings.HasPrefix(group, first) {
		return false
	}
	group = group[len(first):]
	for {
		part, after, more := strings.Cut(rest, "*")
		if !more {
			return strings.HasSuffix(group, part)
		}
		at := strings.Index(group, part)
		if at < 0 {
			return false
		}
		group, rest = group[at+len(part):], after
	}
}

// form is the JSON form of a role.
type form struct {
	Role  string     `json:"role"`
	Group string     `json:"group"`
	Call  []ruleForm `json:"call,omitempty"`
	Read  []ruleForm `json:"read,omitempty"`
	Write []ruleForm `json:"write,omitempty"`
	Emit  []string   `json:"emit,omitempty"`

	Append  []string      `json:"append,omitempty"`
	Consume []ConsumeRule `json:"consume,omitempty"`
	Files   FileRules     `json:"files,omitzero"`

	Functions []string `json:"functions,omitempty"`

	Users   bool              `json:"users,omitempty"`
	Holds   bool              `json:"holds,omitempty"`
	Lookups map[string]Lookup `json:"lookups,omitempty"`
}

type ruleForm struct {
	rule Rule
	kind string
}

// MarshalJSON returns just the name of a rule without conditions.
func (f ruleForm) MarshalJSON() ([]byte, error) {
	if f.rule.Topic {
		return json.Marshal(map[string]string{"topic": f.rule.Name})
	}
	if !f.rule.conditional() {
		return json.Marshal(f.rule.Name)
	}
	out := map[string]any{f.kind: f.rule.Name}
	if f.rule.When != "" {
		out["when"] = f.rule.When
	}
	if f.rule.Rows != nil {
		out["rows"] = byTable(f.rule.Rows)
	}
	if f.rule.Writes != nil {
		out["writes"] = byTable(f.rule.Writes)
	}
	return json.Marshal(out)
}

func byTable(rules []RowRule) map[string]string {
	conditions := map[string]string{}
	for _, r := range rules {
		conditions[r.Table] = r.When
	}
	return conditions
}

// MarshalJSON returns the whole document. Equal roles have equal text, whatever form they
// were written in, and Parse accepts it.
func (r *Role) MarshalJSON() ([]byte, error) {
	forms := func(rules []Rule, kind string) (out []ruleForm) {
		for _, rule := range rules {
			out = append(out, ruleForm{rule, kind})
		}
		return out
	}
	return json.Marshal(form{
		Role: r.Name, Group: r.Group, Emit: r.Emit, Append: r.Append, Consume: r.Consume, Files: r.Files, Functions: r.Functions, Users: r.Users, Holds: r.Holds, Lookups: r.Lookups,
		Call: forms(r.Call, "procedure"), Read: forms(r.Read, "table"), Write: forms(r.Write, "table"),
	})
}
