package configuration

import (
	"fmt"
	"slices"
	"strings"

	"lockstep/cmd/lockstep/cli"
	"lockstep/engine/access"
)

// Leftover is an object that the folder lacks.
type Leftover struct {
	Ref
	Remove string `json:"remove,omitempty"` // the command; groups and schemas have none, because they hold data
	Drift  bool   `json:"drift,omitempty"`  // the folder describes all groups that it concerns
}

func (p *Plan) leftover(o *object) Leftover {
	if o.Kind == kindGroup || o.Kind == kindSchema {
		return Leftover{Ref: o.Ref}
	}
	pattern := o.group()
	switch o.Kind {
	case kindRole:
		pattern = o.pattern()
	case kindPolicy:
		pattern = access.All
	}
	concerned := only(p.groups(), func(group string) bool { return access.Covers(pattern, group) })
	if len(concerned) == 0 {
		concerned = p.groups()
	}
	foreign := slices.ContainsFunc(concerned, func(group string) bool { return p.folder[Ref{kindGroup, group}] == nil })
	words := slices.Concat([]string{"lockstep", o.Kind, "delete"}, strings.Split(o.Name, "/"), p.o.ClusterFlags)
	return Leftover{Ref: o.Ref, Remove: cli.CommandLine(words...), Drift: !foreign}
}

func (l Leftover) line() string {
	text := fmt.Sprintf("keep %s, which is only in the cluster", l.Ref)
	if l.Remove != "" {
		text += " and still active; to remove it: " + l.Remove
	}
	return text
}

// Drift returns an error if the cluster differs from the folder.
func (p *Plan) Drift() error {
	var parts []string
	for _, c := range p.Changes {
		parts = append(parts, c.String())
	}
	for _, group := range p.misplaced {
		parts = append(parts, "the copies of "+group)
	}
	for _, l := range p.OnlyInCluster {
		if l.Drift {
			parts = append(parts, l.String()+" (it has no file)")
		}
	}
	if parts == nil {
		return nil
	}
	return fmt.Errorf("the cluster differs from the folder in: %s", strings.Join(parts, ", "))
}
