package access

import (
	"lockstep/engine/program"
	"lockstep/engine/schema/tree"
)

// The limits of access tables and roles.
const (
	// MaxTableBytes limits an encoded Table. Each change writes the whole table in one
	// entry, and every replica keeps it in memory.
	MaxTableBytes = 1 << 20
	// MaxCallers limits the number of valid tokens in a cluster.
	MaxCallers = 4096
	// MaxRoles limits the number of users' roles. MaxCallerRoles limits those of one
	// caller, because each transaction checks all of them.
	MaxRoles       = 256
	MaxCallerRoles = 16
	// MaxRoleBytes limits the document of a role to ten times the usual size.
	MaxRoleBytes = 16 << 10
	// MaxRules limits each list of a document. MaxConditions limits the number of
	// expressions in all lists. Each takes about 200 µs to compile when a group executes
	// its first transaction with that role.
	MaxRules      = 256
	MaxConditions = 32
	// MaxLookups limits the lookups of a role. Each is compiled for each condition that uses it.
	MaxLookups = 8
	// MaxConditionBytes limits one expression to about ten lines.
	MaxConditionBytes = 1 << 10
	// MaxNameBytes limits the names of callers and roles.
	MaxNameBytes = 64
)

// shownVoid limits the rules with errors that a refusal names.
const shownVoid = 3

// A refusal, which may be stored as an outcome, names only so many prefixes of files, with so many characters each.
const shownPrefixes, shownPrefixLength = 8, 256

// hiddenCost is the cost of a hidden row in a transaction's scan, and of a lookup.
const hiddenCost = program.CostLimit / program.MaxRowsRead

func documentLimits() tree.Limits {
	return tree.Limits{Bytes: MaxRoleBytes, Depth: 8, Nodes: 4 * MaxRules}
}
