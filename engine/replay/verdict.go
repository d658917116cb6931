package replay

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"lockstep/engine/entry"
	"lockstep/engine/partition"
)

// checkpointsKept is the number of checkpoints whose digests are remembered until
// their verdicts arrive, usually a few checkpoints later. A replica remembers the
// same number (package partition).
const checkpointsKept = 64

// checkpoints are the digests at the last checkpoints, until their verdicts arrive.
type checkpoints struct {
	recent []point // oldest first
	scrub  uint64  // the last one stays, because its verdict may take hours
}

type point struct {
	id uint64
	digests
}

func (c *checkpoints) add(id uint64, d digests) {
	if c.recent = append(c.recent, point{id, d}); d.content != nil {
		c.scrub = id
	}
	if len(c.recent) > checkpointsKept {
		oldest := max(0, slices.IndexFunc(c.recent, func(p point) bool { return p.id != c.scrub }))
		c.recent = slices.Delete(c.recent, oldest, oldest+1)
	}
}

// judged returns the digests that a verdict is about.
func (c *checkpoints) judged(v *entry.Verdict) (digests, bool) {
	at := v.Among(len(c.recent), func(i int) entry.Reached {
		return entry.Reached{Checkpoint: c.recent[i].id, Revision: c.recent[i].revision, Running: c.recent[i].running}
	})
	if at < 0 {
		return digests{}, false
	}
	return c.recent[at].digests, true
}

// checkpoint records the digests at a checkpoint. It waits for the content digest of a
// scrub, because the replica would cancel that at the next checkpoint, which follows soon
// during a replay.
func (r *run) checkpoint(cmd []byte) error {
	if _, err := r.reader.Reset(cmd); err != nil {
		return nil // corrupt: replicas ignore it as well
	}
	e, err := r.reader.Checkpoint()
	if err != nil {
		return nil
	}
	pos := r.recorded.Position()
	d := digests{revision: pos.Revision, running: pos.Digest}
	if e.Contents == entry.ContentsScrubbed {
		if d.content, err = r.contentAt(e.ID, d); err != nil {
			return err
		}
	}
	r.points.add(e.ID, d)
	return nil
}

// contentAt returns nil for the repetition of a checkpoint.
func (r *run) contentAt(checkpoint uint64, at digests) (*[32]byte, error) {
	// The checkpoint was reached, so this only waits for the digest.
	d, err := r.recorded.Digests(context.Background(), checkpoint)
	if err != nil || d.Revision != at.revision || d.Running != at.running {
		return nil, err
	}
	return &d.Content, nil
}

// readVerdict decodes a verdict. Replicas ignore one that is corrupt.
func (r *run) readVerdict(cmd []byte) (entry.Verdict, bool) {
	if _, err := r.reader.Reset(cmd); err != nil {
		return entry.Verdict{}, false
	}
	v, err := r.reader.Verdict()
	return v, err == nil
}

// verdict compares the replica with the digests on which a majority agreed.
func (r *run) verdict(cmd []byte) (err error) {
	v, ok := r.readVerdict(cmd)
	if !ok {
		return nil
	}
	if v.Held() {
		r.report.Compared.Undecided++
		return nil
	}
	mine, ok := r.points.judged(&v)
	if !ok {
		// Its checkpoint is before the start of the recording, or after the point to restore. A held group stays
		// at one revision, so a choice may still be about this state. Entries in between may have changed
		// the content, and then good data is refused. That would be too frequent for a majority's verdict.
		pos := r.recorded.Position()
		if r.into == nil || !v.Chosen || v.Revision != pos.Revision {
			return nil
		}
		content, err := r.recorded.content()
		if err != nil {
			return fmt.Errorf("digest the content at revision %d: %w", pos.Revision, err)
		}
		mine = digests{revision: pos.Revision, running: pos.Digest, content: &content}
	}
	agreed := digests{revision: v.Revision, running: v.Running}
	if v.HasContent {
		if mine.content == nil {
			mine.content, err = r.contentAt(v.Checkpoint, mine)
			if err != nil && !errors.Is(err, partition.ErrNoCheckpoint) {
				return err
			}
		}
		agreed.content = &v.Content
	}
	r.report.Compared.Verdicts++
	r.report.Compared.compare(agreed, mine, &r.lastEqual)
	return nil
}
