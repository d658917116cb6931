package order

import (
	"context"
	"crypto/rand"
	"fmt"
	"log/slog"
	"time"

	"lockstep/engine/entry"
)

// Result is the outcome of a proposal that the log accepted.
type Result byte

// The results of a proposal.
const (
	// Committed: the entry is in the log. Orderer.Applied follows when it was executed.
	Committed Result = 1
	// Dropped: the entry is not in the log and never will be.
	Dropped Result = 2
	// Unknown: the entry may be in the log now or later.
	Unknown Result = 3
)

// Log is a group's replicated log, as this node sees it.
type Log interface {
	// Propose hands an entry to the log and doesn't wait. The caller may reuse cmd afterwards. It
	// succeeds only if this node is the leader. An error means that the entry was not proposed;
	// ErrLogTooLarge means that it never can be. If the error is nil, done is called at most once,
	// from any goroutine, perhaps before Propose returns. done doesn't block.
	Propose(cmd []byte, done func(Result)) error
	// Leader returns the last known leader and its term. ok is false if there is none.
	Leader() (node, term uint64, ok bool)
	// Watch calls changed after each change of Leader's result, on a goroutine that may take the
	// time to propose, until cancel is called.
	Watch(changed func()) (cancel func())
}

// Conn is a connection between two nodes that carries frames.
type Conn interface {
	// WriteFrame buffers one frame and copies its bytes.
	WriteFrame(b []byte) error
	// Flush sends what is buffered.
	Flush() error
	// ReadFrame waits for a frame. Its bytes belong to the caller.
	ReadFrame() ([]byte, error)
	// Close ends the connection and makes reads and writes fail.
	Close() error
}

// Peers connects to the Switch of other nodes.
type Peers interface {
	Dial(ctx context.Context, node uint64) (Conn, error)
}

// Config configures an Orderer. Numbers and durations that are zero get their defaults from
// limits.go.
type Config struct {
	// Group is the group's name. It is the same on all nodes.
	Group string
	// Self is this node's id, as in Log.Leader.
	Self uint64
	// Session identifies this run of the router. It is drawn at random at every start and never
	// zero. Ids and entries made here carry it.
	Session uint64
	// Log is the group's log.
	Log Log
	// Peers connects to other nodes. Nil: this is the only node.
	Peers Peers
	// Now is the clock. Nil: time.Now.
	Now func() time.Time
	// Stamp returns the time that entries are stamped with. Nil: Now.
	Stamp func() time.Time
	// Seed draws the seed of an entry's random values. Nil: crypto/rand.
	Seed func() [16]byte
	// Began returns when the execution of the entries began whose replies are being delivered.
	// Nil: not known; then BatchTime has no effect.
	Began func() time.Time
	// FreesSpace reports whether the source of a transaction can only remove data. It is optional.
	FreesSpace func(source []byte) bool
	// Shut returns why the group accepts no changes at present: ErrDiverged, ErrDiskFull or
	// ErrHeld, or nil if it accepts them. It is called for each request, under a lock. Nil: changes
	// are always accepted.
	Shut func() error
	// Lead may return an entry to propose before all waiting requests, each time this node becomes
	// primary in a new term. It must not be a transaction. Its Done is called as for any request.
	// Lead is called under a lock: it must not block or call the Orderer. Nil: there is no such
	// entry.
	Lead func(term uint64) *Request
	// Logger gets messages about lost entries and failed connections. Nil: none are written.
	Logger *slog.Logger

	// Pipeline is how many entries may be in flight at once. Raise it if the network between the
	// nodes, not their disks, makes a round of the log slow.
	Pipeline int
	// BatchItems, BatchBytes and BatchTime limit an entry. BatchTime is the time to execute it
	// here, estimated from earlier entries.
	BatchItems int
	BatchBytes int
	BatchTime  time.Duration
	// Requests and RequestBytes limit the requests under way from this node's clients.
	Requests     int
	RequestBytes int
	// Foreign and ForeignBytes limit the requests of peers that wait here.
	Foreign      int
	ForeignBytes int
	// Tick is the interval of the clock.
	Tick time.Duration
	// Stall is how long the log may report nothing about an entry before it is proposed again.
	Stall time.Duration
	// Silence is how long a connection may be silent before it is closed.
	Silence time.Duration
}

func (c *Config) defaults() {
	fill(&c.Pipeline, DefaultPipeline)
	fill(&c.BatchItems, DefaultBatchItems)
	fill(&c.BatchBytes, DefaultBatchBytes)
	fill(&c.BatchTime, DefaultBatchTime)
	fill(&c.Requests, DefaultRequests)
	fill(&c.RequestBytes, DefaultRequestBytes)
	fill(&c.Foreign, DefaultForeign)
	fill(&c.ForeignBytes, DefaultForeignBytes)
	fill(&c.Tick, DefaultTick)
	fill(&c.Stall, DefaultStall)
	fill(&c.Silence, DefaultSilence)
	if c.Now == nil {
		c.Now = time.Now
	}
	if c.Stamp == nil {
		c.Stamp = c.Now
	}
	if c.Seed == nil {
		c.Seed = randomSeed
	}
	if c.Logger == nil {
		c.Logger = slog.New(slog.DiscardHandler)
	}
}

func fill[T comparable](field *T, value T) {
	var zero T
	if *field == zero {
		*field = value
	}
}

func randomSeed() (seed [16]byte) {
	_, _ = rand.Read(seed[:]) // crypto/rand never fails; it ends the process instead
	return seed
}

// Validate returns an error that names the first field that can't be used, and the fix.
func (c *Config) Validate() error {
	switch {
	case c.Group == "" || len(c.Group) > groupNameBytes:
		return fmt.Errorf("order: Group has %d bytes; give the group's name, 1 to %d bytes", len(c.Group), groupNameBytes)
	case c.Self == 0:
		return fmt.Errorf("order: Self is zero; give this node's id")
	case c.Session == 0:
		return fmt.Errorf("order: Session is zero; draw one at random at each start")
	case c.Log == nil:
		return fmt.Errorf("order: Log is missing")
	case c.Pipeline < 0 || c.Requests < 0 || c.RequestBytes < 0 || c.Foreign < 0 || c.ForeignBytes < 0:
		return fmt.Errorf("order: Pipeline and the bounds of what is under way must be positive, or zero for the default")
	case c.Requests > counterSpan:
		return fmt.Errorf("order: Requests is %d; at most %d ids may be under way", c.Requests, counterSpan)
	case c.BatchItems < 0 || c.BatchItems > entry.MaxItems:
		return fmt.Errorf("order: BatchItems is %d; an entry holds 1 to %d", c.BatchItems, entry.MaxItems)
	case c.BatchBytes < 0 || c.BatchBytes > entry.MaxBytes-maxItem:
		return fmt.Errorf("order: BatchBytes is %d; at most %d leave room for a last item", c.BatchBytes, entry.MaxBytes-maxItem)
	case c.Tick < 0 || c.Stall < 0 || c.Silence < 0 || (c.Tick != 0 && c.Tick < time.Millisecond):
		return fmt.Errorf("order: Tick must be at least a millisecond, Stall and Silence positive")
	}
	return nil
}
