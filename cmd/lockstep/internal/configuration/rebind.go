package configuration

import (
	"context"
	"fmt"
	"math"
	"slices"

	"lockstep/cmd/lockstep/cli"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/router/api"
)

// A role's name doesn't pass from something renamed to a namesake, unless the role is rebound. A node
// checks that only against the present schema, so a plan checks it against the future one.

// boundNow is the time of a role that is created or rebound. It follows every retired name.
const boundNow = math.MaxInt64

func (p *Plan) rebinds(r Ref) bool { return r.Kind == kindRole && slices.Contains(p.o.Rebind, r.Name) }

// checkRebind refuses a name that the option would ignore.
func (p *Plan) checkRebind() error {
	for _, name := range p.o.Rebind {
		if p.folder[Ref{kindRole, name}] == nil {
			return fmt.Errorf("--rebind: the folder has no role %s: add roles/%[1]s.yaml, or leave the name out", name)
		}
	}
	return nil
}

// checkNames returns the errors of a role in the schema that a group will have.
func (p *Plan) checkNames(ctx context.Context, c *Change, group string, s *program.Compiled) error {
	check := func(bound int64) error { return c.is.problems(c.is.role().AppliedAt(bound).Check(s, s.Env())) }
	if err := check(boundNow); err != nil {
		return fmt.Errorf("%w (in the group %s)", err, group)
	}
	boundIsKnown := c.boundMillis != 0 || p.cluster.isUpgraded()
	if c.was == nil || !boundIsKnown {
		return nil
	}
	if err := p.recallRetired(ctx, group, s); err != nil {
		return err
	}
	if err := check(c.boundMillis); err != nil && !p.rebinds(c.Ref) {
		return fmt.Errorf("%w (in the group %s); to do that with this change, add --rebind %s", err, group, c.Name)
	}
	return nil
}

// recallRetired gives the schema that a group will have its retired names, which no document has. Those
// that the change itself retires don't matter, because it can't also reuse them.
func (p *Plan) recallRetired(ctx context.Context, group string, s *program.Compiled) error {
	if s.Layout.Retired != nil || p.cluster.objects[Ref{kindSchema, group}] == nil {
		return nil
	}
	present, err := p.cluster.cl.SchemaWithRetired(ctx, group)
	if err != nil {
		return err
	}
	var doc struct {
		Derived struct{ Retired []api.RetiredName }
	}
	if err := cli.DecodeAnswer(present.Document, &doc); err != nil {
		return err
	}
	s.Layout.Retired = []schema.Retired{} // so it is asked for only once
	for _, name := range doc.Derived.Retired {
		s.Layout.Retired = append(s.Layout.Retired, retiredIn(s, name))
	}
	return nil
}

// retiredIn translates a retired name to a schema, which has other numbers and may rename more.
func retiredIn(s *program.Compiled, name api.RetiredName) schema.Retired {
	r := schema.Retired{Reference: schema.Reference{Kind: name.Kind, Name: name.Name}, AtMillis: name.AtMillis}
	switch name.Kind {
	case schema.OfTable:
		if t := s.Table(name.Now); t != nil {
			r.Now = t.Name
		}
	case schema.OfProcedure:
		if i, there := s.Procedure(name.Now); there {
			r.Now = s.Procs[i].Name
		}
	case schema.OfColumn:
		t := s.Table(name.Table)
		if t == nil {
			break
		}
		r.Table = t.ID
		if i, there := t.Column(name.Now); there {
			r.Now = t.Columns[i].Name
		}
	}
	return r
}
