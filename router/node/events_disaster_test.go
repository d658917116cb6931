package node_test

import (
	"context"
	"encoding/json"
	"io"
	"os"
	"slices"
	"strings"

	"lockstep/engine/lang"
	"lockstep/router/api"
	"lockstep/router/backups"
	"lockstep/router/client"
	"lockstep/router/node"
	"lockstep/router/node/catalog"
	"lockstep/router/node/clusterbackup"
	"lockstep/txlog/testkit/wait"
)

// oneGroup is a clusterbackup.Source that has only the catalog and one group.
type oneGroup struct {
	client *client.Client
	name   string
}

func (s oneGroup) Ends(ctx context.Context) (ends api.LogEnds, err error) {
	doc, err := s.client.LogEnds(ctx)
	if err == nil {
		err = json.Unmarshal(doc, &ends)
	}
	ends.Groups = slices.DeleteFunc(ends.Groups, func(e api.LogEnd) bool { return e.Group != s.name && e.Group != catalog.SystemGroup })
	return ends, err
}

func (s oneGroup) Open(ctx context.Context, group string, r api.LogRange) (io.ReadCloser, error) {
	return s.client.ReadLog(ctx, group, r.Shard, r.After, r.To)
}

// orFail returns a function that takes a result and an error, and ends the test at the error.
func orFail[T any](value T, err error) func(*eventGroup) T {
	return func(g *eventGroup) T {
		if g.t.Helper(); err != nil {
			g.t.Fatal(err)
		}
		return value
	}
}

// restoreCluster moves the group and the catalog to a new cluster through a backup, and resumes that.
func (g *eventGroup) restoreCluster() {
	ctx := g.t.Context()
	connect := func(m *member, token string) *client.Client {
		cl := orFail(client.New(client.Config{Servers: []string{m.cfg.HTTP}, Token: token, Timeout: wait.Patience}))(g)
		g.t.Cleanup(cl.Close)
		return cl
	}
	place := orFail(backups.New(backups.Config{Place: g.t.TempDir()}))(g)
	w := orFail(clusterbackup.Open(ctx, clusterbackup.Config{Source: oneGroup{connect(g.far, g.admin), g.name}, Place: place}))(g)
	defer w.Close()
	p := orFail(w.Save(ctx))(g)
	set := orFail(clusterbackup.Find(ctx, place))(g)
	contents := orFail(set.Contents(ctx, p, orFail(lang.NewEnv())(g), g.t.TempDir()))(g)

	self, _ := os.Executable()
	nodes := cluster(g.t, 2, 0, func(cfg *node.Config) { cfg.Keeper, cfg.Deployed = []string{self, "keep"}, cfg.Name == "n1" })
	g.m, g.far = nodes[0], nodes[1]
	cl := connect(g.m, "") // the new cluster doesn't know the admin yet
	orFail(cl.ContinueRestore(ctx, api.RestoreStep{Point: string(p.Encode())}))(g)
	for _, t := range catalog.RestoredTables() {
		if t.Name == "tasks" {
			cl = connect(g.m, g.admin)
			orFail(cl.RequireCallers(ctx, true))(g)
			share, _ := p.Group(g.name)
			recording, done := clusterbackup.Produce(func(w io.Writer) error { return set.Record(ctx, share, "", w) })
			orFail(cl.Restore(ctx, g.name, client.RestoreOptions{Nodes: []string{"n1"}, WithSettings: true, OfCluster: true}, recording))(g)
			orFail(0, done())(g)
		}
		if rows := contents.Rows[t.Name]; rows != nil {
			orFail(cl.ContinueRestore(ctx, api.RestoreStep{Table: t.Name, Rows: rows}))(g)
		}
	}
	// A key of another length would make a node panic at the first session.
	short := json.RawMessage(`{"id": "k", "key": "AAAA", "expires": "2100-01-01T00:00:00Z"}`)
	if _, err := cl.ContinueRestore(ctx, api.RestoreStep{Table: "session_keys", Rows: []json.RawMessage{short}}); err == nil || !strings.Contains(err.Error(), "is invalid") {
		g.t.Errorf("a key that is too short: %v", err)
	}
	orFail(cl.ContinueRestore(ctx, api.RestoreStep{Finish: true}))(g)
	orFail(cl.ResumeCluster(ctx))(g)
}
