package node_test

import (
	"encoding/binary"
	"fmt"
	"sync"
	"testing"

	"lockstep/engine/entry"
	"lockstep/router/node"
	"lockstep/router/order"
	"lockstep/txlog/testkit/wait"
)

// secondPerFeedEntry lets each feed entry age the change feed by a second.
func secondPerFeedEntry(cfg *node.Config) {
	var millis uint64
	node.Plant(cfg, "g", func(cmd []byte) []byte {
		if entry.KindOf(cmd) != entry.KindFeed {
			return cmd
		}
		const proposerEnd = 10 // the sequence number and the time follow
		_, size := binary.Uvarint(cmd[proposerEnd:])
		millis += 1000
		return binary.AppendUvarint(cmd[:proposerEnd+size], millis)
	})
}

// n1 and n2 each pin another revision, and n3 has no copy.
func TestSlowTableStreamsOutlastTheFeed(t *testing.T) {
	t.Parallel()
	nodes := sqlCluster(t, 3, 2, secondPerFeedEntry)
	nodes[0].addNote(4, "x")
	nodes[0].addNote(5, "x")
	rows := func(revision int) string { return fmt.Sprint("notes/rows?prefix=3&at_revision=", revision) }
	want := []string{"id,doc,owner\r\n", "id,doc,owner\r\n3,7,\"b,\n\"\r\n"}
	for id := 6; id < 26; id++ {
		for i := range want { // repeated, so that the pins don't expire on a slow machine
			nodes[i].expectTable(rows(3+i), "text/csv", 200, want[i])
		}
		var entries sync.WaitGroup
		for range 250 {
			entries.Go(func() {
				wait.Works(t, func() error { return nodes[0].Order("g", &order.Request{Command: &entry.Feed{}}) })
			})
		}
		entries.Wait()
		nodes[0].addNote(id, "x")
	}
	for _, n := range nodes {
		n.do("GET", "groups/g/tables/notes/rows", "") // catches up
	}
	for _, n := range nodes {
		for i := range want {
			n.expectTable(rows(3+i), "text/csv", 200, want[i])
			n.expectTable(fmt.Sprint("secrets/rows?at_revision=", 3+i), ndjson, 200, "")
			n.expectTable(rows(3+i), "", 410, "compacted")
		}
		n.expectTable(rows(5), "text/csv", 410, "compacted")
	}
}
