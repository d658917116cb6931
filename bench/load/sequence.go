package load

import (
	"context"
	"fmt"
	"strconv"

	"golang.org/x/sync/errgroup"
)

const (
	// loadBatch accounts are created in one request, and loadConnections are used for that.
	loadBatch       = 500
	loadConnections = 4
	// From bulkAccounts on, a transaction may create bulkRows accounts. That is well within its budget.
	bulkAccounts = 100_000
	bulkRows     = 250
)

// sequence is documents that are sent once each before the work, to load the data. They are divided
// among the workers that send them.
type sequence struct { // what is loaded, for messages
	what     string // prefix of the ids
	run      string // stem of their ids
	count    int
	document func(dst []byte, id []byte, i int) []byte
	// workers is their number, batch the number of documents in a request. One worker with a batch
	// of one keeps the order.
	workers, batch int
}

// listed returns a sequence of documents without ids.
func listed(what, run string, all []string, batch int) sequence {
	return sequence{
		what: what, run: run, count: len(all), workers: loadConnections, batch: batch,
		document: func(dst, id []byte, i int) []byte { return appendWithID(dst, id, all[i]) },
	}
}

// inOrder makes the documents be executed one after another.
func (q sequence) inOrder() sequence {
	q.workers, q.batch = 1, 1
	return q
}

func (q sequence) appendID(dst []byte, worker, number int) []byte {
	dst = append(append(dst, q.run...), `-open-`...)
	return strconv.AppendInt(dst, int64(number*q.workers+worker), 10)
}

func (q sequence) appendDocument(dst []byte, worker, number int) []byte {
	return q.document(dst, q.appendID(nil, worker, number), number*q.workers+worker)
}

// appendWithID appends a document, one line of JSON, with an id added.
func appendWithID(dst, id []byte, document string) []byte {
	dst = append(append(append(dst, `{"id":"`...), id...), `",`...)
	return append(dst, document[1:]...)
}

// send sends all documents. Each must commit.
func (q sequence) send(ctx context.Context, s *servers, progress func(string)) error {
	c := newPool(q, s, q.workers)
	g, ctx := errgroup.WithContext(ctx)
	for _, w := range c.workers {
		share := (q.count - w.number + q.workers - 1) / q.workers
		g.Go(func() error {
			b := NewBudget(share, nil)
			return w.run(ctx, q.batch, func(most int) int {
				progress(fmt.Sprintf("loading %s: %d of %d", q.what, c.tally.committed.Load(), q.count))
				return b.Take(most)
			})
		})
	}
	if err := g.Wait(); err != nil {
		return fmt.Errorf("loading %s: %w", q.what, err)
	}
	if n := c.tally.aborted.Load(); n > 0 {
		return fmt.Errorf("loading %s: %d of %d transactions were aborted: %v", q.what, n, q.count, c.tally.aborts())
	}
	return nil
}

// openAccounts creates all accounts. bulk is as in BankConfig.
func openAccounts(ctx context.Context, t *transfers, s *servers, bulk bool, progress func(string)) error {
	if bulk && t.accounts >= bulkAccounts {
		return sequence{
			what: fmt.Sprintf("sets of %d accounts", bulkRows), run: t.run, count: (t.accounts + bulkRows - 1) / bulkRows,
			workers: loadConnections, batch: loadBatch / bulkRows, document: t.appendOpenings,
		}.send(ctx, s, progress)
	}
	return sequence{
		what: "accounts", run: t.run, count: t.accounts, workers: loadConnections, batch: loadBatch, document: t.appendOpening,
	}.send(ctx, s, progress)
}
