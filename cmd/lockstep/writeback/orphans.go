package writeback

import (
	"context"

	"lockstep/engine/program"
	"lockstep/router/client"
)

// maxOrphanBytes limits the memory for rows that wait. Further ones are refused, and the next run writes them.
const maxOrphanBytes = 256 << 20

// orphan is a row whose parent may still be written, later in its own table or in a later table.
type orphan struct {
	of     *tableJob
	write  write
	reason string
}

// refuse records a row that the target has refused, or keeps it for settle.
func (j *tableJob) refuse(w write, p *client.Problem) {
	reason := p.Code + ": " + p.Detail
	lacksParent := p.Code == program.CodeReferenceViolation
	isDisplaced := p.Code == program.CodeUniqueViolation && len(j.extras) > 0
	if !lacksParent && !isDisplaced || j.orphanBytes > maxOrphanBytes {
		j.record(w.Values, Refused, reason)
		return
	}
	const bytesPerValue = 100 // in a map
	for _, v := range w.Values {
		j.orphanBytes += len(v) + bytesPerValue
	}
	if isDisplaced {
		j.displaced = append(j.displaced, orphan{j, w, reason})
	} else {
		j.orphans = append(j.orphans, orphan{j, w, reason})
	}
}

// retryOrphans writes them, parents first, until none finds its parent.
func (j *job) retryOrphans(ctx context.Context) error {
	for before := 0; len(j.orphans) != before; {
		waiting := j.orphans
		before, j.orphans, j.orphanBytes = len(waiting), nil, 0
		for _, group := range j.cycles(waiting) {
			var err error
			if j.DryRun {
				err = j.tryOrphans(ctx, group)
			} else if len(group) == 1 {
				err = group[0].of.write(ctx, []write{group[0].write})
			} else {
				err = j.writeCycle(ctx, group)
			}
			if err != nil {
				return err
			}
		}
	}
	return nil
}
