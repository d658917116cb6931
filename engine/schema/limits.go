package schema

import "lockstep/engine/schema/tree"

// The limits of a schema document. They limit the work of replicas when they compile a
// schema. All replicas must accept the same documents, so the limits are part of the
// language version.
const (
	MaxDocumentBytes = 1 << 20 // of the document as sent
	maxDocumentDepth = 64      // two levels for each nested "if"; far more than is readable
	maxDocumentNodes = 100_000 // values in the document
	MaxTables        = 1_000   // in a schema
	MaxColumns       = 500     // of a table; rows are always decoded completely
	MaxKeyColumns    = 8       // of a key or an index; more usually mean that a column is missing
	MaxIndexes       = 64      // of a table; each write updates all of them
	MaxChecks        = 64      // of a table; each write evaluates all of them
	// MaxTableExpressions limits the defaults and checks of all tables together; each
	// takes about 100 µs to compile.
	MaxTableExpressions = 8_000
	MaxTableText        = 256 << 10 // total size of those in bytes: at most about 3 s
	MaxNameBytes        = 64        // of a table, column, index, param, procedure or code
	MaxLabelBytes       = 255       // of a topic or a task's name
	MaxTypeDepth        = 8         // nested lists and objects in the type of a param
	fillCost            = 100_000   // maximum cost of evaluating a default
)

// The limits and defaults of topics, which are also part of the language version.
const (
	MaxTopics           = 1_000 // in a schema
	MaxMessageKeyBytes  = 1024
	MaxDelayMillis      = 366 * dayMillis
	defaultTopicBytes   = 10 << 30
	defaultRetainMillis = 7 * dayMillis
)

// DocumentLimits returns the limits for parsing a schema document.
func DocumentLimits() tree.Limits {
	return tree.Limits{Bytes: MaxDocumentBytes, Depth: maxDocumentDepth, Nodes: maxDocumentNodes}
}
