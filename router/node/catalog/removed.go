package catalog

import (
	"strings"

	"lockstep/engine/value"
	"lockstep/txlog"
)

const removedDataCounter = "aside/"

// RemovedData is a group's data that a node had set aside when it was removed. Only its data folder has that now.
type RemovedData struct {
	Node  txlog.NodeID
	Group string
}

// RemovedDataState is the value of such data's counter. It only grows, so a late report can't undo a discard.
type RemovedDataState uint64

// The states of RemovedData. These numbers are stored.
const (
	RemovedDataListed    RemovedDataState = 1
	RemovedDataDiscarded RemovedDataState = 2
)

// Counter names the counter that has the data's state.
func (d RemovedData) Counter() string {
	return removedDataCounter + d.Node.String() + "/" + d.Group
}

func (c *Catalog) addRemovedData(row value.Value) error {
	name, isOurs := strings.CutPrefix(Text(row, "name"), removedDataCounter)
	if !isOurs {
		return nil
	}
	node, group, _ := strings.Cut(name, "/")
	id, err := txlog.ParseNodeID(node)
	if err != nil {
		return err
	}
	if c.RemovedData == nil {
		c.RemovedData = map[RemovedData]RemovedDataState{}
	}
	c.RemovedData[RemovedData{id, strings.Clone(group)}] = RemovedDataState(Number(row, "next"))
	return nil
}
