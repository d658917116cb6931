package timing

import "time"

// DefaultWait bounds what is asked without a deadline (interface.md: 30 s).
const DefaultWait = 30 * time.Second

const (
	// Poll is how often the system group's leader looks after members that
	// wait for their vote: joining takes about as long.
	Poll = 50 * time.Millisecond
	// StatusWait bounds one such question; a peer that is silent for longer than
	// StaleAfter counts as unavailable.
	StatusWait = time.Second
	StaleAfter = 2 * time.Second
	// CatalogWait bounds a transaction on the catalog.
	CatalogWait = 10 * time.Second
	// AssignWait bounds ordering one assignment; primarySettle is how long a new
	// leader's first entry may take before its record is tried again.
	AssignWait = 5 * time.Second
	// CatchUpWait bounds how long reading a task waits to have all that was
	// acknowledged before; taskStateWait how long its holder is asked what it does, and
	// taskAnswerTime is what an answer between nodes may take on its way.
	CatchUpWait = time.Second
	// WANLease is how long a command goes on without word from a majority in the wan
	// profile, whose elections take fifteen times as long.
	WANLease = 10 * time.Second
	// RunsKept is how many runs of a job of a group are remembered; maxRunDetail and
	// maxRunResult are the most bytes that each tells.
	RunsKept = 32
	// AnnounceWait bounds telling the next primary why it becomes so, and all nodes that
	// this one stops; what the primary was told counts for announcedFor, in which a
	// handover is over or has failed.
	AnnounceWait = 250 * time.Millisecond
	// PropagateWait bounds how long a change of who may do what waits for the logs of all
	// groups to have it: some elections.
	PropagateWait = 5 * time.Second
	// MinCheckEvery keeps checkpoints from being most of what is ordered.
	MinCheckEvery = 100 * time.Millisecond
	// AskWait bounds one question for digests, askPause lies between; a copy that is
	// silent for silenceLimit is not waited for, nor are those that have not answered
	// stragglers after a majority has.
	AskWait = 5 * time.Second
	// StopWait bounds each step of stopping a copy that differs.
	StopWait = 5 * time.Second
	// MajorityWait is how long a group may take to show that it has its majority, when
	// it is to be recovered: many elections.
	MajorityWait = 2 * time.Second
	// CatalogPatience is how long a node that starts waits to have all of the catalog
	// before it opens its copies: what it has on disk may name replicas that were
	// replaced since. Where the catalog has no majority it goes on with what it has.
	CatalogPatience = 5 * time.Second
	// MembersWait bounds one round of changes of a group's members.
	MembersWait = 10 * time.Second
	// ReadyLag is how many revisions a copy may be behind and still count as ready:
	// less than a second's worth under load.
	ReadyLag = 20_000
)
