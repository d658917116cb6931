package rolling

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"lockstep/cmd/lockstep/cli"
)

// markLife is how long the same command continues a run without being told to. Later, it is more
// likely meant for another upgrade, which must not skip nodes.
const markLife = 24 * time.Hour

// Turn is what a run does with one node.
type Turn struct {
	Node    string   `json:"node"`
	Version string   `json:"version"`
	Command []string `json:"command"`
	// Done means that an earlier run has restarted the node, and Begun that it stopped at this node.
	Done  bool `json:"done,omitempty"`
	Begun bool `json:"begun,omitempty"`
	// StaysDrained means that the node was drained before its turn.
	StaysDrained bool `json:"stays_drained,omitempty"`
	// Stops lists what accepts no updates while the node is away.
	Stops []string `json:"stops,omitempty"`
	// Waits is why the node could not stop at this moment.
	Waits string `json:"waits,omitempty"`

	call Call
}

// Plan returns the turns in their order. It changes nothing.
func (r *Run) Plan(ctx context.Context) ([]Turn, error) {
	v, err := r.begin(ctx)
	if err != nil {
		return nil, err
	}
	names, err := r.order(v)
	if err != nil {
		return nil, err
	}
	var turns []Turn
	for _, name := range names {
		t, err := r.turnOf(v, name)
		if err != nil {
			return nil, err
		}
		turns = append(turns, t)
	}
	return turns, nil
}

// begin reads the marks of earlier runs.
func (r *Run) begin(ctx context.Context) (*view, error) {
	v, err := look(ctx, r.Cluster)
	if err != nil {
		return nil, err
	}
	if r.marks, err = marksOf(v.nodes); err != nil {
		return nil, err
	}
	r.id, r.began, r.found = newID(), v.at, maps.Clone(r.marks)
	return v, nil
}

// order returns the nodes to restart. One whose turn has begun is next, because it may be down.
func (r *Run) order(v *view) ([]string, error) {
	var all, done, first, rest []string
	for _, n := range v.nodes {
		all = append(all, n.Name)
	}
	names := r.Nodes
	if len(names) == 0 {
		names = all
	}
	for i, name := range names {
		switch {
		case !slices.Contains(all, name):
			return nil, cli.Usagef("the cluster has no node %q, only %s", name, strings.Join(all, ", "))
		case slices.Contains(names[:i], name):
			return nil, cli.Usagef("%s is named twice", name)
		case r.marks[name].begun():
			first = append(first, name)
		case r.marks[name].step == stepDone && !r.Again:
			done = append(done, name)
		default:
			rest = append(rest, name)
		}
	}
	if r.verified() != "" && !r.repeatsVerified() {
		r.Again = true // the earlier run lacked only its cleaning up
	}
	for _, name := range slices.Sorted(maps.Keys(r.marks)) {
		switch m := r.marks[name]; {
		case m.begun() && !slices.Contains(names, name):
			return nil, fmt.Errorf("an earlier restart stopped at %s: name that node too, or end that restart with --cancel", name)
		case m.step != stepDraining && !r.Again && !r.Continue && !r.wrote(m):
			return nil, fmt.Errorf("an unfinished restart with another command, or from more than a day ago, reached %s at %s: "+
				"--continue skips the nodes that it has restarted, and --again restarts them too", name, time.Unix(m.at, 0).UTC().Format(time.RFC3339))
		}
	}
	return slices.Concat(done, first, rest), nil
}

// wrote reports whether a mark is from a recent run of the same command.
func (r *Run) wrote(m mark) bool {
	return m.command == r.Command.digest() && time.Since(time.Unix(m.at, 0)) < markLife
}

// verified returns the node that shows that an earlier run has done all its work, or "".
func (r *Run) verified() string {
	for name, m := range r.marks {
		if m.step == stepVerified {
			return name
		}
	}
	return ""
}

// repeatsVerified reports whether this run continues one that has done all its work.
func (r *Run) repeatsVerified() bool {
	name := r.verified()
	return name != "" && !r.Again && (r.Continue || r.wrote(r.marks[name]))
}

func (r *Run) turnOf(v *view, name string) (t Turn, err error) {
	n, m := v.node(name), r.marks[name]
	t = Turn{Node: name, Version: n.Version, Begun: m.begun(), Done: m.step == stepDone && !r.Again || r.repeatsVerified()}
	if t.call, err = r.Command.callFor(n); err != nil {
		return t, err
	}
	t.Command = t.call.Words
	if t.Done {
		return t, nil
	}
	t.StaysDrained = t.Begun && !m.undrain || !t.Begun && n.Status == "drained"
	if t.Stops = v.stoppedBy(name); len(t.Stops) > 0 && !r.AllowDowntime {
		return t, fmt.Errorf("while %s restarts, no updates are accepted by %s: that takes three voters, two of them with data. "+
			"Add nodes or copies (lockstep partition add), or accept it with --allow-downtime", name, strings.Join(t.Stops, ", "))
	}
	if n.Status == "unavailable" && !t.Begun {
		return t, cli.Exit(cli.ExitUnavailable, fmt.Errorf("%s is unavailable: start it, or name the other nodes to restart only those", name))
	}
	if why := v.obstacle(name, r.AllowDowntime); why != nil {
		t.Waits = why.Error()
	}
	return t, nil
}
