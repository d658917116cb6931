package join

import (
	"context"
	"crypto/rand"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"runtime"
	"strings"
	"time"

	"lockstep/router/node/monitor"
	"lockstep/router/node/replica"
	"lockstep/router/node/service"
	"lockstep/router/version"
	"lockstep/txlog"
	"lockstep/txlog/peer"
)

// joinRequest asks a member to be entered in its cluster's catalog, or to have
// the entry brought up to date.
type joinRequest struct {
	ID      string            `json:"id"`
	Name    string            `json:"name"`
	HTTP    string            `json:"http"`
	Raft    string            `json:"raft"`
	Version string            `json:"version"`
	OS      string            `json:"os"`
	Arch    string            `json:"arch"`
	Labels  map[string]string `json:"labels"`
	Token   string            `json:"token,omitempty"`
	// Replace says that the data of the node of this name is lost.
	Replace bool `json:"replace,omitempty"`
	// Begins says that this node begins a cluster if nobody that it asks belongs to one.
	Begins bool `json:"begins,omitempty"`
	// Relayed requests are not relayed again: one hop.
	Relayed bool `json:"relayed,omitempty"`
	// Format is the latest that the node's program knows; 0: the first one.
	Format uint32 `json:"format,omitempty"`
}

// joinAnswer is what a node needs to begin.
type joinAnswer struct {
	Cluster string            `json:"cluster"`
	Replica uint64            `json:"replica"` // of the system group
	Catalog uint64            `json:"catalog,omitempty"`
	Shard   uint64            `json:"catalog_shard,omitempty"`
	Nodes   map[string]string `json:"nodes"` // id to raft address
	Refused string            `json:"refused,omitempty"`
	// Alone is the answer of one that belongs to no cluster itself, to a node that Begins one;
	// Begins then says that this one does so too.
	Alone  bool `json:"alone,omitempty"`
	Begins bool `json:"begins,omitempty"`
}

var (
	errRefused = errors.New("the cluster refused this node")
	errAlone   = errors.New("it belongs to no cluster either")
)

// Enter sees to it that the node belongs to a cluster: one it was in before, a
// new one, or the one that it was told to join.
func (jn *Joiner) Enter(ctx context.Context) error {
	id := &jn.Dir.Identity
	switch {
	case id.Member:
		return jn.greet(ctx)
	case len(jn.Self.Config.Join) > 0:
		return jn.join(ctx)
	case jn.Self.Config.Bootstrap || id.First:
		return jn.begin()
	}
	return jn.Self.Config.NoClusterError()
}

// begin makes a new cluster of this node alone.
func (jn *Joiner) begin() error {
	id := &jn.Dir.Identity
	if !id.First {
		var raw peer.ClusterID
		_, _ = rand.Read(raw[:]) // never fails: crypto/rand ends the process instead
		jn.Dir.SetCluster(raw)
		id.First, id.System, id.Member = true, 1, true
		if err := jn.Dir.Save(); err != nil {
			return err
		}
	}
	return jn.setCluster()
}

func (jn *Joiner) setCluster() error {
	if err := jn.Peers.SetCluster(jn.Dir.Cluster()); err != nil {
		return fmt.Errorf("take the cluster's id: %w", err)
	}
	return nil
}

// greet asks the members that were named whether they are of this cluster, so
// that a folder of another one is told at once. Silence is no answer, nor is
// that one belongs to none: the others may be starting, wait for this one, or have lost
// their data.
func (jn *Joiner) greet(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, greetWait)
	defer cancel()
	answers := make(chan error, len(jn.Self.Config.Join))
	for _, addr := range jn.Self.Config.Join {
		jn.Self.Go(func() {
			raw, from, err := jn.Peers.CallAddr(ctx, addr, service.Status, nil)
			var r monitor.NodeReport
			if err == nil && json.Unmarshal(raw, &r) == nil {
				jn.Peers.Learn(from, addr)
				if r.You.Removed {
					answers <- jn.Monitor.RemovedError()
					return
				}
				jn.Monitor.NoteEntitlement(r.You)
				jn.Monitor.SuggestAddresses(r.Where)
			}
			if errors.Is(err, peer.ErrWrongCluster) && !errors.Is(err, peer.ErrNoCluster) {
				answers <- fmt.Errorf("the data folder %s belongs to cluster %s and the node at %s to another: give the node the folder of the right cluster, or an empty one to join anew (%w)", jn.Dir.Path, jn.Dir.Identity.Cluster, addr, err)
				return
			}
			answers <- nil
		})
	}
	for range jn.Self.Config.Join {
		if err := <-answers; err != nil {
			return err
		}
	}
	return nil
}

// join asks the named members in turn until one enters this node. Where none of them belongs to a cluster, a
// node with Bootstrap begins one. Silence is no answer there either: it could be a cluster that this node was in
// before its data was lost.
func (jn *Joiner) join(ctx context.Context) error {
	told := map[string]string{} // of each member, why it did not let the node in
	for {
		begins := jn.Self.Config.Bootstrap
		for _, addr := range jn.Self.Config.Join {
			answer, err := jn.askToJoin(ctx, addr)
			if err == nil {
				return jn.joined(answer)
			}
			begins = begins && errors.Is(err, errAlone)
			if errors.Is(err, errRefused) || errors.Is(err, peer.ErrWrongCluster) {
				return fmt.Errorf("join by the member at %s: %w", addr, err)
			}
			if told[addr] != "" && ctx.Err() != nil {
				continue // that time ran out in the middle tells nothing
			}
			if told[addr] != err.Error() {
				told[addr] = err.Error()
				jn.Self.Log.Info("waiting to join", "member", addr, "reason", err)
			}
		}
		if begins {
			return jn.begin()
		}
		pause := time.NewTimer(joinPause)
		select {
		case <-pause.C:
		case <-ctx.Done():
			pause.Stop()
			var reasons []string
			for _, addr := range jn.Self.Config.Join {
				reasons = append(reasons, addr+": "+told[addr])
			}
			return fmt.Errorf("join the cluster: %w (%s)", ctx.Err(), strings.Join(reasons, "; "))
		}
	}
}

func (jn *Joiner) askToJoin(ctx context.Context, addr string) (joinAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, joinWait)
	defer cancel()
	ask, err := json.Marshal(jn.introduction())
	if err != nil {
		return joinAnswer{}, err
	}
	raw, from, err := jn.Peers.CallAddr(ctx, addr, service.Join, ask)
	if err != nil {
		return joinAnswer{}, err
	}
	var answer joinAnswer
	if err := json.Unmarshal(raw, &answer); err != nil {
		return joinAnswer{}, fmt.Errorf("the member's answer can't be read: %w", err)
	}
	if answer.Refused != "" {
		return joinAnswer{}, fmt.Errorf("%w: %s", errRefused, answer.Refused)
	}
	switch {
	case answer.Alone && answer.Begins && from < uint64(jn.Self.ID):
		return joinAnswer{}, fmt.Errorf("it begins the cluster once those that it waits for have answered")
	case answer.Alone:
		return joinAnswer{}, errAlone
	}
	jn.Peers.Learn(from, addr)
	return answer, nil
}

// introduction is what this node has to say of itself.
func (jn *Joiner) introduction() joinRequest {
	return joinRequest{
		ID: jn.Self.ID.String(), Name: jn.Self.Config.Name, HTTP: jn.Self.Config.HTTP, Raft: jn.Self.Config.Raft, Version: version.String(),
		OS: runtime.GOOS, Arch: runtime.GOARCH, Labels: jn.Self.Config.Labels, Token: jn.Self.Config.JoinToken, Replace: jn.Self.Config.Replace, Begins: jn.Self.Config.Bootstrap, Format: jn.Self.Config.Overrides.NewestFormat,
	}
}

func (jn *Joiner) joined(answer joinAnswer) error {
	var cluster peer.ClusterID
	if len(answer.Cluster) != 2*len(cluster) || answer.Replica == 0 {
		return fmt.Errorf("join the cluster: the member's answer names no cluster or replica")
	}
	if _, err := hex.Decode(cluster[:], []byte(answer.Cluster)); err != nil {
		return fmt.Errorf("join the cluster: %w", err)
	}
	jn.learn(answer.Nodes)
	jn.Dir.SetCluster(cluster)
	id := &jn.Dir.Identity
	id.System, id.Catalog, id.Shard, id.Member = answer.Replica, answer.Catalog, answer.Shard, true
	if err := jn.Dir.Save(); err != nil {
		return err
	}
	return jn.setCluster()
}

func (jn *Joiner) learn(nodes map[string]string) {
	for text, addr := range nodes {
		if id, err := txlog.ParseNodeID(text); err == nil && id != jn.Self.ID {
			jn.Peers.Learn(uint64(id), addr)
		}
	}
}

// FindPeers asks the members that were named where they are until the node is ready: when
// several nodes are started under other addresses, what they know of each other is of
// the past.
func (jn *Joiner) FindPeers(ready <-chan struct{}) {
	for {
		select {
		case <-ready:
			return
		case <-jn.Self.Ctx.Done():
			return
		case <-time.After(seekEvery):
		}
		if err := jn.greet(jn.Self.Ctx); err != nil {
			jn.Self.Fatal(err)
			return
		}
	}
}

// UpdateSelf keeps this node's own entry up to date: its addresses, version and
// labels may have changed since the last start.
func (jn *Joiner) UpdateSelf(ctx context.Context, sys *replica.Replica) error {
	ask := jn.introduction()
	ask.Replace = false // that was for joining
	row, ok := jn.Catalog.Current().Node(jn.Self.ID)
	if ok && row.Name == ask.Name && row.HTTP == ask.HTTP &&
		row.Raft == ask.Raft && row.Version == ask.Version && maps.Equal(row.Configured, ask.Labels) {
		return nil
	}
	if ok && row.Leaving && row.Name != ask.Name {
		return nil // another has taken its place, and its name with it
	}
	if sys.State.Compiled() == nil {
		return nil // the leader applies it first
	}
	_, err := jn.register(ctx, sys, &ask)
	return err
}
