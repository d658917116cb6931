package txlog

import (
	"github.com/lni/dragonboat/v4/raftpb"

	"lockstep/txlog/peer"
)

// These are the answers to a chunk.
const (
	chunkTaken   byte = 1
	chunkRefused byte = 2
)

func (t *transport) takeChunk(chunk raftpb.Chunk) bool {
	t.receiving.RLock()
	defer t.receiving.RUnlock()
	return t.chunks(chunk)
}

// receiveChunks hands the chunks of a snapshot to the library and answers each. It refuses one that doesn't fit.
// If the disk is broken, the library panics. That must stop the process, so the panic isn't recovered.
func (t *transport) receiveChunks(from uint64, c *peer.Conn) {
	var frame []byte // the chunk has a copy of its data
	var in arrival
	defer t.abandon(&in)
	for {
		var err error
		if frame, err = c.ReadFrameInto(frame); err != nil {
			return
		}
		chunk, err := decodeChunk(frame)
		if err != nil {
			t.log.Warn("invalid piece of a snapshot from a peer", "peer", NodeID(from), "error", err)
			return
		}
		if chunk.Witness && !t.witness(chunk.ShardID, chunk.ReplicaID) {
			t.log.Error("refused a witness's snapshot for a replica with data, which would lose its data",
				"group", chunk.ShardID, "replica", chunk.ReplicaID, "peer", NodeID(from))
			_ = c.Send([]byte{chunkRefused})
			return
		}
		if !t.awaitRoom(&in, &chunk) || !t.takeChunk(chunk) {
			_ = c.Send([]byte{chunkRefused})
			return
		}
		t.took(&in, &chunk)
		if g := t.nonVoter(replicaKey{chunk.ShardID, chunk.ReplicaID}); g != nil {
			g.countChunk(&chunk)
		}
		if err := c.Send([]byte{chunkTaken}); err != nil {
			return
		}
	}
}
