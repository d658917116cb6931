package configuration

import (
	"cmp"
	stdjson "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"lockstep/engine/access"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/engine/topic"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/client"
	"lockstep/router/push"
	"lockstep/router/settings"
	"lockstep/router/tasks"
	"lockstep/router/units"
)

// groupSpec is the body that creates a group.
type groupSpec struct {
	Name     string                    `json:"name"`
	Count    *int                      `json:"count,omitzero"` // only in the file of a series
	Nodes    []string                  `json:"nodes,omitempty"`
	Copies   int                       `json:"copies"`
	Labels   map[string]string         `json:"labels,omitempty"`
	Settings map[string]jsontext.Value `json:"settings,omitempty"`
}

// consumerSpec is the body that stores a consumer.
type consumerSpec struct {
	From        jsontext.Value `json:"from,omitzero"`
	Mode        string         `json:"mode"`
	Lease       string         `json:"lease"`
	Attempts    int            `json:"attempts,omitzero"`
	DeadLetters string         `json:"dead_letters,omitempty"`
	Filter      string         `json:"filter,omitempty"`
	Push        *client.Push   `json:"push,omitzero"`
}

var policyCompiler = sync.OnceValues(policy.NewCompiler)

// documentLimits are those with which nodes read a task.
var documentLimits = tree.Limits{Bytes: 1 << 20, Depth: 128, Nodes: 100_000}

// normalize checks the source as far as that needs no other object, and sets the normal form.
func (o *object) normalize() (err error) {
	switch o.Kind {
	case kindGroup:
		return o.normalizeGroup()
	case kindSchema:
		doc, problems := schema.Parse(o.source)
		if problems == nil {
			o.doc = doc.AsWritten()
		}
		return o.problems(problems)
	case kindRole:
		r, problems := access.Parse(o.source)
		if problems != nil {
			return o.problems(problems)
		}
		o.doc, err = r.MarshalJSON()
		return cmp.Or(err, o.checkName("/role", r.Name))
	case kindPolicy:
		compiler, err := policyCompiler()
		if err != nil {
			return err
		}
		p, problems := compiler.Read(o.source)
		if problems != nil {
			return o.problems(problems)
		}
		o.doc, err = p.MarshalJSON()
		return cmp.Or(err, o.checkName("/policy", p.Name))
	case kindConsumer:
		return o.normalizeConsumer()
	}
	return o.normalizeTask()
}

func (o *object) checkName(pointer, name string) error {
	if name != o.Name {
		return o.wrong(pointer, "the document names %q, and its path %q: make them the same", name, o.Name)
	}
	return nil
}

func (o *object) asJSON() ([]byte, error) {
	if stdjson.Valid(o.source) {
		return o.source, nil
	}
	raw, p := tree.YAMLToJSON(o.source, documentLimits)
	if p != nil {
		return nil, o.problems([]tree.Problem{*p})
	}
	return raw, nil
}

// decode reads the source strictly. fields is for the error.
func (o *object) decode(into any, fields string) error {
	raw, err := o.asJSON()
	if err != nil {
		return err
	}
	err = json.Unmarshal(raw, into, json.RejectUnknownMembers(true))
	if e, ok := errors.AsType[*json.SemanticError](err); ok && errors.Is(err, json.ErrUnknownName) {
		return o.wrong(string(e.JSONPointer), "unknown field; a %s has %s", o.Kind, fields)
	} else if ok {
		return o.wrong(string(e.JSONPointer), "the value has the wrong type; a %s has %s", o.Kind, fields)
	} else if err != nil {
		return o.wrong("", "%s", tree.Reason(err))
	}
	return nil
}

// decoded returns the fields of a normal form.
func decoded[T any](doc []byte) (v T) {
	_ = json.Unmarshal(doc, &v) // it was made from such a value
	return v
}

// normalizeGroup keeps only the settings that differ from their defaults, and moves if it is given.
func (o *object) normalizeGroup() error {
	g := groupSpec{Name: o.Name}
	if err := o.decode(&g, "name, count (a number), copies (a number) or nodes (a list), labels (texts by name) and settings"); err != nil {
		return err
	}
	if p := api.CheckGroupName(o.Name); p != nil {
		return o.wrong("/name", "%s", p.Errors[0].Detail)
	}
	if g.Copies < 0 || (g.Copies == 0) == (len(g.Nodes) == 0) || len(slices.Compact(slices.Sorted(slices.Values(g.Nodes)))) < len(g.Nodes) {
		return o.wrong("/copies", "give either the number of copies, or a list of different nodes")
	}
	if err := o.checkCount(g); err != nil {
		return err
	}
	o.nodes, g.Nodes, g.Copies = g.Nodes, nil, g.Copies+len(g.Nodes)
	given, _ := json.Marshal(g.Settings) // it was decoded from JSON
	stored, problems := settings.Merge(nil, given)
	if problems != nil {
		var all []error
		for _, p := range problems {
			all = append(all, o.wrong("/settings"+p.Pointer, "%s", p.Detail))
		}
		return errors.Join(all...)
	}
	s, _ := settings.Parse(stored)
	shown, err := s.MarshalJSON()
	if err != nil {
		return err
	}
	all := decoded[map[string]jsontext.Value](shown)
	kept := settings.Differences(s, settings.Defaults())
	if _, given := decoded[map[string]jsontext.Value](stored)[settings.KeyMoves]; given {
		kept = append(kept, settings.KeyMoves)
	}
	g.Settings = map[string]jsontext.Value{}
	for _, name := range kept {
		g.Settings[name] = all[name]
	}
	o.doc, err = json.Marshal(g, json.Deterministic(true), jsontext.ReorderRawObjects(true))
	return cmp.Or(err, o.checkName("/name", g.Name))
}

// normalizeConsumer fills in the defaults, as a group does.
func (o *object) normalizeConsumer() (err error) {
	var c consumerSpec
	if err := o.decode(&c, "from, mode, lease (such as 30s), attempts (a number), dead_letters, filter, and push with url, headers and secret"); err != nil {
		return err
	}
	o.from, c.From, c.Mode = client.Position(strings.Trim(string(c.From), `"`)), nil, cmp.Or(c.Mode, topic.Shared)
	if c.DeadLetters != "" {
		c.Attempts = cmp.Or(c.Attempts, topic.DefaultAttempts)
	}
	lease, badLease := units.Duration(cmp.Or(c.Lease, strconv.Itoa(topic.DefaultLeaseMillis)+"ms"))
	_, noRevision := strconv.ParseUint(string(o.from), 10, 64)
	switch _, _, name := o.consumer(); {
	case !schema.IsConsumerName(name):
		return o.wrong("", "%q is no name for a consumer: a name %s", name, schema.ConsumerNameForm)
	case o.from != "" && o.from != client.FromStart && o.from != client.FromEnd && noRevision != nil:
		return o.wrong("/from", "write start, end or a revision")
	case c.Mode != topic.Shared && c.Mode != topic.Ordered:
		return o.wrong("/mode", "write shared or ordered")
	case badLease != nil || lease <= 0 || lease%time.Millisecond != 0 || lease.Milliseconds() > topic.MaxLeaseMillis:
		return o.wrong("/lease", "write a time of 1ms to %s, such as 30s", settings.Span(topic.MaxLeaseMillis*time.Millisecond))
	case c.Attempts < 0 || c.Attempts > topic.MaxAttempts:
		return o.wrong("/attempts", "write a number from 1 to %d", topic.MaxAttempts)
	case c.Push != nil:
		if w := (push.Target{URL: c.Push.URL, Headers: c.Push.Headers, Secret: c.Push.Secret}).Valid(); w != nil {
			return o.wrong(w.Pointer, "%s", w.Detail)
		}
	}
	c.Lease = settings.Span(lease)
	o.doc, err = json.Marshal(c, json.Deterministic(true))
	return err
}

func (r Ref) consumer() (group, topic, name string) {
	group, name, _ = strings.Cut(r.Name, "/")
	topic, name, _ = strings.Cut(name, "/")
	return group, topic, name
}

// normalizeTask leaves out the state that a mirror has in its definition.
func (o *object) normalizeTask() error {
	raw, err := o.asJSON()
	if err != nil {
		return err
	}
	d, err := tasks.Parse(raw)
	if w, ok := errors.AsType[*tasks.Wrong](cmp.Or(tasks.ValidName(o.Name), err)); ok {
		return o.wrong(w.Pointer, "%s", w.Detail)
	} else if err != nil {
		return o.blame("", err)
	}
	switch m := d.Mirror; {
	case (m != nil) != (o.Kind == kindMirror):
		return o.wrong("/mirror", "tasks with this field belong in the folder mirrors, and all others in tasks")
	case m != nil && o.file != "" && (m.Paused || m.Reload != ""):
		return o.wrong("/mirror", "paused and reload are no configuration: remove them, and use lockstep mirror pause or lockstep mirror resume")
	case m != nil:
		o.paused = m.Paused
		m.Paused, m.Reload = false, ""
	}
	o.doc, err = d.Canonical()
	return err
}
