package policy

import (
	"time"

	"lockstep/engine/schema/tree"
)

// Limits of policies.
const (
	// MaxDocumentBytes limits a document. It is fifty times the usual size, and small enough for a
	// row of the catalog.
	MaxDocumentBytes = 64 << 10

	// MaxNameBytes limits the names of policies and tasks.
	MaxNameBytes = 128

	// MaxExpressions limits require and prefer, each. An explanation shows every expression for
	// every candidate.
	MaxExpressions = 32

	// MaxExpressionBytes limits an expression to about twenty lines.
	MaxExpressionBytes = 2 << 10

	// MaxWeight limits weights and margins, and so scores. It is far below the size at which
	// floating-point numbers lose integers.
	MaxWeight = 1e6

	// MaxPriority limits the absolute value of a priority.
	MaxPriority = 1_000_000

	// MaxCount limits the holders of one task.
	MaxCount = 64

	// MaxHold limits hold, so that a wrong unit doesn't fix a task forever.
	MaxHold = 30 * 24 * time.Hour

	// MaxPolicies limits a Set. Every policy is checked for each task of each group.
	MaxPolicies = 1_000

	// MaxCandidates limits the nodes in one decision.
	MaxCandidates = 1_000

	// MaxCandidateCost limits the evaluation of one policy for one candidate, in units of the
	// language (tens of nanoseconds each). It is about a millisecond. An expression that exceeds it
	// fails.
	MaxCandidateCost = 20_000

	// MaxLabels limits the labels of a node, group or task.
	MaxLabels = 64

	// MaxLabelBytes limits the name and the value of a label of a group or task.
	MaxLabelBytes = 255
)

// documentLimits limits the parsing of a document.
func documentLimits() tree.Limits {
	return tree.Limits{Bytes: MaxDocumentBytes, Depth: 8, Nodes: 1_000}
}
