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

	"lockstep/router/node/datadir"
	"lockstep/router/node/monitor"
	"lockstep/router/node/replica"
	"lockstep/router/node/service"
	"lockstep/router/version"
	"lockstep/txlog"
	"lockstep/txlog/peer"
	"lockstep/txlog/sleep"
)

const (
	// joinWait limits one attempt to join. joinPause is the delay between attempts.
	joinWait  = 10 * time.Second
	joinPause = 200 * time.Millisecond
	// greetWait limits one call of greet.
	greetWait = time.Second
	// findPeersEvery is the interval of FindPeers.
	findPeersEvery = 500 * time.Millisecond
)

// joinRequest asks a member to add a node to the catalog, or to update its row.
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
	// Replace means that the existing node with this name has lost its data.
	Replace bool `json:"replace,omitempty"`
	// Begins means that the sender creates a cluster if none of the nodes it asks belongs to one.
	Begins bool `json:"begins,omitempty"`
	// Relayed requests are not relayed again: one hop.
	Relayed bool `json:"relayed,omitempty"`
	// Format is the newest format that the node supports. 0 means the first.
	Format uint32 `json:"format,omitempty"`
	// Forgotten means that the node was a member in a part of the catalog that is lost.
	Forgotten bool `json:"forgotten,omitempty"`
}

// joinAnswer is the reply to a joinRequest.
type joinAnswer struct {
	Cluster string            `json:"cluster"`
	Replica uint64            `json:"replica"` // the replica id in the system group
	Catalog uint64            `json:"catalog,omitempty"`
	Shard   uint64            `json:"catalog_shard,omitempty"`
	Nodes   map[string]string `json:"nodes"` // id to raft address
	Refused string            `json:"refused,omitempty"`
	// Alone answers a request with Begins: the responder belongs to no cluster. Begins then means
	// that it would also create one.
	Alone  bool `json:"alone,omitempty"`
	Begins bool `json:"begins,omitempty"`
}

var (
	// ErrRefused says that the cluster won't admit this node, however often it asks.
	ErrRefused = errors.New("the cluster refused this node")
	errAlone   = errors.New("it belongs to no cluster either")
)

// Enter makes sure that the node belongs to a cluster: its previous one, the one it is configured
// to join, or a new one.
func (jn *Joiner) Enter(ctx context.Context) error {
	id := &jn.Dir.Identity
	switch {
	case id.Member:
		return jn.greet(ctx)
	case len(jn.Self.Config.Join) > 0:
		return jn.join(ctx)
	case jn.Self.Config.Bootstrap || id.First:
		return jn.bootstrap()
	}
	return jn.Self.Config.NoClusterError()
}

// mayCreate reports whether the operator wants a new cluster, unless one exists.
func (jn *Joiner) mayCreate() bool {
	return jn.Self.Config.Bootstrap || datadir.IsInitOrdered(jn.Dir.Path)
}

// bootstrap creates a cluster with only this node.
func (jn *Joiner) bootstrap() error {
	id := &jn.Dir.Identity
	if !id.First {
		var raw peer.ClusterID
		_, _ = rand.Read(raw[:]) // never fails: crypto/rand ends the process instead
		jn.Dir.SetCluster(raw)
		id.First, id.System, id.Member = true, 1, true
		if err := jn.Dir.Save(); err != nil {
			return err
		}
		jn.Self.Log.Info("created a new cluster", "cluster", id.Cluster, "data", jn.Dir.Path)
	}
	return jn.setCluster()
}

func (jn *Joiner) setCluster() error {
	if err := jn.Peers.SetCluster(jn.Dir.Cluster()); err != nil {
		return fmt.Errorf("set the cluster id: %w", err)
	}
	return nil
}

// greet checks that the configured members belong to this node's cluster, so that a wrong data
// directory is reported at once. It ignores nodes that are silent or have no cluster: they may be
// starting, waiting for this node, or have lost their data.
func (jn *Joiner) greet(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, max(greetWait, jn.Self.Config.Overrides.GreetWait))
	defer cancel()
	answers := make(chan error, len(jn.Self.Config.Join))
	for _, addr := range jn.Self.Config.Join {
		jn.Self.Go(func() {
			raw, from, err := jn.Peers.CallAddr(ctx, addr, service.Status, nil)
			var r monitor.NodeReport
			if err == nil && json.Unmarshal(raw, &r) == nil {
				jn.Peers.Learn(from, addr)
				if jn.Monitor.Outdated(txlog.NodeID(from), &r) {
					r.You = monitor.Entitlement{}
				}
				if r.You.Removed {
					answers <- jn.Monitor.RemovedError()
					return
				}
				jn.Monitor.NoteEntitlement(r.You)
				jn.Monitor.SuggestAddresses(r.Where)
			}
			if errors.Is(err, peer.ErrWrongCluster) && !errors.Is(err, peer.ErrNoCluster) && (jn.Strangers == nil || !jn.Strangers.MayBeEmptyMember(addr)) {
				answers <- fmt.Errorf("the data folder %s belongs to cluster %s and the node at %s to another: stop that node if it has begun again with an empty folder; otherwise give this one the folder of the right cluster, or an empty one to join again (%w)", jn.Dir.Path, jn.Dir.Identity.Cluster, addr, err)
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

// join asks the configured members in turn until one admits this node. With mayCreate, it creates a
// cluster if all answer that they have none. Silence isn't enough: this node may have belonged to
// their cluster before it lost its data.
func (jn *Joiner) join(ctx context.Context) error {
	lastError := map[string]string{} // by address
	for {
		begins := jn.mayCreate()
		for _, addr := range jn.Self.Config.Join {
			answer, err := jn.askToJoin(ctx, addr)
			if err == nil {
				return jn.joined(answer)
			}
			begins = begins && errors.Is(err, errAlone)
			if errors.Is(err, ErrRefused) || errors.Is(err, peer.ErrWrongCluster) {
				return fmt.Errorf("join through the member at %s: %w", addr, err)
			}
			if lastError[addr] != "" && ctx.Err() != nil {
				continue // the earlier reason is more useful than the timeout
			}
			if lastError[addr] != err.Error() {
				lastError[addr] = err.Error()
				jn.Self.Log.Info("waiting to join", "member", addr, "reason", err)
			}
		}
		if begins {
			return jn.bootstrap()
		}
		if !sleep.For(ctx, joinPause) {
			var reasons []string
			for _, addr := range jn.Self.Config.Join {
				reasons = append(reasons, addr+": "+lastError[addr])
			}
			return fmt.Errorf("join the cluster: %w (%s)", ctx.Err(), strings.Join(reasons, "; "))
		}
	}
}

func (jn *Joiner) askToJoin(ctx context.Context, addr string) (joinAnswer, error) {
	ctx, cancel := context.WithTimeout(ctx, joinWait)
	defer cancel()
	req, err := json.Marshal(jn.introduction())
	if err != nil {
		return joinAnswer{}, err
	}
	raw, from, err := jn.Peers.CallAddr(ctx, addr, service.Join, req)
	if err != nil {
		return joinAnswer{}, err
	}
	answer, err := readAnswer(raw)
	if err != nil {
		return joinAnswer{}, err
	}
	switch {
	case answer.Alone && answer.Begins && from < uint64(jn.Self.ID):
		return joinAnswer{}, fmt.Errorf("it will create the cluster once the other nodes have answered")
	case answer.Alone:
		return joinAnswer{}, errAlone
	}
	jn.Peers.Learn(from, addr)
	return answer, nil
}

// readAnswer decodes a member's answer. A refusal is an error.
func readAnswer(raw []byte) (joinAnswer, error) {
	var answer joinAnswer
	if err := json.Unmarshal(raw, &answer); err != nil {
		return joinAnswer{}, fmt.Errorf("the member's answer can't be read: %w", err)
	}
	if answer.Refused != "" {
		return joinAnswer{}, fmt.Errorf("%w: %s", ErrRefused, answer.Refused)
	}
	return answer, nil
}

// introduction returns this node's join request.
func (jn *Joiner) introduction() joinRequest {
	return joinRequest{
		ID: jn.Self.ID.String(), Name: jn.Self.Config.Name, HTTP: jn.Self.Config.HTTP, Raft: jn.Self.Config.Raft, Version: version.String(),
		OS: runtime.GOOS, Arch: runtime.GOARCH, Labels: jn.Self.Config.Labels, Token: jn.Self.Config.JoinToken, Replace: jn.Self.Config.Replace,
		Begins: jn.mayCreate(), Format: jn.Self.Config.Overrides.NewestFormat,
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
			jn.Peers.Suggest(uint64(id), addr)
		}
	}
}

// FindPeers asks the configured members for addresses until the node is ready. If several nodes
// restart with new addresses, their stored addresses of each other are stale.
func (jn *Joiner) FindPeers(ready <-chan struct{}) {
	for {
		select {
		case <-ready:
			return
		case <-jn.Self.Ctx.Done():
			return
		case <-time.After(findPeersEvery):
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
	req := jn.introduction()
	req.Replace = false // applies only to joining
	req.Labels = jn.ownLabels()
	row, ok := jn.Catalog.Current().Node(jn.Self.ID)
	if ok && row.Name == req.Name && row.HTTP == req.HTTP &&
		row.Raft == req.Raft && row.Version == req.Version && maps.Equal(row.Configured, req.Labels) {
		return nil
	}
	if ok && row.Leaving && row.Name != req.Name {
		return nil // its replacement has taken its name
	}
	if sys.State.Compiled() == nil {
		return nil // the leader has not applied the catalog's schema yet
	}
	if ok && !maps.Equal(row.Configured, jn.Self.Config.Labels) {
		if err := jn.Catalog.CatchUp(ctx); err != nil { // a policy may have come while this node was away
			return err
		}
		req.Labels = jn.ownLabels()
		row, ok = jn.Catalog.Current().Node(jn.Self.ID)
	}
	_, err := jn.register(ctx, sys, &req)
	if err == nil && ok && !maps.Equal(row.Configured, req.Labels) {
		jn.recordLabels(row, req.Labels)
	}
	return err
}
