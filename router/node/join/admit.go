package join

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"lockstep/engine"
	"lockstep/router/node/catalog"
	"lockstep/router/node/config"
	"lockstep/router/node/replica"
	"lockstep/router/node/service"
	"lockstep/router/node/timing"
	"lockstep/txlog"
	"lockstep/txlog/peer"
)

// formatRefusal tells why a node's program can't take part in the cluster; empty: it can.
func (jn *Joiner) formatRefusal(ask *joinRequest) string {
	if has := jn.Catalog.ClusterFormat(); max(engine.FirstFormat, ask.Format) < has {
		return fmt.Sprintf("the cluster writes format %d, which this node's program does not know: start it with the program that the other nodes run", has)
	}
	return ""
}

// AnswerJoin enters a node in the catalog and adds its copy of the system group.
// All of it can be repeated.
func (jn *Joiner) AnswerJoin(ctx context.Context, from uint64, raw []byte) ([]byte, error) {
	var ask joinRequest
	if err := json.Unmarshal(raw, &ask); err != nil {
		return nil, fmt.Errorf("the request can't be read: %w", err)
	}
	if ask.Begins && jn.Peers.Cluster().IsZero() {
		return json.Marshal(joinAnswer{Alone: true, Begins: jn.Self.Config.Bootstrap})
	}
	refused := jn.checkJoin(&ask)
	if refused == "" {
		refused = jn.certifiedAs(ctx, from, &ask)
	}
	if refused != "" {
		return json.Marshal(joinAnswer{Refused: refused})
	}
	sys := jn.Replicas.System()
	if sys == nil && jn.Peers.Cluster().IsZero() {
		return nil, errors.New("this node belongs to no cluster either; if none of them does, start each with --bootstrap too, and they begin one together")
	}
	if sys == nil {
		return nil, errors.New("this member is starting")
	}
	leader, _, ok := sys.Log.Leader()
	if !ok {
		return nil, errors.New("the cluster has no leader at the moment")
	}
	if leader != jn.Self.ID {
		if ask.Relayed {
			return nil, errors.New("the leader has just changed")
		}
		ask.Relayed = true
		raw, err := json.Marshal(&ask)
		if err != nil {
			return nil, err
		}
		return jn.Peers.Call(ctx, uint64(leader), service.Join, raw)
	}
	return jn.admit(ctx, sys, &ask)
}

func (jn *Joiner) checkJoin(ask *joinRequest) string {
	if _, err := txlog.ParseNodeID(ask.ID); err != nil {
		return err.Error()
	}
	if !config.ValidName(ask.Name) {
		return fmt.Sprintf("%q is no name of a node", ask.Name)
	}
	for _, addr := range []string{ask.HTTP, ask.Raft} {
		if err := config.CheckAddress(addr); err != nil {
			return fmt.Sprintf("%q: %v", addr, err)
		}
	}
	return ""
}

func (jn *Joiner) admit(ctx context.Context, sys *replica.Replica, ask *joinRequest) ([]byte, error) {
	cat, err := catalog.Read(sys.State)
	if err != nil {
		return nil, err
	}
	// The one that began the cluster has the first replica: it enters first.
	if _, ok := cat.Node(jn.Self.ID); !ok || jn.Catalog.PendingRenewal() != nil {
		return nil, errors.New("this member is starting")
	}
	if jn.Dir.Identity.First && jn.Self.Config.Overrides.CatalogVersion >= catalog.LifecycleVersion && !cat.TokenDecided {
		return nil, errors.New("the cluster is beginning, and has not said yet whether nodes need a token")
	}
	id, _ := txlog.ParseNodeID(ask.ID) // checkJoin has read it
	if refused := jn.formatRefusal(ask); refused != "" {
		return json.Marshal(joinAnswer{Refused: refused})
	}
	if refused, err := jn.mayEnter(cat, id, ask); err != nil {
		return nil, err // it asks again
	} else if refused != "" {
		return json.Marshal(joinAnswer{Refused: refused})
	}
	replicaID, err := jn.register(ctx, sys, ask)
	if err != nil {
		return nil, err
	}
	jn.Peers.Learn(uint64(id), ask.Raft)
	if err := sys.Log.AddNonVoting(ctx, replicaID, id); err != nil {
		return nil, fmt.Errorf("add node %s to the system group: %w", ask.Name, err)
	}
	if cat, err = catalog.Read(sys.State); err != nil {
		return nil, err
	}
	answer := joinAnswer{Cluster: jn.Dir.Identity.Cluster, Replica: replicaID, Catalog: cat.Incarnation, Shard: sys.Shard, Nodes: map[string]string{}}
	for _, row := range cat.Nodes {
		answer.Nodes[row.ID.String()] = row.Raft
	}
	jn.Self.Log.Info("a node joins", "name", ask.Name, "raft", ask.Raft)
	return json.Marshal(&answer)
}

// mayEnter tells why a node may not enter the catalog; empty: it may.
func (jn *Joiner) mayEnter(cat *catalog.Catalog, id txlog.NodeID, ask *joinRequest) (refused string, err error) {
	if _, known := cat.Node(id); known {
		return "", nil // it asks again, or something about it has changed
	}
	if _, removed := cat.Removed[id]; removed {
		return "the node was removed from this cluster: give it an empty data folder to join anew", nil
	}
	if refused := cat.JoinRefusal(ask.Token, jn.Self.Clock.Now()); refused != "" {
		return refused, nil
	}
	other, taken := cat.NodeNamed(ask.Name)
	switch {
	case !taken:
		return "", nil
	case other.ID == jn.Self.ID || jn.Monitor.AskStatus(other.ID): // what was heard of it may be of before its end
		return fmt.Sprintf("the cluster has a node named %s already, which answers: give this one another name", ask.Name), nil
	case !ask.Replace:
		return fmt.Sprintf("the cluster has a node named %s already, with other data: start that node with its own data folder, or give this one another name; if its data is lost, --replace has this one take its place", ask.Name), nil
	case jn.Monitor.Reachable(other.ID):
		return "", fmt.Errorf("the cluster's node named %s was heard a moment ago and does not answer now: it is replaced when it has been silent for %v", ask.Name, timing.StaleAfter)
	}
	return "", nil
}

// certifiedAs tells why a node that asks to join may not call itself what it does;
// empty: it may, by its certificate or for want of TLS. A member that passes a request
// on has asked this itself.
func (jn *Joiner) certifiedAs(ctx context.Context, from uint64, ask *joinRequest) (refused string) {
	who, ok := peer.Certified(ctx)
	if !ok {
		return ""
	}
	if ask.Relayed {
		if _, member := jn.Catalog.NameOf(from); !member {
			return "only members pass on that a node wants to join"
		}
		return ""
	}
	if who.Name != ask.Name || ask.ID != txlog.NodeID(from).String() {
		return fmt.Sprintf("its certificate is that of %s, and it calls itself %s: lockstep cert node %s makes the right one", who, ask.Name, ask.Name)
	}
	return ""
}

// register enters a node in the catalog and returns its replica of the system
// group.
func (jn *Joiner) register(ctx context.Context, sys *replica.Replica, ask *joinRequest) (uint64, error) {
	labels := ask.Labels
	if labels == nil {
		labels = map[string]string{}
	}
	params := map[string]any{
		"id": ask.ID, "name": ask.Name, "http": ask.HTTP, "raft": ask.Raft,
		"version": ask.Version, "os": ask.OS, "arch": ask.Arch, "labels": labels,
	}
	procedure := "register_node"
	if other, taken := jn.Catalog.Current().NodeNamed(ask.Name); taken && ask.Replace && other.ID.String() != ask.ID {
		procedure = "take_place"
		params["old"], params["old_name"] = other.ID.String(), lostName(other)
	}
	doc, err := json.Marshal(catalog.Call(procedure, params))
	if err != nil {
		return 0, err
	}
	o, err := sys.Execute(ctx, doc)
	if err != nil {
		return 0, fmt.Errorf("enter node %s in the catalog: %w", ask.Name, err)
	}
	var replicaID uint64
	if err := json.Unmarshal(o.Result, &replicaID); err != nil || replicaID == 0 {
		return 0, fmt.Errorf("enter node %s in the catalog: it gave no replica (%s)", ask.Name, o.Result)
	}
	return replicaID, nil
}

// lostName is the name of a node whose own was taken by another: its data is lost.
func lostName(row catalog.Node) string {
	const keep = 40
	return fmt.Sprintf("%.*s-lost-%s", keep, row.Name, row.ID.String()[:8])
}
