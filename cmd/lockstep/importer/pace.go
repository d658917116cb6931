package importer

import (
	"context"
	"encoding/json"
	"fmt"
	"math"
	"time"

	"lockstep/router/client"
	"lockstep/txlog/sleep"
)

const (
	// batchTime is how long a batch should execute. Other transactions wait that long.
	batchTime = 50 * time.Millisecond
	// leastBatchRows keeps a busy group from shrinking batches until only their overhead is left.
	leastBatchRows = 100
	// maxLagBatches is how far a copy may seem to be behind. Its reports are a few batches old.
	maxLagBatches = 8
	// stuckAfter is how long the import waits for a copy that makes no progress.
	stuckAfter  = 5 * time.Second
	pollEvery   = 20 * time.Millisecond
	pollTimeout = time.Second
)

// batchSize adapts the number of rows in a batch.
type batchSize struct {
	rows    int
	ceiling int           // lowered by a batch that exceeded a limit; it recovers slowly
	fastest time.Duration // approximates the round trip, which delays no other transaction
}

func (s *batchSize) took(rows int, d time.Duration) {
	if s.fastest == 0 || d < s.fastest {
		s.fastest = d
	}
	if rows == 0 {
		return
	}
	fitting := int(time.Duration(rows) * batchTime / max(d-s.fastest, time.Millisecond))
	s.ceiling = min(s.ceiling+s.ceiling/32+1, client.MaxImportRows)
	s.rows = min(max((s.rows+fitting)/2, leastBatchRows), 2*s.rows, s.ceiling)
}

// copies is what the import knows about the group's copies. A commit needs only a majority, so
// nothing else keeps a slow copy from falling further and further behind.
type copies struct {
	batches []uint64          // revisions of the latest batches
	reached uint64            // by all live copies
	stuck   map[string]uint64 // by node: the revision at which the import stopped waiting
	hidden  bool              // the caller may not see them
}

// awaitCopies waits until no live copy is more than maxLagBatches behind.
func (j *job) awaitCopies(ctx context.Context) {
	c := &j.copies
	if c.batches = append(c.batches, j.report.Revision); len(c.batches) <= maxLagBatches {
		return
	}
	needed := c.batches[0]
	c.batches = c.batches[1:]
	for moved := time.Now(); c.reached < needed && !c.hidden; {
		node, revision := j.slowestCopy(ctx)
		if revision != c.reached {
			c.reached, moved = min(revision, j.report.Revision), time.Now()
		}
		if revision >= needed || !sleep.For(ctx, pollEvery) {
			return
		}
		j.Progress(Progress{Records: j.report.Records, Share: j.share, WaitsFor: node})
		if time.Since(moved) > stuckAfter {
			c.stuck[node] = revision
			j.Notify(fmt.Sprintf("the copy on %s makes no progress; continuing without it", node))
		}
	}
}

// slowestCopy returns the live copy with the lowest revision. If it is unknown, nothing is behind.
func (j *job) slowestCopy(ctx context.Context) (node string, revision uint64) {
	ctx, cancel := context.WithTimeout(ctx, pollTimeout)
	defer cancel()
	var list struct {
		Partitions []client.PartitionStatus `json:"partitions"`
	}
	doc, err := j.client.Partitions(ctx, j.Group)
	if client.HasCode(err, "forbidden") {
		j.copies.hidden = true
		j.Notify("you may not list the group's copies, so the import can't wait for slow ones")
	}
	if revision = math.MaxUint64; err != nil || json.Unmarshal(doc, &list) != nil {
		return "", revision // the next batch reports a lasting failure
	}
	for _, p := range list.Partitions {
		if at, stuck := j.copies.stuck[p.Node]; stuck && at == p.Revision {
			continue
		}
		if p.Status == "available" && p.Kind != "witness" && p.Kind != "standby" && p.Role != "joining" && p.Revision < revision {
			node, revision = p.Node, p.Revision
		}
	}
	return node, revision
}
