package push

import (
	"context"
	"encoding/json"
	"time"
)

// Consumer has the settings of a push consumer that matter to its task.
type Consumer struct {
	Topic, Name string
	Target      Target
	Ordered     bool // one request at a time
	Paused      bool
	Timeout     time.Duration // of a request
}

// Task returns the name of the consumer's task.
func (c *Consumer) Task() string { return TaskName(c.Topic, c.Name) }

// Message is a message that is leased to this node.
type Message struct {
	ID       string          `json:"id"`
	Offset   uint64          `json:"offset"`
	Revision uint64          `json:"revision"`
	Key      string          `json:"key,omitempty"`
	Value    json.RawMessage `json:"value"`
	Time     time.Time       `json:"time"`
	Dead     *Dead           `json:"dead,omitempty"`
	Attempt  int             `json:"attempt"`
	Receipt  string          `json:"-"`
}

// untried reports whether this is the first attempt.
func (m *Message) untried() bool { return m.Attempt == 1 }

// Dead says where a dead letter comes from.
type Dead struct {
	Topic    string `json:"topic"`
	Consumer string `json:"consumer"`
	ID       string `json:"id"`
	Offset   uint64 `json:"offset"`
	Attempts int    `json:"attempts"`
	Reason   string `json:"reason"`
}

// Queue is a consumer in its group.
type Queue interface {
	// Wait returns when Receive would probably return a message. It fails if the consumer no longer has
	// these settings.
	Wait(ctx context.Context, as *Consumer) error
	// Receive leases up to limit messages. It does not wait for any.
	Receive(ctx context.Context, limit int, lease time.Duration) ([]Message, error)
	// ReceiveUntried leases the oldest or the newest message that was never delivered, if one waits.
	// A group in an older format may return another message instead.
	ReceiveUntried(ctx context.Context, as *Consumer, lease time.Duration, newest bool) ([]Message, error)
	// Check fails if the consumer no longer has these settings. It sees every change that was ordered
	// before an earlier Receive.
	Check(as *Consumer) error
	// Release gives messages back without counting a failure.
	Release(ctx context.Context, receipts []string) error
	Ack(ctx context.Context, receipt string) error
	Retry(ctx context.Context, receipt string, after time.Duration, reason string) error
	// Pause pauses the consumer until somebody resumes it.
	Pause(ctx context.Context) error
	// Paused sees every Pause that has returned.
	Paused() bool
}
