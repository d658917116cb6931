package configuration

import (
	"context"
	"maps"
	"reflect"
	"slices"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/engine/access"
	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/client"
	"lockstep/router/tasks"
)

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
		if was.Labels[interimMark] != "" { // the pause is a guard's
			d.Mirror.Paused = false
		}
		leftOut := func(table string) bool { return !slices.Contains(d.Mirror.Tables, table) }
		if len(d.Mirror.Tables) > 0 && (len(was.Mirror.Tables) == 0 || slices.ContainsFunc(was.Mirror.Tables, leftOut)) {
			c.Warnings = append(c.Warnings, "the mirror drops its tables in PostgreSQL that are not listed; the group keeps them")
		}
	}
	c.warn(p.accessWarnings(&d)...)
	c.send = func(ctx context.Context) ([]string, error) {
		t, err := p.putTask(ctx, c, &d)
		if err != nil {
			return nil, err
		}
		return t.Warnings, nil
	}
	p.guardTask(c, &was, &d)
	if err := p.needGroup(c.is, "/group", d.Group); err != nil || d.Program == nil {
		return err
	}
	return p.checkProgram(ctx, c, &d)
}

// putTask stores a form of a task, unless somebody else has changed it.
func (p *Plan) putTask(ctx context.Context, c *Change, d *tasks.Definition) (*client.Task, error) {
	doc, err := d.Canonical()
	if err != nil {
		return nil, err
	}
	var o client.TaskOptions
	o.IfMatch, o.IfAbsent = c.condition()
	t, _, err := p.cluster.cl.PutTask(ctx, c.Name, doc, o)
	if err == nil {
		c.etag = etagOf(t.Version)
	}
	return t, err
}

// accessWarnings returns those that a node will have once the roles have changed.
func (p *Plan) accessWarnings(d *tasks.Definition) []string {
	if d.Run == nil {
		return nil
	}
	var roles []callers.Role
	if r := p.planned(Ref{kindRole, d.Role}); r != nil {
		roles = append(roles, callers.Role{Name: r.Name, Document: string(r.doc)})
	}
	return callers.NewDirectory(p.cluster.auth.Enabled, nil, roles).CommandWarnings(callers.Task{Group: d.Group, Role: d.Role})
}

// guardTask keeps a task's former role, and a mirror's former tables and target, from a new schema or new rules.
// A deployed program needs no guard, because it can read its node's data anyway.
func (p *Plan) guardTask(c *Change, was, is *tasks.Definition) {
	against := p.earlier(func(other *Change) bool { return other.shapes(was.Group) || other.Ref == Ref{kindRole, was.Role} })
	losesRole := was.Role != "" && !access.Includes(is.Role, was.Role)
	interim := *was
	switch {
	case len(against) == 0 || was.Program != nil:
		return
	case was.Mirror != nil && (losesRole || !reflect.DeepEqual(was.Mirror, is.Mirror)):
		c.Meanwhile = "it is paused"
		interim = pausedMirror(*was)
	case losesRole:
		c.Meanwhile = "it has no role"
		interim.Role = ""
	default:
		return
	}
	c.guard = &guard{
		against: against,
		raise: func(ctx context.Context) error {
			t, err := p.putTask(ctx, c, &interim)
			if err != nil || interim.Mirror == nil {
				return err
			}
			return p.awaitPause(ctx, t)
		},
		lower: func(ctx context.Context) error {
			_, err := p.putTask(ctx, c, was)
			return err
		},
	}
}

// pausedMirror marks its pause with a label. A person's pause has none, and stays.
func pausedMirror(d tasks.Definition) tasks.Definition {
	if d.Mirror.Paused {
		return d
	}
	labels := map[string]string{interimMark: "paused"}
	maps.Copy(labels, d.Labels)
	d.Labels, d.Mirror = labels, new(*d.Mirror)
	d.Mirror.Paused = true
	return d
}

// awaitPause waits until no node runs an earlier version of a mirror.
func (p *Plan) awaitPause(ctx context.Context, t *client.Task) error {
	return await(ctx, "the mirror has not paused yet", func() (bool, error) {
		answer, err := p.cluster.cl.Status(ctx)
		if err != nil {
			return false, err
		}
		status, err := command.Decode[struct{ Mirrors []api.MirrorStatus }](answer.Raw, nil)
		return slices.ContainsFunc(status.Mirrors, func(m api.MirrorStatus) bool {
			return m.Mirror == t.Task && m.Phase == api.MirrorPaused
		}), err
	})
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
