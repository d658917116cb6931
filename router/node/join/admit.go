package join

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"

	"lockstep/engine"
	"lockstep/router/internal/advice"
	"lockstep/router/node/catalog"
	"lockstep/router/node/config"
	"lockstep/router/node/replica"
	"lockstep/router/node/service"
	"lockstep/router/node/timing"
	"lockstep/txlog"
	"lockstep/txlog/peer"
)

// AnswerJoin registers a node in the catalog and adds it to the system group. It is idempotent.
func (jn *Joiner) AnswerJoin(ctx context.Context, from uint64, raw []byte) ([]byte, error) {
	var req joinRequest
	if err := json.Unmarshal(raw, &req); err != nil {
		return nil, fmt.Errorf("the request can't be read: %w", err)
	}
	if req.Begins && jn.Peers.Cluster().IsZero() {
		return json.Marshal(joinAnswer{Alone: true, Begins: jn.mayCreate()})
	}
	refused := jn.checkJoin(&req)
	if refused == "" {
		refused = jn.certificateRefusal(ctx, from, &req)
	}
	if refused != "" {
		return json.Marshal(joinAnswer{Refused: refused})
	}
	sys := jn.Replicas.System()
	if sys == nil && jn.Peers.Cluster().IsZero() {
		return nil, errors.New("this node belongs to no cluster either; " +
			"to create one, run lockstep cluster init at one node, or start each node with --bootstrap too")
	}
	if sys == nil {
		return nil, errors.New("this member is starting")
	}
	leader, _, ok := sys.Log.Leader()
	if !ok {
		return nil, errors.New("the cluster has no leader at the moment")
	}
	if leader != jn.Self.ID {
		if req.Relayed {
			return nil, errors.New("the leader has just changed")
		}
		req.Relayed = true
		raw, err := json.Marshal(&req)
		if err != nil {
			return nil, err
		}
		return jn.Peers.Call(ctx, uint64(leader), service.Join, raw)
	}
	return jn.admit(ctx, sys, &req)
}

func (jn *Joiner) checkJoin(req *joinRequest) string {
	if _, err := txlog.ParseNodeID(req.ID); err != nil {
		return err.Error()
	}
	if !config.ValidName(req.Name) {
		return fmt.Sprintf("%q is not a valid node name", req.Name)
	}
	for _, addr := range []string{req.HTTP, req.Raft} {
		if err := config.CheckAddress(addr); err != nil {
			return fmt.Sprintf("%q: %v", addr, err)
		}
	}
	return ""
}

func (jn *Joiner) admit(ctx context.Context, sys *replica.Replica, req *joinRequest) ([]byte, error) {
	cat, err := catalog.Read(sys.State)
	if err != nil {
		return nil, err
	}
	// The founding node must register first, because it has replica id 1.
	if _, ok := cat.Node(jn.Self.ID); !ok || jn.Catalog.PendingRenewal() != nil {
		return nil, errors.New("this member is starting")
	}
	if jn.Dir.Identity.First && jn.Self.Config.Overrides.CatalogVersion >= catalog.LifecycleVersion && !cat.TokenDecided {
		return nil, errors.New("the cluster is starting and has not yet decided whether nodes need a token")
	}
	id, _ := txlog.ParseNodeID(req.ID) // checkJoin has validated it
	if refused := jn.formatRefusal(req); refused != "" {
		return json.Marshal(joinAnswer{Refused: refused})
	}
	if refused, err := jn.admissionRefusal(cat, id, req); err != nil {
		return nil, err // the node retries
	} else if refused != "" {
		return json.Marshal(joinAnswer{Refused: refused})
	}
	replicaID, err := jn.register(ctx, sys, req)
	if err != nil {
		return nil, err
	}
	jn.Peers.Learn(uint64(id), req.Raft)
	if err := sys.Log.AddNonVoting(ctx, replicaID, id); err != nil {
		return nil, fmt.Errorf("add node %s to the system group: %w", req.Name, err)
	}
	if cat, err = catalog.Read(sys.State); err != nil {
		return nil, err
	}
	answer := joinAnswer{Cluster: jn.Dir.Identity.Cluster, Replica: replicaID, Catalog: cat.Incarnation, Shard: sys.Shard, Nodes: map[string]string{}}
	for _, row := range cat.Nodes {
		answer.Nodes[row.ID.String()] = row.Raft
	}
	jn.Self.Log.Info("a node joins", "name", req.Name, "raft", req.Raft)
	return json.Marshal(&answer)
}

// formatRefusal returns a reason if the node's version is too old for the cluster's format.
func (jn *Joiner) formatRefusal(req *joinRequest) string {
	if has := jn.Catalog.ClusterFormat(); max(engine.FirstFormat, req.Format) < has {
		return fmt.Sprintf("the cluster writes format %d, which this node's version does not support: upgrade it to the version of the other nodes", has)
	}
	return ""
}

// admissionRefusal returns why a node can't join, or "" if it can. An error means that it should
// retry.
func (jn *Joiner) admissionRefusal(cat *catalog.Catalog, id txlog.NodeID, req *joinRequest) (refused string, err error) {
	if _, known := cat.Node(id); known {
		return "", nil // a retry or an update
	}
	if _, removed := cat.Removed[id]; removed {
		return "the node was removed from this cluster: give it an empty data folder to join again", nil
	}
	if refused := cat.JoinRefusal(req.Token, jn.Self.Clock.Now()); refused != "" {
		return refused, nil
	}
	other, taken := cat.NodeNamed(req.Name)
	switch {
	case !taken:
		return "", nil
	case other.ID == jn.Self.ID || jn.Monitor.AskStatus(other.ID): // ask now: it may have died since its last heartbeat
		return fmt.Sprintf("the cluster has a node named %s already, which answers: give this one another name", req.Name), nil
	case req.Forgotten: // --replace counts only with an empty folder
		return fmt.Sprintf("the cluster has another node named %s, which doesn't answer: if that node's data is lost, move this node's "+
			"data folder aside, and keep it; start this node with an empty one and --replace", req.Name), nil
	case !req.Replace:
		return fmt.Sprintf("the cluster has a node named %s already, with other data: start that node with its own data folder, or give this one another name; if its data is lost, use --replace to take its place", req.Name), nil
	case jn.Monitor.Reachable(other.ID):
		return "", fmt.Errorf("the cluster's node named %s has only just stopped answering: it is replaced when it has been silent for %v", req.Name, timing.StaleAfter)
	}
	return "", nil
}

// certificateRefusal returns a reason if a joining node's name or id doesn't match its TLS
// connection. A member that relays a request has already checked this.
func (jn *Joiner) certificateRefusal(ctx context.Context, from uint64, req *joinRequest) (refused string) {
	who, ok := peer.Certified(ctx)
	if !ok {
		return ""
	}
	if req.Relayed {
		if jn.Replicas.System() != nil {
			jn.Catalog.Refresh() // the member may just have joined, and a refusal is final
		}
		if _, member := jn.Catalog.NameOf(from); !member {
			return "only members may relay a join request"
		}
		return ""
	}
	if who.Name != req.Name || req.ID != txlog.NodeID(from).String() {
		return fmt.Sprintf("its certificate is that of %s, and it calls itself %s: lockstep cert node %s makes the right one", who, req.Name, req.Name)
	}
	return ""
}

// register writes a node to the catalog and returns its replica id in the system group.
func (jn *Joiner) register(ctx context.Context, sys *replica.Replica, req *joinRequest) (uint64, error) {
	labels := req.Labels
	if labels == nil {
		labels = map[string]string{}
	}
	params := map[string]any{
		"id": req.ID, "name": req.Name, "http": req.HTTP, "raft": req.Raft,
		"version": req.Version, "os": req.OS, "arch": req.Arch, "labels": labels,
	}
	procedure := "register_node"
	if other, taken := jn.Catalog.Current().NodeNamed(req.Name); taken && req.Replace && other.ID.String() != req.ID {
		procedure = "take_place"
		params["old"], params["old_name"] = other.ID.String(), lostName(other)
	}
	doc, err := json.Marshal(catalog.Call(procedure, params))
	if err != nil {
		return 0, err
	}
	o, err := sys.Execute(ctx, doc)
	if err != nil {
		return 0, fmt.Errorf("register node %s in the catalog: %w", req.Name, err)
	}
	var replicaID uint64
	if err := json.Unmarshal(o.Result, &replicaID); err != nil || replicaID == 0 {
		return 0, fmt.Errorf("register node %s in the catalog: the result is not a replica id (%s)", req.Name, o.Result)
	}
	return replicaID, nil
}

// lostName returns the new name for a node that lost its data and whose replacement takes its name.
func lostName(row catalog.Node) string {
	return advice.ReplacedName(row.Name, row.ID.String())
}
