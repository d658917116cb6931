package remote

import (
	"context"
	"encoding/json"
	"errors"
	"io"
	"slices"
	"testing"

	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/nodetest"
	"lockstep/txlog"
	"lockstep/txlog/peer"
)

// cluster has the group bank on nodes 1 to 4. Node 3 is the primary and node 4 is a witness.
type cluster func(node uint64, request []byte) ([]byte, error)

func (c cluster) Call(_ context.Context, node uint64, _ byte, request []byte) ([]byte, error) {
	return c(node, request)
}

func (cluster) Current() *catalog.Catalog {
	cat := &catalog.Catalog{Groups: []catalog.Group{{Name: "bank"}}, Nodes: []catalog.Node{{ID: 3, Name: "n3"}}}
	for id := range txlog.NodeID(4) {
		cat.AllReplicas = append(cat.AllReplicas, catalog.Replica{Group: "bank", Node: id + 1})
	}
	cat.AllReplicas[3].Kind = catalog.KindWitness
	return cat
}

func (cluster) GroupStatus(*catalog.Catalog, catalog.Group) api.GroupStatus {
	return api.GroupStatus{Partitions: []api.PartitionStatus{{Node: "n3", Role: "primary", Status: "available"}}}
}

func newCaller(t *testing.T, c cluster) *Caller {
	return New(Deps{Self: nodetest.Process(t), Peers: c, Catalog: c, Monitor: c})
}

func TestForwardReportsWhetherARequestMayHaveArrived(t *testing.T) {
	for fromPrimary, want := range map[error]bool{peer.ErrBusy: false, io.EOF: true} {
		ctx, cancel := context.WithCancel(t.Context())
		var asked []uint64
		rm := newCaller(t, func(node uint64, _ []byte) ([]byte, error) {
			if asked = append(asked, node); node == 3 {
				return nil, fromPrimary
			}
			cancel() // one round is enough
			return nil, peer.ErrBusy
		})
		_, sent, err := rm.Forward(ctx, "bank", func() ([]byte, error) { return nil, nil })
		if sent != want || err == nil || errors.Is(err, api.ErrNotForwarded) == want {
			t.Errorf("after %v: sent is %v with error %v", fromPrimary, sent, err)
		}
		if !slices.Equal(asked, []uint64{3, 2}) {
			t.Errorf("asked nodes %v, want the primary and then the other data replica", asked)
		}
	}
}

func TestAskGroupSkipsOnlyStartingNodes(t *testing.T) {
	for code, want := range map[string]int{"starting": 42, "unknown_task": 0} {
		rm := newCaller(t, func(node uint64, _ []byte) ([]byte, error) {
			if node == 3 {
				return json.Marshal(reply{Code: code})
			}
			return json.Marshal(reply{Answer: []byte("42")})
		})
		var got int
		if err := rm.AskGroup(t.Context(), "bank", Question{Op: "task"}, &got); got != want || (err != nil) != (want == 0) {
			t.Errorf("after %s: got %d and %v, want %d", code, got, err, want)
		}
	}
}

func (cluster) Dial(context.Context, uint64, byte) (*peer.Conn, error) {
	return nil, peer.ErrUnknownService
}

// A request may be refused between two attempts, as after a failover between sites.
func TestForwardEndsWhenTheRequestIsWithdrawn(t *testing.T) {
	for fromPrimary, want := range map[error]bool{peer.ErrBusy: false, io.EOF: true} {
		var withdrawn error
		rm := newCaller(t, func(uint64, []byte) ([]byte, error) {
			if withdrawn != nil {
				t.Error("a second node got the request")
			}
			withdrawn = errors.New("failed over")
			return nil, fromPrimary
		})
		_, sent, err := rm.Forward(t.Context(), "bank", func() ([]byte, error) { return nil, withdrawn })
		if sent != want || !errors.Is(err, withdrawn) || errors.Is(err, api.ErrNotForwarded) == want {
			t.Errorf("after %v: sent is %v with error %v", fromPrimary, sent, err)
		}
	}
}
