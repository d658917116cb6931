package router

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"slices"
	"strings"
	"sync/atomic"
	"time"

	"lockstep/router/api"
	"lockstep/router/callers"
	"lockstep/router/settings"
	"lockstep/router/spread"
)

// fakeCluster is a node with some groups; a nil group exists elsewhere.
type fakeCluster struct {
	groups  map[string]*fakeGroup
	unready []api.Unready
	create  func(api.GroupSpec) (bool, error)
	catchUp func() error       // optional
	closed  atomic.Int64       // closed recordings
	asked   []api.Precondition // of the changes to policies
}

func (c *fakeCluster) CatchUp(context.Context) error {
	if c.catchUp == nil {
		return nil
	}
	return c.catchUp()
}

func (c *fakeCluster) Lookup(name string) (Group, bool) {
	g, known := c.groups[name]
	if g == nil {
		return nil, known
	}
	return g, true
}

func (c *fakeCluster) Groups() []api.GroupStatus {
	var all []api.GroupStatus
	for _, name := range slices.Sorted(maps.Keys(c.groups)) {
		s := api.GroupStatus{Name: name, Primary: "n1", Partitions: []api.PartitionStatus{}}
		if g := c.groups[name]; g != nil {
			_, s.Revision = g.Applied()
			s.Partitions = append(s.Partitions, api.PartitionStatus{Node: "n1", Role: "primary", Status: "available", Revision: s.Revision})
		}
		all = append(all, s)
	}
	return all
}

func (c *fakeCluster) CreateGroup(_ context.Context, spec api.GroupSpec) (api.GroupStatus, bool, error) {
	created, err := c.create(spec)
	return api.GroupStatus{Name: spec.Name, Partitions: []api.PartitionStatus{}}, created, err
}

func (c *fakeCluster) Status() api.ClusterStatus {
	return api.ClusterStatus{Nodes: []api.NodeStatus{{Name: "n1", Status: "available", HTTP: "127.0.0.1:7400", Version: "dev"}}, Groups: c.Groups()}
}

func (c *fakeCluster) Unready() []api.Unready { return c.unready }

func (c *fakeCluster) Refuses(group string) *api.Problem {
	for _, u := range c.unready {
		if u.Group == group {
			return &api.Problem{Code: u.Code, Detail: u.Detail, Group: group}
		}
	}
	return nil
}

func (c *fakeCluster) Changes(context.Context, string, api.ChangesOptions) (api.Recording, error) {
	return nil, errors.New("no feed")
}

func (c *fakeCluster) Export(_ context.Context, group string, o api.ExportOptions) (api.Recording, error) {
	if o.From == "start" {
		return nil, &api.Problem{Code: "compacted", Detail: "the log begins with entry 9"}
	}
	return &fakeRecording{cluster: c, text: fmt.Sprintf("recording of %s for %v", group, o.Follow)}, nil
}

// fakeRecording writes a fixed text and counts calls of Close.
type fakeRecording struct {
	cluster *fakeCluster
	text    string
}

func (r *fakeRecording) Write(_ context.Context, w io.Writer) error {
	for _, part := range strings.SplitAfter(r.text, " ") {
		if _, err := io.WriteString(w, part); err != nil {
			return err
		}
	}
	return nil
}

func (r *fakeRecording) Close() { r.cluster.closed.Add(1) }

func (c *fakeCluster) Verify(context.Context, string) (api.VerifyReport, error) {
	return api.VerifyReport{Group: "bank", Revision: 3, Equal: true, Partitions: []api.VerifiedCopy{{Node: "n1", Revision: 3, Digest: "00ff"}}}, nil
}

func (c *fakeCluster) Skip(_ context.Context, group string, revision uint64, reason string) (api.GroupStatus, error) {
	return api.GroupStatus{Name: group, Revision: revision, Held: reason, Partitions: []api.PartitionStatus{}}, nil
}

func (c *fakeCluster) Trust(_ context.Context, group, node string) (api.GroupStatus, error) {
	if node != "n1" {
		return api.GroupStatus{}, &api.Problem{Code: "not_found", Detail: "the cluster has no node " + node}
	}
	return api.GroupStatus{Name: group, Primary: node, Partitions: []api.PartitionStatus{}}, nil
}

func (c *fakeCluster) ReleasePrimary(_ context.Context, group string) (api.GroupStatus, error) {
	return api.GroupStatus{Name: group, Primary: "n1", Partitions: []api.PartitionStatus{}}, nil
}

func (c *fakeCluster) HandOver(_ context.Context, group, node string) (api.Handover, error) {
	h := api.Handover{GroupStatus: api.GroupStatus{Name: group, Primary: node, Partitions: []api.PartitionStatus{}}, From: "n1"}
	switch node {
	case "n1":
		return h, nil
	case "n2":
		h.Changed, h.PauseMillis = true, 4.5
		return h, nil
	}
	return api.Handover{}, &api.Problem{Code: "not_found", Detail: "the cluster has no node " + node}
}

func (c *fakeCluster) MayRestore(_ context.Context, spec api.RestoreSpec) error {
	if spec.Name == "taken" {
		return &api.Problem{Code: "already_exists", Detail: "there is a group taken"}
	}
	return nil
}

func (c *fakeCluster) Restore(_ context.Context, spec api.RestoreSpec, r io.Reader) (api.Restored, error) {
	raw, err := io.ReadAll(r)
	if err == nil && spec.Name == "taken" {
		err = &api.Problem{Code: "already_exists", Detail: "there is a group taken"}
	}
	return api.Restored{GroupStatus: api.GroupStatus{Name: spec.Name}, Recording: string(raw), Restored: spec.AtRevision}, err
}

func (c *fakeCluster) Fork(_ context.Context, spec api.RestoreSpec, group string) (api.Restored, error) {
	return api.Restored{GroupStatus: api.GroupStatus{Name: spec.Name}, Recording: group, Time: time.UnixMilli(spec.AtMillis).UTC()}, nil
}

func (c *fakeCluster) PutPolicy(_ context.Context, put api.PolicyPut) (api.PolicyResult, error) {
	c.asked = append(c.asked, put.Only)
	return api.PolicyResult{Version: 7}, nil
}

func (c *fakeCluster) DeletePolicy(_ context.Context, _ string, only api.Precondition, _ api.Consent) error {
	c.asked = append(c.asked, only)
	return nil
}

func (c *fakeCluster) TaskGroup(string) (string, bool) { return "bank", true }

// Task waits until its context ends.
func (c *fakeCluster) Task(ctx context.Context, _, name string, _ *uint64) (api.TaskStatus, error) {
	<-ctx.Done()
	return api.TaskStatus{Task: name}, nil
}

func (c *fakeCluster) DeleteGroup(_ context.Context, group string, wait bool, _ api.LossConsent) (api.Removal, error) {
	return api.Removal{Group: group, Status: "removed"}, nil
}

func (c *fakeCluster) GroupSettings(context.Context, string) (settings.Settings, error) {
	return settings.Settings{}, &api.Problem{Code: "not_implemented", Detail: "this node does not serve settings"}
}

func (c *fakeCluster) PutGroupSettings(ctx context.Context, group string, _ []byte, _ bool) (settings.Settings, error) {
	return c.GroupSettings(ctx, group)
}

// The subjects import this package, so only its external test package can import them.
// TestMain sets SubjectRoutes from there.
var SubjectRoutes func(*FakeCluster) []Route

type FakeCluster = fakeCluster

// lonely has the other parts of a node that reaches no other node.
type lonely struct {
	Relays // no statement is relayed, because there are no targets
	Across
	Covers
}

func (lonely) Forward(context.Context, string, func() ([]byte, error)) ([]byte, bool, error) {
	return nil, false, api.ErrNotForwarded
}

func (lonely) RelayTargets(string) []spread.Copy                    { return nil }
func (lonely) Readers(string) *spread.Set                           { return nil }
func (lonely) Read(context.Context, uint64, []byte) ([]byte, error) { return nil, api.ErrNotForwarded }
func (lonely) Begin(context.Context, *api.Action) (int64, error)    { return 1, nil }
func (lonely) End(api.Action)                                       {}

// configOf returns the configuration of such a node, with authentication off.
func configOf(cluster *fakeCluster) Config {
	return Config{
		Cluster: cluster, Forwarder: lonely{}, Relays: lonely{}, Readers: lonely{}, Audit: lonely{}, Across: lonely{}, Covers: lonely{},
		Callers: fakeCallers{directory: callers.NewDirectory(false, nil, nil)},
		Routes:  SubjectRoutes(cluster), Log: slog.New(slog.DiscardHandler),
	}
}
