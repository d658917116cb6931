package leadership

import (
	"sync/atomic"

	"lockstep/engine/entry"
	"lockstep/router/node/replica"
	"lockstep/txlog"
)

// Preference names the node that the policies want as a group's primary, and the reason.
type Preference struct {
	Node   txlog.NodeID
	Reason entry.Reason
	Text   string
	Delay  string // why the handover hasn't happened yet
}

func (w *Preference) describe() string {
	if w.Delay != "" {
		return w.Text + "; not yet: " + w.Delay
	}
	return w.Text
}

// preferenceState holds the Preference of a group that this node leads.
type preferenceState struct{ atomic.Pointer[Preference] }

// PreferenceOf returns the primary that the policies want instead of this node, or nil.
func PreferenceOf(c *replica.Replica) *Preference { return replica.Local[preferenceState](c).Load() }

// SetPreference notes the primary that the policies want. Nil means the present one.
func SetPreference(c *replica.Replica, w *Preference) { replica.Local[preferenceState](c).Store(w) }

// Wanted returns the name of the preferred primary and the reason, for status.
func (ld *Leadership) Wanted(c *replica.Replica) (name, why string) {
	w := PreferenceOf(c)
	if w == nil {
		return "", ""
	}
	return ld.Catalog.Current().NodeName(w.Node), w.describe()
}
