package configuration

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/go-json-experiment/json"
	"github.com/go-json-experiment/json/jsontext"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/cmd/lockstep/internal/schemaplan"
	"lockstep/cmd/lockstep/schemachange"
	"lockstep/cmd/lockstep/schemafile"
	"lockstep/cmd/lockstep/schematest"
	"lockstep/engine/access"
	"lockstep/engine/program"
	"lockstep/engine/prose"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/router/api"
	"lockstep/router/client"
	"lockstep/router/tasks"
	"lockstep/router/units"
)

// The functions for each kind check a change, and set its send.

// condition returns the preconditions for what the plan saw.
func (c *Change) condition() (ifMatch string, ifAbsent bool) {
	if c.was == nil {
		return "", true
	}
	return c.was.etag, false
}

// planned returns an object as it will be, or nil.
func (p *Plan) planned(r Ref) *object { return cmp.Or(p.folder[r], p.cluster.objects[r]) }

func (p *Plan) needGroup(o *object, pointer, group string) error {
	if p.planned(Ref{kindGroup, group}) == nil {
		return o.wrong(pointer, "there is no group %s: add groups/%[1]s/group.yaml", group)
	}
	return nil
}

// placed returns a group with the copies that it will have. Those of an existing group stay.
func (p *Plan) placed(file, was *object) *object {
	is, g := *file, decoded[groupSpec](file.doc)
	if p.o.Nodes != nil || p.o.Copies > 0 {
		is.nodes, g.Copies = p.o.Nodes, p.o.Copies+len(p.o.Nodes)
	}
	if was != nil {
		if g.Copies != len(was.nodes) || is.nodes != nil && !sameNodes(is.nodes, was.nodes) {
			p.Warnings = append(p.Warnings, fmt.Sprintf("the group %s keeps its copies on %s, although it should have %s: lockstep partition add and lockstep partition remove change them",
				is.Name, strings.Join(was.nodes, ","), cmp.Or(strings.Join(is.nodes, ","), fmt.Sprint(g.Copies))))
		}
		g.Copies = len(was.nodes)
	}
	is.doc, _ = json.Marshal(g, json.Deterministic(true)) // it was decoded from JSON
	return &is
}

func (p *Plan) group(_ context.Context, c *Change) error {
	g, nodes := decoded[groupSpec](c.is.doc), p.cluster.nodes
	if c.was != nil {
		return p.settings(c, g)
	}
	if g.Copies > len(nodes) {
		return c.is.wrong("/copies", "the cluster has only %s: add nodes, or give --copies %d", cli.Counted(len(nodes), "node"), len(nodes))
	}
	for _, name := range c.is.nodes {
		if !slices.Contains(nodes, name) {
			return c.is.wrong("/nodes", "the cluster has no node %s, only %s: give --copies or --nodes", name, strings.Join(nodes, ","))
		}
	}
	spec := decoded[client.Group](c.is.doc)
	for name, value := range g.Settings {
		spec.Settings[name] = value // with exact numbers
	}
	if len(c.is.nodes) > 0 {
		spec.Nodes, spec.Copies = c.is.nodes, 0
	}
	c.send = func(ctx context.Context) ([]string, error) {
		_, err := p.cluster.cl.CreateGroup(ctx, spec)
		return nil, err
	}
	return nil
}

// settings sends only those that differ, and resets those that the file lacks.
func (p *Plan) settings(c *Change, is groupSpec) error {
	was := decoded[groupSpec](c.was.doc)
	if !maps.Equal(was.Labels, is.Labels) {
		return c.is.wrong("/labels", "a group's labels never change: write those that it has")
	}
	change := map[string]jsontext.Value{}
	for name := range was.Settings {
		change[name] = jsontext.Value("null")
	}
	maps.Copy(change, is.Settings)
	maps.DeleteFunc(change, func(name string, value jsontext.Value) bool { return same(value, was.Settings[name]) })
	body, err := json.Marshal(change)
	c.send = func(ctx context.Context) ([]string, error) {
		now, err := p.cluster.withSettings(ctx, was, c.was.nodes)
		if err == nil && !same(now.doc, c.was.doc) {
			err = errChanged
		} else if err == nil {
			_, err = p.cluster.cl.PutGroupSettings(ctx, c.Name, body)
		}
		return nil, err
	}
	return err
}

// errChanged is what a route with preconditions would answer.
var errChanged = &client.Problem{Code: "changed"}

// losses describes the data that a plan loses. The plan may be nil.
func losses(plan *api.SchemaPlan) (lines []string) {
	if plan == nil {
		return nil
	}
	for _, l := range plan.Lost {
		lines = append(lines, l.Place+", "+schemaplan.Extent(l))
	}
	return append(lines, schemaplan.OtherLosses(plan)...)
}

func (p *Plan) schema(ctx context.Context, c *Change) error {
	p.changed[c.Name] = true
	if err := p.needGroup(c.is, "", c.Name); err != nil {
		return err
	}
	o := client.SchemaOptions{File: schemafile.Name(c.File)}
	o.IfMatch, o.IfAbsent = c.condition()
	// Only the group knows whether a document that refers to the old schema is correct.
	compiled, problems := schemachange.Build(p.env, nil, c.is.source)
	if p.schemas[c.Name] = compiled; compiled != nil {
		for _, w := range append(schematest.Warnings(compiled), program.CutTotals(compiled)...) {
			c.Warnings = append(c.Warnings, c.is.problems([]tree.Problem{w}).Error())
		}
	}
	if c.was == nil && problems != nil {
		return c.is.problems(problems)
	} else if c.was != nil {
		if err := p.rehearse(ctx, c, o); err != nil {
			return err
		}
	}
	o.RefuseDrops, o.RefuseBreaks = len(losses(c.Plan)) == 0, p.o.RefuseBreaks
	c.send = func(ctx context.Context) ([]string, error) {
		_, err := p.cluster.cl.PutSchema(ctx, c.Name, c.is.source, o)
		return nil, err
	}
	return nil
}

// rehearse gets the group's own plan.
func (p *Plan) rehearse(ctx context.Context, c *Change, o client.SchemaOptions) error {
	o.DryRun = true
	answer, err := command.Decode[api.SchemaResult](p.cluster.cl.PutSchema(ctx, c.Name, c.is.source, o))
	if err != nil {
		return c.is.refusal(err)
	}
	if c.Plan = &answer.Plan; answer.Held != "" {
		c.Warnings = append(c.Warnings, answer.Held)
	}
	c.Plan.Dependants = slices.DeleteFunc(c.Plan.Dependants, func(d api.SchemaDependant) bool { return p.corrects(c.Name, d) })
	switch lost, broken := losses(c.Plan), schemaplan.Breakages(c.Plan); {
	case !answer.Changed && !answer.Moved: // the group doesn't store the order
		return errNoChange
	case lost != nil && !p.o.AllowDrops:
		return fmt.Errorf("%s: the change loses data: %s; to accept that, add --drops=allow", c.File, strings.Join(lost, "; "))
	case broken != nil && p.o.RefuseBreaks:
		return fmt.Errorf("%s: the change breaks something: %s; to accept that, leave out --breaks=refuse", c.File, strings.Join(broken, "; "))
	}
	return nil
}

// corrects reports whether a dependant is a rule that stops working, and the folder replaces its role with one that fits.
// Other warnings about roles stay, because a condition may compile and still mean something else.
func (p *Plan) corrects(group string, d api.SchemaDependant) bool {
	is, was, s := p.folder[Ref{kindRole, d.Name}], p.cluster.objects[Ref{kindRole, d.Name}], p.compiled(group)
	if d.Kind != schema.OnRole || !prose.BreaksRule(d.Detail) || is == nil || was == nil || s == nil || same(is.doc, was.doc) {
		return false
	}
	r, _ := access.Parse(is.source) // Read has checked it
	return len(r.Check(s, s.Env())) == 0
}

// compiled returns the schema that a group will have. It is nil if there is none, or if only the group can compile it.
func (p *Plan) compiled(group string) *program.Compiled {
	if _, known := p.schemas[group]; !known {
		if s := p.planned(Ref{kindSchema, group}); s != nil {
			p.schemas[group], _ = schemachange.Build(p.env, nil, s.source)
		}
	}
	return p.schemas[group]
}

func (p *Plan) role(ctx context.Context, c *Change) error {
	o := client.RoleOptions{}
	o.IfMatch, o.IfAbsent = c.condition()
	put := func(ctx context.Context, o client.RoleOptions) (api.RoleResult, error) {
		return command.Decode[api.RoleResult](p.cluster.cl.PutRoleWith(ctx, c.Name, c.is.source, o))
	}
	c.send = func(ctx context.Context) ([]string, error) {
		r, err := put(ctx, o)
		if r.Pending != nil {
			r.Warnings = append(r.Warnings, "these groups don't have the change yet: "+strings.Join(r.Pending, ", "))
		}
		return slices.DeleteFunc(r.Warnings, func(w string) bool { return slices.Contains(c.Warnings, w) }), err
	}
	r, _ := access.Parse(c.is.source) // Read has checked it
	covered := false
	for _, group := range slices.Sorted(maps.Keys(p.changed)) {
		if !access.Covers(r.Group, group) {
			continue
		}
		covered = true
		if s := p.compiled(group); s != nil {
			if err := c.is.problems(r.Check(s, s.Env())); err != nil {
				return fmt.Errorf("%w (in the group %s)", err, group)
			}
		}
	}
	if covered { // a node would check it against the former schema
		return nil
	}
	checked, err := put(ctx, client.RoleOptions{DryRun: true})
	c.Warnings = checked.Warnings
	return c.is.refusal(err)
}

func (p *Plan) policy(ctx context.Context, c *Change) error {
	o := client.PolicyOptions{}
	o.IfMatch, o.IfAbsent = c.condition()
	c.send = func(ctx context.Context) ([]string, error) {
		_, err := p.cluster.cl.PutPolicy(ctx, c.Name, c.is.source, o)
		return nil, err
	}
	checked, err := p.cluster.cl.PutPolicy(ctx, c.Name, c.is.source, client.PolicyOptions{DryRun: true})
	if err == nil {
		c.Warnings = checked.Warnings
	}
	return c.is.refusal(err)
}

func (p *Plan) consumer(_ context.Context, c *Change) error {
	group, topic, name := c.consumer()
	spec := decoded[consumerSpec](c.is.doc)
	if err := p.checkConsumer(c.is, &spec); err != nil {
		return err
	}
	cfg := client.ConsumerConfig{Mode: spec.Mode, Attempts: spec.Attempts, DeadLetters: spec.DeadLetters, Filter: spec.Filter, Push: spec.Push}
	cfg.Lease, _ = units.Duration(spec.Lease) // Read has checked it
	if c.was == nil {
		cfg.From = c.is.from
	}
	consumer := p.cluster.cl.Topic(group, topic).Consumer(name)
	c.send = func(ctx context.Context) ([]string, error) {
		now, err := consumer.Info(ctx)
		absent := client.HasCode(err, "unknown_consumer")
		if err != nil && !absent {
			return nil, err
		}
		if absent != (c.was == nil) || !absent && !same(liveConsumer(group, &now).doc, c.was.doc) {
			return nil, errChanged
		}
		now, err = consumer.Put(ctx, cfg)
		return now.Warnings, err
	}
	return nil
}

func (p *Plan) checkConsumer(o *object, spec *consumerSpec) error {
	group, topic, _ := o.consumer()
	s := p.compiled(group)
	switch {
	case p.planned(Ref{kindSchema, group}) == nil:
		return o.wrong("", "the group %s has no schema: add groups/%[1]s/schema.yaml", group)
	case s == nil:
	case s.Schema.Topic(topic) == nil:
		return o.wrong("", "the schema of %s has no topic %s: declare it under topics, or remove this file", group, topic)
	case spec.DeadLetters == topic || spec.DeadLetters != "" && s.Schema.Topic(spec.DeadLetters) == nil:
		return o.wrong("/dead_letters", "name another topic of the schema of %s", group)
	case spec.Filter != "":
		if _, err := s.Filter(s.Schema.Topic(topic), spec.Filter); err != nil {
			return o.wrong("/filter", "%v", err)
		}
	}
	return nil
}

func (p *Plan) task(ctx context.Context, c *Change) error {
	d, was := decoded[tasks.Definition](c.is.doc), tasks.Definition{}
	if c.was != nil {
		was = decoded[tasks.Definition](c.was.source)
	}
	switch {
	case c.was != nil && was.Group != d.Group:
		return c.is.wrong("/group", "the task belongs to the group %s: to move it, first run lockstep task delete %s", was.Group, c.Name)
	case was.Program != nil && d.Program == nil:
		return c.is.wrong("", "the task has a program, and this file has none: export it again, or first run lockstep task delete %s", c.Name)
	case d.Role != "" && !slices.Contains(access.Builtins(), d.Role) && p.planned(Ref{kindRole, d.Role}) == nil:
		c.Warnings = append(c.Warnings, "there is no role "+d.Role+", so the task can do nothing")
	}
	if d.Mirror != nil && was.Mirror != nil {
		d.Mirror.Paused, d.Mirror.Reload = was.Mirror.Paused, was.Mirror.Reload
		leftOut := func(table string) bool { return !slices.Contains(d.Mirror.Tables, table) }
		if len(d.Mirror.Tables) > 0 && (len(was.Mirror.Tables) == 0 || slices.ContainsFunc(was.Mirror.Tables, leftOut)) {
			c.Warnings = append(c.Warnings, "the mirror drops its tables in PostgreSQL that are not listed; the group keeps them")
		}
	}
	doc, err := d.Canonical()
	o := client.TaskOptions{}
	o.IfMatch, o.IfAbsent = c.condition()
	c.send = func(ctx context.Context) ([]string, error) {
		t, _, err := p.cluster.cl.PutTask(ctx, c.Name, doc, o)
		if err != nil {
			return nil, err
		}
		return t.Warnings, nil
	}
	if err = errors.Join(err, p.needGroup(c.is, "/group", d.Group)); err != nil || d.Program == nil {
		return err
	}
	return p.checkProgram(ctx, c, &d)
}

// checkProgram skips a deployed task unless its group has the program.
func (p *Plan) checkProgram(ctx context.Context, c *Change, d *tasks.Definition) error {
	if p.cluster.objects[Ref{kindSchema, d.Group}] != nil {
		list, err := p.cluster.cl.TaskVersions(ctx, d.Group, c.Name)
		if err != nil && !client.HasCode(err, "not_found") {
			return c.is.refusal(err)
		}
		if err == nil && slices.ContainsFunc(list.Versions, func(v client.TaskVersion) bool {
			stored, _ := v.Definition["program"].(map[string]any)
			return stored["sha256"] == d.Program.SHA256
		}) {
			c.Warnings = append(c.Warnings, "this begins a rollout of the program "+client.ShortVersion(d.Program.SHA256)+"; to follow it: lockstep task get "+c.Name)
			return nil
		}
	}
	return skip{c.is.wrong("/program", "the group doesn't have the program %s, and apply can't upload it; once the rest is applied: %s",
		client.ShortVersion(d.Program.SHA256), cli.CommandLine("lockstep", "task", "deploy", c.Name, "PROGRAM", "--definition", c.File))}
}
