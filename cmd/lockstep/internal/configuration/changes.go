package configuration

import (
	"cmp"
	"context"
	stdjson "encoding/json"
	"encoding/json/jsontext"
	"encoding/json/v2"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/cmd/lockstep/internal/schemaplan"
	"lockstep/cmd/lockstep/schemachange"
	"lockstep/cmd/lockstep/schemafile"
	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/engine/program"
	"lockstep/engine/prose"
	"lockstep/engine/schema"
	"lockstep/engine/schema/tree"
	"lockstep/router/api"
	"lockstep/router/client"
)

// The functions for each kind check a change, and set its send.

// condition returns the preconditions for what the plan saw, or has stored since.
func (c *Change) condition() (ifMatch string, ifAbsent bool) {
	if c.was == nil {
		return "", true
	}
	return cmp.Or(c.etag, c.was.etag), false
}

// planned returns an object as it will be, or nil.
func (p *Plan) planned(r Ref) *object { return cmp.Or(p.folder[r], p.cluster.objects[r]) }

func (p *Plan) needGroup(o *object, pointer, group string) error {
	if p.planned(Ref{kindGroup, group}) != nil {
		return nil
	}
	for _, file := range p.series {
		if file.Name == group {
			return o.wrong(pointer, "%s is a series: name one of its groups, %s", group, file.asSeries())
		}
	}
	return o.wrong(pointer, "there is no group %s: add groups/%[1]s/group.yaml", group)
}

// placed returns a group with the copies that it will have. Those of an existing group stay.
func (p *Plan) placed(file, was *object) *object {
	if was != nil {
		file = file.appliedTo(was)
	} else if p.cluster.format.Version < engine.FormatTenants {
		file = file.withSpec(func(g *groupSpec) { g.keepMoves("") })
	}
	is, g := *file, decoded[groupSpec](file.doc)
	if p.o.Nodes != nil || p.o.Copies > 0 {
		is.nodes, g.Copies = p.o.Nodes, p.o.Copies+len(p.o.Nodes)
	}
	if was != nil && is.movesByItself() { // named nodes only say where the group starts
		is.nodes = nil
	}
	if was != nil {
		isElsewhere := is.nodes != nil && !sameNodes(is.nodes, was.nodes)
		if g.Copies != len(was.nodes) || isElsewhere {
			p.misplaced = append(p.misplaced, is.Name)
			p.Warnings = append(p.Warnings, fmt.Sprintf("the group %s keeps its copies on %s, although it should have %s: lockstep partition add and lockstep partition remove change them",
				is.Name, strings.Join(was.nodes, ","), cmp.Or(strings.Join(is.nodes, ","), fmt.Sprint(g.Copies))))
		}
		g.Copies = len(was.nodes)
	}
	is.doc, _ = json.Marshal(g, json.Deterministic(true)) // it was decoded from JSON
	return &is
}

func (p *Plan) group(ctx context.Context, c *Change) error {
	g, nodes := decoded[groupSpec](c.is.doc), p.cluster.nodes
	if err := p.checkMoves(c.is); err != nil {
		return err
	}
	if c.was != nil {
		if err := p.settings(c, g); err != nil {
			return err
		}
		return p.labels(ctx, c, g)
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
	spec.OverrulePolicy = p.o.OverrulePolicy
	c.send = func(ctx context.Context) ([]string, error) {
		_, err := p.cluster.cl.CreateGroup(ctx, spec)
		return nil, err
	}
	return nil
}

// settings sends only those that differ, and resets those that the file lacks.
func (p *Plan) settings(c *Change, is groupSpec) error {
	was := decoded[groupSpec](c.was.doc)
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

func (p *Plan) schema(ctx context.Context, c *Change) error {
	p.changed[c.Name] = true
	if err := p.needGroup(c.is, "", c.Name); err != nil {
		return err
	}
	o := client.SchemaOptions{File: schemafile.Name(c.File)}
	o.IfMatch, o.IfAbsent = c.condition()
	if p.switches(c.Ref) {
		c.Language, o.Language = p.o.Language, p.o.Language
	}
	// Only the group knows whether a document that refers to the old schema is correct.
	compiled, problems := p.build(c.is, nil, c.Language)
	if compiled == nil && c.was != nil {
		compiled, _ = p.build(c.is, p.present(c.Name), c.Language)
	}
	p.schemas[c.Name] = compiled
	if compiled != nil {
		for _, w := range append(program.Warnings(compiled), program.CutTotals(compiled)...) {
			c.Warnings = append(c.Warnings, c.is.problems([]tree.Problem{w}).Error())
		}
	}
	if mistakes := schema.Mistakes(c.is.source); mistakes != nil {
		problems = mistakes
	} else if compiled != nil && c.was == nil {
		problems = program.Mistakes(compiled)
	}
	if c.was == nil && problems != nil {
		return c.is.problems(problems)
	} else if c.was != nil {
		if err := p.rehearse(ctx, c, o); err != nil {
			return err
		}
	}
	if c.was == nil {
		if err := p.checkStayingRoles(c); err != nil {
			return err
		}
	}
	p.warnOfRoles(c)
	o.RefuseBreaks = p.o.RefuseBreaks
	c.send = func(ctx context.Context) ([]string, error) { return nil, p.putSchema(ctx, c, o) }
	return nil
}

// putSchema does only the harm that the plan has shown. A loss in it has passed --drops in the rehearsal.
func (p *Plan) putSchema(ctx context.Context, c *Change, o client.SchemaOptions) error {
	consent := schemaplan.Consent{Tolerates: func(d api.SchemaDependant) bool { return c.was == nil || p.isGuarded(c.Name, d) }}
	if c.Plan != nil {
		consent.Shown = *c.Plan
	}
	_, err := consent.Put(o, func(o client.SchemaOptions) (stdjson.RawMessage, error) {
		return p.cluster.cl.PutSchema(ctx, c.Name, c.is.source, o)
	})
	return err
}

// isGuarded reports whether a dependant is a role or a consumer that this run replaces. It may have its guard's form by now.
func (p *Plan) isGuarded(group string, d api.SchemaDependant) bool {
	switch d.Kind {
	case schema.OnRole:
		return p.replacesRole(d.Name)
	case schema.OnConsumer:
		return slices.ContainsFunc(p.Changes, func(c *Change) bool { return c.guard != nil && c.Ref == Ref{kindConsumer, group + "/" + d.Name} })
	}
	return false
}

// rehearse gets the group's own plan.
func (p *Plan) rehearse(ctx context.Context, c *Change, o client.SchemaOptions) error {
	o.DryRun = true
	answer, err := command.Decode[api.SchemaResult](p.cluster.cl.PutSchema(ctx, c.Name, c.is.source, o))
	if plan := p.despiteReplacedRoles(err); plan != nil {
		answer = api.SchemaResult{Changed: true, Plan: *plan}
	} else if err != nil {
		return c.is.refusal(err)
	}
	c.Plan = &answer.Plan
	if answer.Held != "" {
		c.Warnings = append(c.Warnings, answer.Held)
	}
	c.Plan.Dependants = slices.DeleteFunc(c.Plan.Dependants, func(d api.SchemaDependant) bool { return p.corrects(c.Name, d) })
	switch lost, broken := schemaplan.Losses(c.Plan), schemaplan.Breakages(c.Plan); {
	case !answer.Changed && !answer.Moved && c.Language == 0: // the group doesn't store the order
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
		p.schemas[group] = p.present(group)
	}
	return p.schemas[group]
}

// present returns the schema that a group has, or nil.
func (p *Plan) present(group string) (s *program.Compiled) {
	if o := p.cluster.objects[Ref{kindSchema, group}]; o != nil {
		s, _ = p.build(o, nil, 0)
	}
	return s
}

// build compiles the successor of old, which may be nil. It prefers the group's language, because warnings depend on it.
// language is the one to which the group switches, or 0.
func (p *Plan) build(o *object, old *program.Compiled, language uint32) (*program.Compiled, []tree.Problem) {
	newest, problems := schemachange.Build(p.env, old, o.source)
	env, err := p.env.At(cmp.Or(language, p.cluster.language(o.Name)))
	if newest == nil || err != nil || env.Version() == newest.Language {
		return newest, problems
	}
	own, _, _ := program.Build(old, newest.Doc, env)
	return cmp.Or(own, newest), nil
}

// groups returns the names of the groups that the cluster will have.
func (p *Plan) groups() []string {
	names := slices.AppendSeq(p.folder.groups(), maps.Keys(p.cluster.groups))
	slices.Sort(names)
	return slices.Compact(names)
}

// checkSettled refuses a change that relies on a schema of the folder while another is about to replace it.
// That happens if somebody interrupts an apply, and then applies the former folder.
func (p *Plan) checkSettled(c *Change) error {
	if c.Kind == kindGroup || c.Kind == kindSchema {
		return nil
	}
	own := c.is.group()
	for group, status := range p.cluster.groups {
		outdated := status.SchemaChange != nil && p.folder[Ref{kindSchema, group}] != nil && !p.changed[group]
		if outdated && (c.covers(group) || own == group) {
			return c.is.wrong("", "the schema of %s is being replaced by one that the folder doesn't have: repeat the command when that has ended", group)
		}
	}
	return nil
}

func (p *Plan) policy(ctx context.Context, c *Change) error {
	o := client.PolicyOptions{}
	o.IfMatch, o.IfAbsent = c.condition()
	c.send = func(ctx context.Context) ([]string, error) {
		_, err := p.cluster.cl.PutPolicy(ctx, c.Name, c.is.source, o)
		return nil, err
	}
	checked, err := p.cluster.cl.PutPolicy(ctx, c.Name, c.is.source, client.PolicyOptions{DryRun: true})
	if err != nil {
		return c.is.refusal(err)
	}
	c.Warnings, o.AllowLifts = checked.Warnings, checked.Lifts != nil
	return p.checkLifts(c, checked.Lifts)
}
