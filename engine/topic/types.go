package topic

import "lockstep/engine/program"

// The codes of aborts and of failed reads, besides program.CodeInvalid, CodeConflict and
// CodeLimitExceeded.
const (
	CodeUnknownTopic    = "unknown_topic"
	CodeUnknownConsumer = "unknown_consumer"
	CodeChanged         = "changed"
	CodeFull            = program.CodeTopicFull
	CodeLeaseLost       = program.CodeLeaseLost
	// CodeTrimmed means that retention has deleted messages after the requested position.
	CodeTrimmed = "trimmed"
)

// Message is a message of a topic.
type Message struct {
	ID         string // given by the sender, or made of revision, topic number and offset
	Offset     uint64 // from 0, without gaps except after a break (offsets.go)
	Revision   uint64
	Key        string // empty: none
	Value      []byte // JSON
	TimeMillis int64
	// DelayMillis is how long after TimeMillis consumers may receive the message.
	DelayMillis int64
	Dead        *Dead // nil unless it is a dead letter
}

// Dead says where a dead letter comes from.
type Dead struct {
	Topic, Consumer string
	ID              string // in Topic; before format 7, the letter has it too
	Offset          uint64 // in Topic
	Attempts        int
	Reason          string
}

// Delivery is a message that was given to a worker.
type Delivery struct {
	Message
	Receipt string
	Attempt int // from 1
}

// The modes of a consumer.
const (
	Ordered = "ordered"
	Shared  = "shared"
)

// Config has the settings of a consumer.
type Config struct {
	Mode        string // empty: Shared
	LeaseMillis int64  // 0: DefaultLeaseMillis
	Attempts    int    // 0: DefaultAttempts with DeadLetters, and otherwise unlimited
	DeadLetters string
	Filter      string
	Push        *Push
}

// Push names the webhook of a consumer. This package only stores it.
type Push struct {
	URL     string            `json:"url"`
	Headers map[string]string `json:"headers,omitempty"`
	Secret  string            `json:"secret,omitempty"` // a name in the nodes' configuration
}

// From is a position in a topic. The zero value is the oldest retained message.
type From struct {
	Start    bool // like the zero value, but PutConsumer knows that the caller asked for it
	End      bool
	Revision uint64 // the messages after this revision
}

// Status describes a topic.
type Status struct {
	Name                    string
	Messages, Appended      uint64 // those that it has, and that it ever had
	Bytes, MaxSize          int64  // Bytes includes the dead messages that its consumers keep
	FirstOffset, NextOffset uint64
	OldestMillis            int64 // 0: it is empty
	Consumers               []ConsumerStatus
}

// ConsumerStatus describes a consumer.
type ConsumerStatus struct {
	Name, Topic string
	Config
	Created uint64 // revision
	Origin  From   // as given at its creation
	Sought  From   // as given at its last seek, or else Origin
	Paused  bool
	// Waiting includes delayed and blocked messages, and those that the filter has not seen yet.
	Waiting, Leased uint64
	// Acknowledged and Redelivered only grow.
	Acknowledged, Redelivered uint64
	Dead                      uint64 // messages that Redrive can bring back
	OldestMillis              int64  // when the first unacknowledged message became due; 0: none is
	LastError                 string // why a delivery last failed
	StaleFilter               bool   // it receives nothing for that reason
	Broken                    string // how a schema change has broken it; empty if none has
}

// Appended is the result of Append. Results are JSON in the outcome of the transaction.
type Appended struct {
	Appended    int    `json:"appended"`
	Duplicates  int    `json:"duplicates"`
	FirstOffset uint64 `json:"first_offset"` // if Appended > 0
	ID          string `json:"id"`           // of the first message of the request
}

// Configured is the result of PutConsumer.
type Configured struct {
	Created bool `json:"created"`
}

// Received is the result of Receive. Reader.Deliveries adds the messages.
type Received struct {
	Offsets     []uint64 `json:"offsets"` // as stored
	Attempts    []int    `json:"attempts"`
	Revision    uint64   `json:"revision"`
	Incarnation uint64   `json:"incarnation"`
	LeaseMillis int64    `json:"lease_millis"`
	// More means that another Receive would make progress. If this one has no messages, it
	// spent its budget on filtered or blocked ones and must be repeated.
	More bool `json:"more"`
}

// Settled is the result of Ack, Retry, Release and Extend. They commit even if leases were lost.
type Settled struct {
	Count int      `json:"count"`
	Lost  []string `json:"lost"` // receipts
}

// AckedAndReceived is the result of AckAndReceive.
type AckedAndReceived struct {
	Settled
	Received
}

// Redriven is the result of Redrive.
type Redriven struct {
	Count int  `json:"count"`
	More  bool `json:"more"`
}

// Discarded is the result of Discard.
type Discarded struct {
	Count int `json:"count"`
}
