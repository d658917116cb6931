package schema

// Dependant is something outside of the document that a change destroys or breaks.
type Dependant struct {
	Kind   DependantKind
	Name   string // of the role, procedure or schedule; TOPIC/CONSUMER for a consumer; otherwise a place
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
	OnMessages DependantKind = "messages"
	OnCallers  DependantKind = "callers"
	OnRun      DependantKind = "run"
	OnTopic    DependantKind = "topic"
	OnColumn   DependantKind = "column"
)

// ReaderDependants lists what concerns the readers of the feed and of topics. They may be away and
// resume later, so it doesn't matter whether any is connected.
func (p *Plan) ReaderDependants() (list []Dependant) {
	for _, l := range p.Lost {
		if l.Deletes == "" {
			list = append(list, Dependant{Kind: OnFeed, Name: l.Place, Detail: l.Place + ": readers of the feed must discard what they have of it"})
		}
	}
	for _, place := range p.converted {
		list = append(list, Dependant{Kind: OnFeed, Name: place, Detail: place + ": readers of the feed must load its new values"})
	}
	return append(list, p.trimmed...)
}
