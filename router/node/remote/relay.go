package remote

import (
	"context"
	"errors"

	"lockstep/router"
	"lockstep/router/node/service"
	"lockstep/router/spread"
	"lockstep/txlog/peer"
)

// RelayTargets returns the nodes of Servers with their names.
func (rm *Caller) RelayTargets(group string) (targets []spread.Copy) {
	cat := rm.Catalog.Current()
	for _, id := range rm.Servers(cat, group) {
		targets = append(targets, spread.Copy{Node: uint64(id), Name: cat.NodeName(id)})
	}
	return targets
}

// DialRelay opens a connection for one streamed SQL result.
func (rm *Caller) DialRelay(ctx context.Context, node uint64) (router.FrameConn, error) {
	conn, err := rm.Peers.Dial(ctx, node, service.SQL)
	if errors.Is(err, peer.ErrUnknownService) {
		return nil, errors.ErrUnsupported
	}
	if err != nil {
		return nil, err
	}
	return conn, nil
}
