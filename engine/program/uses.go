package program

import (
	"slices"

	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
)

// Use is the access of one step to a table, a topic or a file. Permissions to
// run a program depend on these (package engine/access).
type Use struct {
	Step   string // as in aborts
	Table  string // empty: it uses a topic or a file
	Topic  string // empty: any
	Writes bool
	// Deletes is the table if the step deletes a row. That can also change its Cascades.
	Deletes *schema.Table
	Called  bool // by a procedure that the step calls
	Sees    bool // the step gets values that the table has stored
	Numbers bool // the step itself gives a value to a sequence

	Right    TopicRight
	Consumer string // with TopicConsume; empty: any
	File     string // with FileWrite
}

// TopicRight is a way to use a topic.
type TopicRight uint8

// The ways to use a topic. All but the first concern declared topics.
const (
	TopicEmit TopicRight = iota
	TopicAppend
	TopicConsume
	TopicRead

	// FileWrite is the use of a file instead of a topic.
	FileWrite
)

// UsesTopics reports whether the program uses a declared topic.
func (p *Program) UsesTopics() bool {
	return slices.ContainsFunc(p.uses, func(u Use) bool { return u.Right != TopicEmit && u.Right != FileWrite })
}

// FilesTopic has the group's own messages about files in the change feed.
const FilesTopic = "$files"

const forgedFiles = "only the group emits to " + FilesTopic + "; choose another topic"

// Forges returns an abort if a step emits to FilesTopic, and otherwise nil. Language 7 refuses such steps.
func (p *Program) Forges() *Abort {
	for i := range p.uses {
		if u := &p.uses[i]; u.Topic == FilesTopic && u.Right == TopicEmit {
			return &Abort{Code: CodeInvalid, Step: u.Step, Message: forgedFiles}
		}
	}
	return nil
}

// Delays returns the procedures that the program's later steps call, and the step of each.
func (p *Program) Delays() []Delay { return p.delays }

// Delay is a later step.
type Delay struct {
	Step, Procedure string
	RunAs           string // AsCaller, AsGroup, or empty if the step doesn't say
}

// The values of a later step's run_as.
const (
	AsCaller = "caller"
	AsGroup  = "group"
)

// Functions returns the schema's functions that the program's own expressions call.
func (p *Program) Functions() []string { return p.functions }

// Uses returns the uses of all steps, including nested ones, in the order of the program.
// The slice is immutable.
func (p *Program) Uses() []Use { return p.uses }

// usesOf finds the uses of steps. The table of a step with an error may be missing.
func usesOf(list []step, into []Use) []Use {
	add := func(at string, t *schema.Table, writes bool) {
		if t != nil {
			into = append(into, Use{Step: at, Table: t.Name, Writes: writes, Sees: !writes})
		}
	}
	write := func(at string, t *schema.Table, gives func(column int) bool) {
		if add(at, t, true); t != nil {
			into[len(into)-1].Numbers = slices.ContainsFunc(t.Sequences, gives)
		}
	}
	for _, s := range list {
		switch s := s.(type) {
		case *getStep:
			add(s.at, s.table, false)
		case *scanStep:
			add(s.at, s.table, false)
		case *expectStep:
			add(s.at, s.table, false)
		case *rowStep:
			write(s.at, s.table, func(c int) bool { return c < len(s.columns) && s.columns[c] != nil })
		case *setStep:
			write(s.at, s.table, func(c int) bool {
				return s.upsert && s.table.IsKey(c) || slices.ContainsFunc(s.set, func(a assignment) bool { return a.column == c })
			})
			if s.table != nil {
				into[len(into)-1].Sees = true // as row
			}
		case *deleteStep:
			add(s.at, s.table, true)
			if s.table != nil {
				into[len(into)-1].Deletes = s.table
				into[len(into)-1].Sees = s.as != noSlot
			}
		case *emitStep:
			use := Use{Step: s.at, Topic: s.topic, Writes: true}
			if s.declared != nil {
				use.Right = TopicAppend
			}
			into = append(into, use)
		case *ackStep:
			use := Use{Step: s.at, Right: TopicConsume, Consumer: s.consumer, Writes: true}
			if s.topic != nil {
				use.Topic = s.topic.Name
			}
			into = append(into, use)
		case *ifStep:
			into = usesOf(s.otherwise, usesOf(s.then, into))
		case *eachStep:
			if s.rows != nil {
				add(s.at, s.rows.table, false)
			}
			into = usesOf(s.do, into)
		}
	}
	return into
}

// ScansTable reports whether the program's own steps scan a table, or loop over its rows.
func (p *Program) ScansTable(t *schema.Table) bool { return anyScans(p.steps, t) }

func anyScans(list []step, t *schema.Table) bool {
	return slices.ContainsFunc(list, func(s step) bool {
		switch s := s.(type) {
		case *scanStep:
			return s.table == t
		case *ifStep:
			return anyScans(s.then, t) || anyScans(s.otherwise, t)
		case *eachStep:
			return s.rows != nil && s.rows.table == t || anyScans(s.do, t)
		}
		return false
	})
}

// AllowsParts reports whether a procedure says parts: true. Its author then accepts that a caller undoes its writes.
func (c *Compiled) AllowsParts(p *Program) bool {
	return c.Doc.Cursor(new(tree.Problems)).Field("procedures").Field(p.Name).Field("parts").Flag()
}

// Reading returns a program that only reads a table. Permissions for reads of rows
// without a program are checked with it.
func Reading(t *schema.Table) *Program {
	return &Program{ReadOnly: true, uses: []Use{{Table: t.Name}}}
}
