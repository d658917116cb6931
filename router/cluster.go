package router

import (
	"context"
	"time"

	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/across/coordinator"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/value"
	"lockstep/router/api"
	"lockstep/router/order"
	"lockstep/router/windows"
)

// Cluster is what the router needs from its node. Its methods are safe for concurrent use. Only
// those that take a context may block; they report refusals as an *api.Problem.
type Cluster interface {
	Restores
	// Lookup finds a group. known reports whether it exists; g is nil if this node has no open
	// replica of it.
	Lookup(name string) (g Group, known bool)
	// CatchUp waits until this node knows every group that was created before the call.
	CatchUp(ctx context.Context) error
	// Status summarizes the cluster for its metrics.
	Status() api.ClusterStatus
	// Unready returns the reasons why this node should get no traffic, or none if it is ready.
	Unready() []api.Unready
	// Refuses returns why a group currently accepts no updates through this node, or nil.
	Refuses(group string) *api.Problem
	// Export starts a recording of a group from the local replica, or from another node's if there
	// is none. ctx only limits the start.
	Export(ctx context.Context, group string, o api.ExportOptions) (api.Recording, error)
	// Changes starts a group's change feed, like Export. The feed ends as o specifies, when ctx
	// ends, or when the node stops.
	Changes(ctx context.Context, group string, o api.ChangesOptions) (api.Recording, error)
}

// Group is a group with a replica on this node. Its methods are safe for concurrent use.
type Group interface {
	Orderer
	Copy
	Schemas
	// Windows returns the times at which the group refuses updates or heavy queries (patent,
	// paragraph 59), or nil.
	Windows() *windows.Windows
	// Judge checks a transaction's rights before it is ordered, so that most refusals need no log entry.
	Judge(who access.Who, t *program.Typed) api.Judgement
	// HasOpenBarrier reports whether the group has a barrier that its log doesn't apply to operations.
	// The router holds them back instead.
	HasOpenBarrier() bool
	// HasPrimary reports whether a primary is known. A primary without a majority steps down within an
	// election timeout, so a group without one has lost its majority or is holding an election.
	HasPrimary() bool
	// PrimaryAddress returns the HTTP address of the primary if that is another node, or "".
	PrimaryAddress() string
}

// Orderer submits transactions to the group's log.
type Orderer interface {
	// Submit queues a transaction and returns immediately. Done is called exactly once, by the
	// request's deadline and possibly before Submit returns; it must not block. If the id is zero,
	// Submit stores a new one in the request before it returns.
	Submit(*order.Request)
	// SubmitAll is Submit for transactions that have arrived together. They share an entry if they fit.
	SubmitAll([]*order.Request)
	// Crowded reports whether too many transactions are in flight to accept one from caller. It
	// allows refusing a transaction before doing any work for it.
	Crowded(caller string) bool
	// Backlog estimates how long the transactions in flight will take, or returns 0 if unknown.
	Backlog() time.Duration
	// Given reports whether a router id is known to have been issued: it is this router's own, or
	// the replica has executed it or a later id of its session.
	Given(id entry.ID) (bool, error)
	// Pending reports whether this node knows of a transaction in flight with this id.
	Pending(id entry.ID) bool
}

// Copy is this node's replica of the group.
type Copy interface {
	// Applied returns the log index and the revision that the replica has reached.
	Applied() (index, revision uint64)
	// WaitIndex and WaitRevision wait until the replica has reached a position. They fail if ctx
	// ends or the replica closes.
	WaitIndex(ctx context.Context, index uint64) error
	WaitRevision(ctx context.Context, revision uint64) error
	// ReadIndex asks the group's primary, confirmed by a majority, for an index
	// that covers everything acknowledged before the call: one round, no retries.
	ReadIndex(ctx context.Context) (index uint64, err error)
	// Watch calls f after each change of leader, until the group closes.
	Watch(f func())
	// View returns a consistent snapshot of what a caller may see. It must be closed.
	View(who access.Who) (View, error)
	// ViewAt returns the state at a revision. Its reads call poll during long work, and end with
	// its error.
	ViewAt(who access.Who, revision uint64, poll func() error) (View, error)
	// PinnedView is like ViewAt, with 0 for the present. The revision stays available to PinnedView
	// until shortly after the view is closed, even if the change feed passes it.
	PinnedView(who access.Who, revision uint64, poll func() error) (View, error)
	// Lag returns how many revisions the replica is behind the primary's last known revision.
	Lag() uint64
	// KeyWindowSeconds returns how long idempotency keys are actually kept.
	KeyWindowSeconds() int64
}

// Schemas reads and changes the group's schema.
type Schemas interface {
	// Catalog returns the replica's current schema, or nil if there is none yet.
	Catalog() Catalog
	// PutSchema replaces the schema through the log and waits until it is current, or only checks
	// it. Refusals are an *api.Problem.
	PutSchema(ctx context.Context, put api.SchemaPut) (api.SchemaResult, error)
}

// Catalog is one version of a schema. It never changes.
type Catalog interface {
	// Version is the revision at which it was applied.
	Version() uint64
	// Document is the schema as canonical JSON.
	Document() []byte
	// Compiled is nil before the first schema.
	Compiled() *program.Compiled
	// AppendDerived appends the compiler's results as JSON: the types of procedures and the
	// language version.
	AppendDerived(dst []byte) []byte
	// ParseTransaction parses and type-checks a document. The result does not alias raw.
	ParseTransaction(raw []byte) (program.Typed, *program.Refusal)
}

// View is a consistent snapshot of a replica. It is not safe for concurrent use.
type View interface {
	SQLView
	FileView
	Revision() uint64
	// Row returns the row with a key given as text, or null.
	Row(table string, key []string) (value.Value, *program.Refusal, error)
	// Page lists rows in order. next is the cursor for the next page, or empty at the end.
	Page(table string, o api.PageOptions) (rows []value.Value, next string, refusal *program.Refusal, err error)
	// Query runs a read-only document.
	Query(raw []byte, o api.QueryOptions) (api.QueryAnswer, *program.Refusal, error)
	// Imports lists the caller's imports into a table.
	Imports(table string) ([]program.Progress, *program.Refusal, error)
	// Counters returns the counters of a table's sequences, if the caller may read all its rows.
	Counters(table string) (map[string]int64, *program.Refusal, error)
	// Drops lists the dropped tables and columns that can be restored.
	Drops() ([]engine.Drop, error)
	// Outcome looks up a transaction's recorded outcome.
	Outcome(id entry.ID) (outcome.Outcome, bool, error)
	// IsUsed reports whether an id without an outcome has committed once.
	IsUsed(id entry.ID) (bool, error)
	// Across returns the record of a transaction that the group coordinates, or nil.
	Across(id entry.ID) (*coordinator.Record, error)
	// Coordinated lists the unfinished ones.
	Coordinated() ([]*coordinator.Record, error)
	Close()
}

// Forwarder sends a request to Server.ServeForwarded on a node with an open replica of the group,
// and returns the response. The request is encoded again for each node. If a node turns out to have
// no replica, the next one is tried. again reports that an earlier node got the request and didn't
// answer. An error that wraps ErrNotForwarded means that no node with a replica got it.
type Forwarder interface {
	Forward(ctx context.Context, group string, request func() ([]byte, error)) (answer []byte, again bool, err error)
}
