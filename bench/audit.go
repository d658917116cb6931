package bench

import (
	"context"
	"fmt"
	"sync/atomic"
	"time"

	"golang.org/x/sync/errgroup"
)

// resend sends acknowledged transactions again, the same documents with the same ids, and returns
// the new answers; 0 stands for a transaction that was not resent. It resends at most `most`
// transactions, evenly spread over the book.
func resend(ctx context.Context, load documents, s *servers, b book, most int, progress func(string)) (book, error) {
	batch := resendBatch
	if _, across := load.(*acrossTransfers); across {
		batch, most = 1, min(most, maxResendAcross)
	}
	stride := max(1, (b.size()+most-1)/most)
	again := make(book, len(b))
	var tally tally
	var next atomic.Int64
	g, ctx := errgroup.WithContext(ctx)
	for i := range loadConnections {
		g.Go(func() error {
			w := &worker{load: load, servers: s, node: i % len(s.hosts), tally: &tally}
			for {
				page := int(next.Add(1)) - 1
				if page >= len(b) {
					return nil
				}
				w.number, w.page = page, make([]answer, len(b[page]))
				again[page] = w.page
				if err := w.resend(ctx, b[page], stride, batch); err != nil {
					return err
				}
				progress(fmt.Sprintf("checking that acknowledged ids are found: %d", tally.acknowledged()))
			}
		})
	}
	if err := g.Wait(); err != nil {
		return nil, fmt.Errorf("sending acknowledged transactions again: %w", err)
	}
	return again, nil
}

// partialDocuments is implemented by documents that cannot all be made again.
type partialDocuments interface {
	has(worker, number int) bool
}

// resend sends every stride-th acknowledged transaction of a page again.
func (w *worker) resend(ctx context.Context, page []answer, stride, batch int) error {
	w.pending = w.pending[:0]
	some, _ := w.load.(partialDocuments)
	for number := 0; number < len(page); number += stride {
		if page[number].definite() && (some == nil || some.has(w.number, number)) {
			w.pending = append(w.pending, waiting{number: number})
		}
		if len(w.pending) == batch {
			if err := w.settle(ctx, time.Now(), batch > 1); err != nil {
				return err
			}
		}
	}
	return w.settle(ctx, time.Now(), batch > 1)
}

// auditBook checks that each transaction has one outcome, and that the cluster still finds it.
func auditBook(ctx context.Context, load documents, s *servers, b book, most int, progress func(string)) (Checks, error) {
	again, err := resend(ctx, load, s, b, most, progress)
	if err != nil {
		return nil, err
	}
	return Checks{checkResolved(b), checkRevisions(b), checkFound(b, again)}, nil
}

// auditCopies checks that a group's copies are equal, and that no node ended by itself.
func (c *Cluster) auditCopies(ctx context.Context, group string) (Checks, error) {
	v, err := c.Client().Verify(ctx, group, startTime)
	if err != nil {
		return nil, fmt.Errorf("comparing the copies of %s: %w", group, err)
	}
	return Checks{checkDigests(v), c.checkNodes()}, nil
}
