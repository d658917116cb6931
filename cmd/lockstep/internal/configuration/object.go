package configuration

import (
	"bytes"
	"cmp"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"

	"lockstep/cmd/lockstep/schemafile"
	"lockstep/engine/schema/tree"
	"lockstep/router/client"
	"lockstep/router/tasks"
)

const (
	kindGroup    = "group"
	kindSchema   = "schema"
	kindRole     = "role"
	kindPolicy   = "policy"
	kindConsumer = "consumer"
	kindTask     = "task"
	kindMirror   = "mirror"
)

// kinds is the order of applying. An object depends only on earlier kinds.
var kinds = []string{kindGroup, kindSchema, kindRole, kindPolicy, kindConsumer, kindTask, kindMirror}

// Ref names an object.
type Ref struct {
	Kind string `json:"kind"`
	Name string `json:"name"` // GROUP/TOPIC/NAME for a consumer
}

func (r Ref) String() string { return r.Kind + " " + r.Name }

// key is the same for a task and a mirror, because they share their names.
func (r Ref) key() Ref {
	if r.Kind == kindMirror {
		r.Kind = kindTask
	}
	return r
}

// object is what a file describes, or what the cluster has.
type object struct {
	Ref
	file   string // empty in the cluster
	etag   string // empty in a folder
	source []byte // as it was written or answered
	doc    []byte // the normal form, in JSON

	// These are in a source, but no part of the normal form.
	nodes []string        // of a group
	from  client.Position // of a consumer

	series string    // in a folder: the series whose file describes it
	folded []*object // in an export: the equal objects of a series' groups that it stands for

	paused bool            // a consumer or mirror of the cluster
	moved  client.Position // where a seek has put a consumer of the cluster
}

// group returns the group that an object belongs to. Roles and policies have none.
func (o *object) group() string {
	switch o.key().Kind {
	case kindRole, kindPolicy:
		return ""
	case kindTask:
		return decoded[tasks.Definition](o.doc).Group
	}
	group, _, _ := strings.Cut(o.Name, "/")
	return group
}

// objects are found by Ref.key.
type objects map[Ref]*object

func (all objects) sorted() (list []*object) {
	for _, o := range all {
		list = append(list, o)
	}
	slices.SortFunc(list, func(a, b *object) int {
		return cmp.Or(slices.Index(kinds, a.Kind)-slices.Index(kinds, b.Kind), strings.Compare(a.Name, b.Name))
	})
	return list
}

// groups returns the groups that the objects belong to, with repetitions.
func (all objects) groups() (names []string) {
	for _, o := range all {
		if group := o.group(); group != "" {
			names = append(names, group)
		}
	}
	return names
}

// asYAML converts JSON that a parser has accepted.
func asYAML(doc []byte) []byte {
	text, _ := tree.JSONToYAML(doc)
	return text
}

// same compares normal forms, however their strings are escaped.
func same(a, b []byte) bool { return bytes.Equal(a, b) || bytes.Equal(asYAML(a), asYAML(b)) }

// wrong returns a mistake at a JSON pointer, with its file and line.
func (o *object) wrong(pointer, format string, args ...any) error {
	return o.blame(pointer, fmt.Errorf(strings.TrimPrefix(strings.ReplaceAll(pointer, "%", "%%")+": ", ": ")+format, args...))
}

func (o *object) blame(pointer string, err error) error {
	return fmt.Errorf("%s:%d: %w", o.file, lineOf(o.source, pointer), err)
}

// problems returns what a parser has found, or nil.
func (o *object) problems(list []tree.Problem) error {
	var all []error
	for _, p := range list {
		place := tree.Where(schemafile.Path(o.file, p.File), max(p.Line, 1))
		all = append(all, fmt.Errorf("%s: %s", place, strings.TrimPrefix(p.Pointer+": "+p.Shown("      "), ": ")))
	}
	return errors.Join(all...)
}

// refusal adds the file to a node's answer. The node knows the lines of a schema itself.
func (o *object) refusal(err error) error {
	p, ok := errors.AsType[*client.Problem](err)
	switch {
	case err == nil:
		return nil
	case ok && p.Code == "changed":
		return o.changedMeanwhile()
	case ok && len(p.Errors) > 0 && o.Kind != kindSchema:
		return o.blame(p.Errors[0].Pointer, err)
	}
	return fmt.Errorf("%s: %w", o.file, err)
}

func (o *object) changedMeanwhile() error {
	return fmt.Errorf("%s: the cluster's %s has changed since the plan was made: repeat the command to see the new difference", o.file, o)
}

// lineOf returns the line of a pointer, or of as much of it as the document has.
func lineOf(source []byte, pointer string) int {
	doc, _ := tree.DecodeYAML(source)
	if doc == nil {
		return 1
	}
	at := doc.Content[0]
	line := at.Line
	for token := range jsontext.Pointer(pointer).Tokens() {
		parent := at
		for i, part := range parent.Content {
			if parent.Kind == yaml.MappingNode && i%2 == 0 && part.Value == token {
				at, line = parent.Content[i+1], part.Line
			} else if parent.Kind == yaml.SequenceNode && strconv.Itoa(i) == token {
				at, line = part, part.Line
			}
		}
		if at == parent {
			break
		}
	}
	return line
}
