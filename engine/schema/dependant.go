package schema

// Dependant is something outside of the document that a change destroys or breaks.
type Dependant struct {
	Kind   DependantKind
	Name   string // of the role, procedure, schedule or table; TOPIC/CONSUMER for a consumer
	Count  uint64 // of the calls, runs, messages or rows; 0 if there is nothing to count
	Detail string // one sentence that stands alone: what happens, and the remedy
}

// DependantKind says what a Dependant is.
type DependantKind string

// The kinds of dependants.
const (
	OnRole     DependantKind = "role"
	OnCalls    DependantKind = "delayed_calls"
	OnSchedule DependantKind = "schedule"
	OnConsumer DependantKind = "consumer"
	OnFeed     DependantKind = "feed"
)
