package shipping

import (
	"cmp"
	"encoding/json"
	"strings"
	"time"

	"lockstep/router/node/monitor"
)

const (
	maxErrorText = 400
	// maxStuck keeps the report small if many groups fail at once.
	maxStuck = 100
	// currentAge is the most that a point is old while shipping keeps up, with the usual interval.
	currentAge = 2 * time.Second
	// errorPatience is the number of ticks that errors may last before the status shows them. Elections cause some.
	errorPatience = 5

	// These stand for the fingerprint of a node that doesn't encrypt.
	recipientsUnset = "unset"
	recipientsNone  = "none"
)

// report is what a node that may write the backup tells the others.
type report struct {
	When string `json:"when"`
	// Earlier versions leave out these three settings. Recipients is a fingerprint.
	Interval   time.Duration `json:"interval,omitempty"`
	Check      time.Duration `json:"check,omitempty"`
	Recipients string        `json:"recipients,omitempty"`

	// Apart is its place, if it doesn't find the writer's backup there.
	Apart string `json:"apart,omitempty"`

	Stopping bool `json:"stopping,omitempty"`
	// GivesWay means that it has failed for long, in this turn or in a recent one.
	GivesWay bool `json:"gives_way,omitempty"`
	// The rest is set while it is this node's turn, which began at Since.
	Since time.Time `json:"since,omitzero"`
	// Earlier versions send Current instead of a Point that is at most currentAge old.
	Point   time.Time `json:"point,omitzero"`
	Current bool      `json:"current,omitempty"`
	Error   string    `json:"error,omitempty"`
	// These are as in clusterbackup.Health.
	Folder  string       `json:"folder,omitempty"`
	Witness string       `json:"witness,omitempty"`
	Checked time.Time    `json:"checked,omitzero"`
	Full    time.Time    `json:"full,omitzero"`
	Note    string       `json:"note,omitempty"`
	Trouble string       `json:"trouble,omitempty"`
	Stuck   []stuckGroup `json:"stuck,omitempty"`

	// When the errors began, and when its last turn ended. They are monotonic, so wrong clocks change nothing.
	failing, ended time.Time
	inherited      bool // the errors began in another node's turn
	saving         bool // a state is under way, and the next node would have to begin it again
}

// stuckGroup is a group without a primary, and how far its backup reaches.
type stuckGroup struct {
	Group    string    `json:"group"`
	Shard    uint64    `json:"shard"`
	Revision uint64    `json:"revision"`
	Time     time.Time `json:"time"`
}

// handOver returns the report with which the next turn begins. What is known of the backup stays so until
// that turn reaches the place, or else each change of the writer would hide an outage.
func (r report) handOver(now time.Time) report {
	const earlier = "before the takeover: "
	if r.Error != "" {
		r.Error = earlier + strings.TrimPrefix(r.Error, earlier)
	}
	return report{Since: now, Point: r.Point, Folder: r.Folder, Checked: r.Checked, Full: r.Full, Note: r.Note, Error: r.Error, inherited: r.Error != ""}
}

// writesBefore reports whether a node has its turn, and counts as the writer rather than another one. That may be the zero report.
func (r report) writesBefore(other report) bool {
	return !r.Since.IsZero() && (other.Since.IsZero() || other.GivesWay && !r.GivesWay)
}

func (r report) encrypts() bool {
	return r.Recipients != "" && r.Recipients != recipientsUnset && r.Recipients != recipientsNone
}

func (s *Service) note(change func(*report)) {
	s.mu.Lock()
	defer s.mu.Unlock()
	change(&s.state)
}

func (s *Service) report() (r report) {
	s.note(func(now *report) { r = *now })
	r.When, r.Interval, r.Check = s.when(), s.interval(), s.checkEvery()
	r.Recipients, r.Stopping = s.recipients(), s.Self.Draining.Load()
	if s.apart.Load() {
		r.Apart = s.place.Place()
	}
	failsForLong := !r.failing.IsZero() && time.Since(r.failing) > s.ticks(turnPatience)
	advances := r.saving && r.Error != errStalled.Error()
	r.GivesWay = failsForLong && !advances && (r.ended.IsZero() || time.Since(r.ended) < s.ticks(turnRest))
	if time.Since(r.failing) < s.ticks(errorPatience) && !r.inherited {
		r.Error = ""
	}
	return r
}

func (s *Service) checkEvery() time.Duration { return cmp.Or(s.Self.Config.BackupCheck, defaultCheck) }

func (s *Service) recipients() string {
	switch {
	case s.place == nil:
		return ""
	case s.place.EndsEncryption():
		return recipientsNone
	}
	return cmp.Or(s.place.Recipients(), recipientsUnset)
}

func reportOf(from *monitor.NodeReport) (r report, ok bool) {
	err := json.Unmarshal(from.Subjects[name], &r)
	return r, err == nil
}
