package rollout

import (
	"cmp"
	"encoding/json"
	"fmt"
	"slices"
	"time"

	"lockstep/router/api"
	"lockstep/router/tasks"
)

// maxPast is how many versions that have worked a rollout remembers, and how many others. It is well
// above the numbers that a group keeps.
const maxPast = 10

// Version is a definition that holders may run. The zero value runs nothing.
type Version struct {
	// Number is the revision of the catalog that wrote it. A holder restarts its command for a new one.
	Number uint64 `json:"number,omitempty"`
	// ID is empty for a definition without a program.
	ID string `json:"id,omitempty"`
	// Document is the canonical definition. It is dropped when no holder needs it any more.
	Document   string            `json:"document,omitempty"`
	Definition *tasks.Definition `json:"-"`
}

// NewVersion returns the version with a definition.
func NewVersion(number uint64, d *tasks.Definition) (Version, error) {
	doc, err := d.Canonical()
	v := Version{Number: number, Document: string(doc), Definition: d}
	if err == nil && d.Program != nil {
		doc, err = d.VersionDocument()
		v.ID = tasks.VersionID(doc)
	}
	return v, err
}

// Rollout is the last change of a task's version, which may be under way. Its methods return changed
// copies.
type Rollout struct {
	// ID is the revision of the catalog that began it. It is 0 until the rollout is stored.
	ID      uint64    `json:"-"`
	Status  string    `json:"status"`
	Started time.Time `json:"started"`
	Ended   time.Time `json:"ended,omitzero"`
	By      string    `json:"by,omitempty"`
	Token   string    `json:"token,omitempty"` // its id

	// From is the last version that all slots had. A slot runs it unless it is Slot, or is listed in
	// Passed or Left.
	From   Version  `json:"from"`
	To     Version  `json:"to"`
	Passed []string `json:"passed,omitempty"`
	Left   []Left   `json:"left,omitempty"`

	// Slot changes now. It is held under Epoch, and has had Holders since its turn began.
	Slot    string `json:"slot,omitempty"`
	Epoch   uint64 `json:"epoch,omitempty"`
	Holders int    `json:"holders,omitempty"`
	// Since is the start of the present wait.
	Since time.Time `json:"since"`

	Why    string   `json:"why,omitempty"`
	Node   string   `json:"node,omitempty"`
	Output []string `json:"output,omitempty"`
	// Down has a sentence for each slot that has not stayed up since it returned to From.
	Down map[string]string `json:"down,omitempty"`

	// Former is the version before the current one. Past has those of earlier rollouts, oldest first.
	Former string `json:"former,omitempty"`
	Past   []Past `json:"past,omitempty"`
}

// Left is the version of a rollout that another has replaced, with the slots that still run it.
type Left struct {
	Version Version  `json:"version"`
	Slots   []string `json:"slots"`
}

// Past is the version of an earlier rollout.
type Past struct {
	ID     string `json:"id"`
	Failed bool   `json:"failed,omitempty"` // the last time
	Worked bool   `json:"worked,omitempty"` // all slots have had it at some time
}

// First returns the rollout that replaces a definition without a program, or nothing. The number of
// to is 0, and becomes the rollout's ID.
func First(from, to Version, now time.Time) Rollout {
	return Rollout{Status: api.RolloutRunning, Started: now, Since: now, From: from, To: to}
}

// Begin returns the rollout that follows r, whether that has ended or not.
func (r *Rollout) Begin(to Version, now time.Time) Rollout {
	next := First(r.Current(), to, now)
	if to.ID == next.From.ID {
		next.To = next.From // slots that still run it must not restart
	}
	next.Former, next.Slot, next.Left, next.Down = r.Former, r.Slot, slices.Clone(r.Left), r.Down
	if r.Underway() && len(r.Passed) > 0 {
		next.Left = append(next.Left, Left{r.To, r.Passed})
	}
	next.Past = slices.DeleteFunc(slices.Clone(r.Past), func(p Past) bool { return p.ID == r.To.ID })
	last := Past{ID: r.To.ID, Failed: r.HasFailed() && r.To.ID != r.From.ID, Worked: r.hasWorked(r.To.ID)}
	next.Past = append(next.Past, last)
	alike := 0
	for i := len(next.Past) - 1; i >= 0; i-- {
		if next.Past[i].Worked == last.Worked {
			if alike++; alike > maxPast {
				next.Past = slices.Delete(next.Past, i, i+1)
			}
		}
	}
	return next
}

// hasWorked reports whether a rollout of a version has been done.
func (r *Rollout) hasWorked(id string) bool {
	return id == r.Current().ID || id == r.Former || slices.ContainsFunc(r.Past, func(p Past) bool { return p.ID == id && p.Worked })
}

// Underway reports whether slots may still change.
func (r *Rollout) Underway() bool {
	return r.Status == api.RolloutRunning || r.Status == api.RolloutReturning
}

// Watches reports whether Next may still have a step.
func (r *Rollout) Watches() bool { return r.Underway() || len(r.Down) > 0 }

// HasFailed reports whether the new version was given up.
func (r *Rollout) HasFailed() bool {
	return r.Status == api.RolloutReturning || r.Status == api.RolloutFailed
}

// Current returns the last version that all slots had.
func (r *Rollout) Current() Version {
	if r.Status == api.RolloutDone {
		return r.To
	}
	return r.From
}

// Wanted returns the version that all slots are to run.
func (r *Rollout) Wanted() Version {
	if r.HasFailed() {
		return r.From
	}
	return r.To
}

// Delivers reports whether deploying a version would change nothing. A failed return to the current
// version can be tried again, like any other failure.
func (r *Rollout) Delivers(id string) bool {
	return r.Wanted().ID == id && !(r.HasFailed() && r.To.ID == id)
}

// Shown returns the version that is the task's definition. A first version stays that if it fails,
// although nothing runs.
func (r *Rollout) Shown() Version {
	if v := r.Wanted(); v.Definition != nil {
		return v
	}
	return r.To
}

// goesBack reports whether the slots get a version that has passed already, so that it needs no trial.
func (r *Rollout) goesBack() bool { return r.HasFailed() || r.To.Number == r.From.Number }

// VersionOf returns what a slot's holder must run.
func (r *Rollout) VersionOf(slot string) (v Version, onTrial bool) {
	switch {
	case !r.Underway():
		return r.Current(), false
	case slot == r.Slot:
		return r.Wanted(), !r.goesBack()
	case slices.Contains(r.Passed, slot):
		return r.To, false
	}
	for _, l := range r.Left {
		if slices.Contains(l.Slots, slot) {
			return l.Version, false
		}
	}
	return r.From, false
}

// Versions returns the versions that holders may run, with the new one last. There is at least one.
func (r *Rollout) Versions() []Version {
	if !r.Underway() {
		return []Version{r.Shown()}
	}
	var all []Version
	if r.From.Definition != nil && r.From.Number != r.To.Number {
		all = append(all, r.From)
	}
	for _, l := range r.Left {
		all = append(all, l.Version)
	}
	return append(all, r.To)
}

// StatusOf returns the api.TaskVersion.Status of a stored version.
func (r *Rollout) StatusOf(id string) string {
	past := slices.IndexFunc(r.Past, func(p Past) bool { return p.ID == id })
	switch {
	case id == r.Current().ID:
		return api.VersionCurrent
	case id == r.To.ID && r.Status == api.RolloutRunning:
		return api.VersionRollingOut
	case id == r.Former:
		return api.VersionFormer
	case id == r.To.ID || past >= 0 && r.Past[past].Failed:
		return api.VersionFailed
	case past >= 0:
		return api.VersionEarlier
	}
	return api.VersionStored
}

// Describe returns the rollout for the API.
func (r *Rollout) Describe() *api.TaskRollout {
	return &api.TaskRollout{
		ID: r.ID, From: r.From.ID, To: r.To.ID, Status: r.Status, Started: r.Started, Ended: r.Ended,
		Passed: r.Passed, Slot: r.Slot, Why: r.Why, Node: r.Node, Output: r.Output, Down: r.outage(),
	}
}

// Encode returns the stored form, which lacks the ID.
func (r *Rollout) Encode() (string, error) {
	raw, err := json.Marshal(r)
	return string(raw), err
}

// Decode reads the stored form.
func Decode(text string, id uint64) (*Rollout, error) {
	r := &Rollout{ID: id}
	err := json.Unmarshal([]byte(text), r)
	r.To.Number = cmp.Or(r.To.Number, id)
	all := []*Version{&r.From, &r.To}
	for i := range r.Left {
		all = append(all, &r.Left[i].Version)
	}
	for _, v := range all {
		if err == nil && v.Document != "" {
			v.Definition, err = tasks.Stored([]byte(v.Document))
		}
	}
	if err != nil {
		return nil, fmt.Errorf("read a stored rollout: %w", err)
	}
	return r, nil
}
