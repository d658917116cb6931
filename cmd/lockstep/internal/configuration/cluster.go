package configuration

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"time"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/engine"
	"lockstep/engine/access"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/client"
)

// otherGroupsWait limits the time for a group that the folder doesn't name. It may have failed just now.
const otherGroupsWait = 5 * time.Second

// cluster is the configuration that a cluster has.
type cluster struct {
	cl       *client.Client
	objects  objects
	nodes    []string
	groups   map[string]*api.GroupStatus
	messages map[string]int64 // by GROUP/TOPIC
	format   api.FormatStatus
	auth     struct {
		Enabled bool
		Caller  api.CallerStatus
	}
}

// readCatalog reads all that needs no group. Each request has the client's timeout.
func readCatalog(ctx context.Context, cl *client.Client) (*cluster, error) {
	c := &cluster{cl: cl, objects: objects{}, groups: map[string]*api.GroupStatus{}, messages: map[string]int64{}}
	// The list of policies makes the node catch up with the catalog, so it comes first.
	for _, read := range []func(context.Context) error{c.readPolicies, c.readRoles, c.readMembers, c.readMode} {
		if err := read(ctx); client.HasCode(err, "forbidden") {
			return nil, fmt.Errorf("%w: %w", errNeedsAdmin, err)
		} else if err != nil {
			return nil, err
		}
	}
	return c, nil
}

var errNeedsAdmin = errors.New("the configuration needs the role admin for the whole cluster; config-reader is enough only for lockstep apply --check")

// readOnly reports whether the caller is no admin. Nodes then hide some values.
func (c *cluster) readOnly() bool {
	return c.auth.Enabled && !slices.Contains(c.auth.Caller.Roles, access.Admin)
}

func (c *cluster) readMode(ctx context.Context) error {
	raw, err := c.cl.Authentication(ctx)
	if err != nil {
		return err
	}
	if err := cli.DecodeAnswer(raw, &c.auth); err != nil {
		return err
	}
	c.format, err = command.Decode[api.FormatStatus](c.cl.Format(ctx))
	if client.HasCode(err, "not_found") { // older nodes lack the route
		return nil
	}
	return err
}

// isUpgraded reports whether all nodes know format 9. Older ones don't say where a consumer began, or when a role was bound.
func (c *cluster) isUpgraded() bool {
	return max(c.format.Version, c.format.Newest) >= engine.FormatTenants
}

// language returns the version that a group has, or will get. It is 0 if the nodes don't say.
func (c *cluster) language(group string) uint32 {
	for _, old := range c.format.OldLanguages {
		if old.Group == group {
			return old.Language
		}
	}
	return c.format.Language
}

func etagOf(version uint64) string { return fmt.Sprintf(`"%d"`, version) }

// live returns an object of the cluster. One that this version can't read stays as it was answered.
func live(r Ref, source []byte, etag string) *object {
	o := &object{Ref: r, source: source, etag: etag}
	if o.normalize() != nil {
		o.doc = source
	}
	return o
}

func (c *cluster) add(o *object) { c.objects[o.key()] = o }

func (c *cluster) readPolicies(ctx context.Context) error {
	list, raw, err := c.cl.Policies(ctx)
	if state, err := command.Decode[struct{ Stale bool }](raw, err); err != nil {
		return err
	} else if state.Stale {
		return cli.Exit(cli.ExitUnavailable, errors.New("no majority of the catalog answers, so this node's configuration may be outdated: see lockstep status"))
	}
	for i := range list {
		p, err := c.cl.Policy(ctx, list[i].Policy)
		if err != nil {
			return err
		}
		c.add(live(Ref{kindPolicy, list[i].Policy}, p.Document, p.ETag))
	}
	return nil
}

func (c *cluster) readRoles(ctx context.Context) error {
	list, err := command.Decode[struct{ Roles []struct{ Role string } }](c.cl.Roles(ctx))
	if err != nil {
		return err
	}
	for _, r := range list.Roles {
		doc, etag, err := c.cl.RoleWithETag(ctx, r.Role)
		if err != nil {
			return err
		}
		c.add(live(Ref{kindRole, r.Role}, doc, etag))
	}
	return nil
}

func (c *cluster) readMembers(ctx context.Context) error {
	nodes, err := command.Decode[struct{ Nodes []struct{ Name string } }](c.cl.Nodes(ctx))
	if err != nil {
		return err
	}
	for _, n := range nodes.Nodes {
		c.nodes = append(c.nodes, n.Name)
	}
	list, err := command.Decode[struct{ Groups []api.GroupStatus }](c.cl.Groups(ctx))
	for i, g := range list.Groups {
		c.groups[g.Name] = &list.Groups[i]
	}
	return err
}

// readGroups fails unless it can read the needed groups. It returns the others that it could not read.
func (c *cluster) readGroups(ctx context.Context, needed []string) (unread []string, err error) {
	for _, name := range slices.Sorted(maps.Keys(c.groups)) {
		if slices.Contains(needed, name) {
			if err := c.readGroup(ctx, c.groups[name]); err != nil {
				return nil, fmt.Errorf("reading the group %s: %w", name, err)
			}
		} else if !c.tryGroup(ctx, c.groups[name]) {
			unread = append(unread, name)
		}
	}
	return unread, ctx.Err()
}

func (c *cluster) tryGroup(ctx context.Context, g *api.GroupStatus) bool {
	ctx, cancel := context.WithTimeout(ctx, otherGroupsWait)
	defer cancel()
	return answers(g) && c.readGroup(ctx, g) == nil
}

// answers is false for a group that is known to have no majority.
func answers(g *api.GroupStatus) bool { return g.Status != api.HealthNoQuorum }

func (c *cluster) readGroup(ctx context.Context, g *api.GroupStatus) error {
	spec := groupSpec{Name: g.Name, Labels: g.Labels}
	o, err := c.withSettings(ctx, spec, dataNodes(g))
	if err != nil {
		return err
	}
	c.add(o)
	if err := c.readTasks(ctx, g.Name); err != nil {
		return err
	}
	s, err := c.cl.SchemaAsWritten(ctx, g.Name, false)
	if client.HasCode(err, "not_found") {
		return nil
	} else if err != nil {
		return err
	}
	c.add(live(Ref{kindSchema, g.Name}, s.Document, s.ETag))
	if len(decoded[struct {
		Topics map[string]any `json:"topics"`
	}](s.Document).Topics) == 0 {
		return nil // older nodes lack the route
	}
	list, err := c.cl.Topics(ctx, g.Name)
	for _, t := range list.Topics {
		c.messages[g.Name+"/"+t.Name] = t.Messages
		for i := range t.Consumers {
			c.add(liveConsumer(g.Name, &t.Consumers[i]))
		}
	}
	return err
}

// dataNodes returns the nodes of a group's copies, without those that only help or replace others.
func dataNodes(g *api.GroupStatus) (nodes []string) {
	replaced := map[string]bool{}
	for _, p := range g.Partitions {
		replaced[p.Replaces] = true
	}
	for _, p := range g.Partitions {
		if p.Kind != api.KindWitness && p.Kind != api.KindStandby && !p.Leaving && !replaced[p.Node] {
			nodes = append(nodes, p.Node)
		}
	}
	return nodes
}

// withSettings returns a group with its present settings.
func (c *cluster) withSettings(ctx context.Context, spec groupSpec, nodes []string) (*object, error) {
	all, err := c.cl.GroupSettings(ctx, spec.Name)
	if err != nil {
		return nil, err
	}
	source, err := json.Marshal(map[string]any{"name": spec.Name, "copies": len(nodes), "labels": spec.Labels, "settings": all})
	o := live(Ref{kindGroup, spec.Name}, source, "")
	o.nodes = nodes
	return o, err
}

func liveConsumer(group string, c *client.ConsumerInfo) *object {
	spec := consumerSpec{Mode: c.Mode, Lease: c.Lease.String(), Attempts: c.Attempts, DeadLetters: c.DeadLetters, Filter: c.Filter, Push: c.Push}
	source, _ := json.Marshal(spec) // it was decoded from JSON
	o := live(Ref{kindConsumer, group + "/" + c.Topic + "/" + c.Name}, source, "")
	o.from, o.moved, o.paused = c.Began, c.Moved, c.Paused
	return o
}

func (c *cluster) readTasks(ctx context.Context, group string) error {
	_, raw, err := c.cl.Tasks(ctx, group)
	list, err := command.Decode[struct{ Tasks []json.RawMessage }](raw, err)
	if err != nil {
		return err
	}
	for _, raw := range list.Tasks {
		t := client.Task{Raw: raw}
		if err := cli.DecodeAnswer(raw, &t); err != nil {
			return err
		}
		if t.Kind != policy.KindApplication || t.Version == 0 { // a deleted task has none while it ends
			continue
		}
		d, err := t.Definition()
		if err != nil {
			return err
		}
		r := Ref{kindTask, t.Task}
		if d["mirror"] != nil {
			r.Kind = kindMirror
		}
		source, _ := json.Marshal(d) // it was decoded from JSON
		c.add(live(r, source, etagOf(t.Version)))
	}
	return nil
}
