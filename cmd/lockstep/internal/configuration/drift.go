package configuration

import (
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"

	"lockstep/cmd/lockstep/cli"
	"lockstep/engine/access"
)

// Leftover is an object that the folder lacks.
type Leftover struct {
	Ref
	Remove string `json:"remove,omitempty"` // the command; groups and schemas have none, because they hold data
	Save   string `json:"save,omitempty"`   // the command that writes the missing file of a schema
	Drift  bool   `json:"drift,omitempty"`  // the folder describes all groups that it concerns
}

func (p *Plan) leftover(o *object) Leftover {
	if group := p.folder[Ref{kindGroup, o.Name}]; o.Kind == kindSchema && group != nil {
		get := cli.CommandLine(slices.Concat([]string{"lockstep", "schema", "get", o.Name, "-o", "yaml"}, p.o.ClusterFlags)...)
		file := filepath.Join(filepath.Dir(group.file), "schema.yaml")
		return Leftover{Ref: o.Ref, Save: get + " > " + cli.CommandLine(file), Drift: true}
	}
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
	return Leftover{Ref: o.Ref, Remove: p.command("delete", o), Drift: !foreign}
}

// command returns the command line that does something to an object of this cluster.
func (p *Plan) command(verb string, o *object) string {
	return cli.CommandLine(slices.Concat([]string{"lockstep", o.Kind, verb}, strings.Split(o.Name, "/"), p.o.ClusterFlags)...)
}

func (l Leftover) line() string {
	text := fmt.Sprintf("keep %s, which is only in the cluster", l.Ref)
	if l.Remove != "" {
		text += " and still active; to remove it: " + l.Remove
	}
	if l.Save != "" {
		text += "; to add its file: " + l.Save
	}
	return text
}

// Unchecked is an object whose file states values that the caller can't read in the cluster.
type Unchecked struct {
	Ref
	Places []string `json:"places"` // JSON pointers
}

func (u Unchecked) String() string {
	return fmt.Sprintf("%s (%s)", u.Ref, strings.Join(u.Places, ", "))
}

// Drift returns an error if the cluster differs from the folder, or may differ in hidden values.
func (p *Plan) Drift() error { return errors.Join(p.differences(), p.doubts()) }

func (p *Plan) doubts() error {
	if p.NotCompared == nil || p.o.SkipHidden {
		return nil
	}
	var parts []string
	for _, u := range p.NotCompared {
		parts = append(parts, u.String())
	}
	const remedy = "To check only the rest, add --skip-hidden. To check these too, use an admin's token"
	return fmt.Errorf("nodes hide some values from this token, so it can't compare: %s\n%s", strings.Join(parts, ", "), remedy)
}

func (p *Plan) differences() error {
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
