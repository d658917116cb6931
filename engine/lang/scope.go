package lang

import (
	"maps"
	"slices"

	"lockstep/engine/value"
)

// TxScope selects the parts of `tx` that an expression may use.
type TxScope int

// The scopes of tx.
const (
	TxNone  TxScope = iota // nothing: checks
	TxFull                 // id, revision, now, due, uuid(n), random(n): transactions and defaults
	TxQuery                // revision and now: queries
)

// Var is a variable in scope.
type Var struct {
	Name string
	Type Type
	Slot int // index in Frame.Slots
}

// Lazy finds a variable's value each time that an expression needs it. It charges its own cost.
type Lazy interface {
	Value(*Frame) (value.Value, *Fault)
}

// Scope has the names that an expression may use. It is immutable.
type Scope struct {
	tx       TxScope
	sqlNull  bool
	reading  reading
	untyped  bool // as before TypedVersion
	function bool // it has the params of a function
	vars     map[string]Var
	names    []string // in the order of declaration
	lazy     map[string]Lazy
}

// NewScope returns a scope without variables.
func NewScope(tx TxScope) *Scope { return &Scope{tx: tx} }

// With returns a scope with additional variables, which hide existing ones of the same
// name.
func (s *Scope) With(vars ...Var) *Scope {
	n := &Scope{tx: s.tx, sqlNull: s.sqlNull, reading: s.reading, untyped: s.untyped, vars: maps.Clone(s.vars), names: slices.Clone(s.names), lazy: maps.Clone(s.lazy)}
	if n.vars == nil {
		n.vars = map[string]Var{}
	}
	for _, v := range vars {
		if _, ok := n.vars[v.Name]; !ok {
			n.names = append(n.names, v.Name)
		}
		n.vars[v.Name] = v
		delete(n.lazy, v.Name)
	}
	return n
}

// WithLazy is With for a variable that has no slot.
func (s *Scope) WithLazy(name string, t Type, value Lazy) *Scope {
	n := s.With(Var{Name: name, Type: t})
	if n.lazy == nil {
		n.lazy = map[string]Lazy{}
	}
	n.lazy[name] = value
	return n
}

// UnknownNulls returns a scope in which comparisons treat null as SQL does, for checks of
// rows: ==, != and in with a null operand are a fault whose FromNull is true, unless the
// null is a literal. && and || treat this fault like SQL's unknown.
func (s *Scope) UnknownNulls() *Scope {
	n := *s
	n.sqlNull = true
	return &n
}

// Lookup finds a variable by name.
func (s *Scope) Lookup(name string) (Var, bool) {
	v, ok := s.vars[name]
	return v, ok
}
