package join

import (
	"context"
	"encoding/json"
	"time"

	"lockstep/router/node/monitor"
	"lockstep/router/node/service"
	"lockstep/txlog"
	"lockstep/txlog/sleep"
)

// rejoinPause is the time between two requests of a forgotten node. A refusal may end, for example with a new token.
const rejoinPause = 5 * time.Second

// RejoinWhenForgotten asks the peers from forgottenBy to admit this node again, until the node stops.
//
// A recovery or a failover can lose the part of the catalog in which a node has joined. Nobody would ever speak to that
// node again. It is admitted like a new one, and then sets its former data aside like any node that has missed a recovery.
func (jn *Joiner) RejoinWhenForgotten(forgottenBy <-chan txlog.NodeID) {
	for {
		select {
		case <-jn.Self.Ctx.Done():
			return
		case member := <-forgottenBy:
			if err := jn.rejoin(member); err != nil && jn.Self.Ctx.Err() == nil {
				jn.Self.Log.Warn("the cluster's recovered catalog doesn't know this node, and has not admitted it again; retrying", "reason", err)
			}
			sleep.For(jn.Self.Ctx, rejoinPause)
		}
	}
}

func (jn *Joiner) rejoin(member txlog.NodeID) error {
	ctx, cancel := context.WithTimeout(jn.Self.Ctx, joinWait)
	defer cancel()
	introduction := jn.introduction()
	// These flags were meant for the first start. A node that has the name now must keep it.
	introduction.Replace, introduction.Begins = false, false
	introduction.Forgotten = true
	request, err := json.Marshal(introduction)
	if err != nil {
		return err
	}
	raw, err := jn.Peers.Call(ctx, uint64(member), service.Join, request)
	if err != nil {
		return err
	}
	answer, err := readAnswer(raw)
	if err != nil {
		return err
	}
	jn.learn(answer.Nodes)
	jn.Monitor.NoteEntitlement(monitor.Entitlement{Replica: answer.Replica, Catalog: answer.Catalog, Shard: answer.Shard})
	jn.Self.Log.Info("this node has joined again, because the cluster's recovered catalog didn't know it")
	return nil
}
