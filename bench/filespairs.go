package bench

import (
	"context"
	"errors"
	"fmt"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/router/client"
)

// pairAccounts is the number of accounts for the transfers beside uploads.
const pairAccounts = 10_000

// TransferPair has the transfers per second without and with an upload to the same group.
type TransferPair struct {
	Alone  float64 `json:"transfers_alone"`
	Beside float64 `json:"beside_an_upload"`
	Ratio  float64 `json:"ratio"`
	Upload float64 `json:"upload_mib_per_second"` // meanwhile
}

// filePairs measures pairs with one pool of workers.
type filePairs struct {
	*fileRun
	pool    *workerPool
	uploads int // begun so far
}

// measurePairs measures the pairs, and checks the transfers.
func (r *fileRun) measurePairs(ctx context.Context, speed *FileSpeed) (Checks, error) {
	pool, err := OpenBank(ctx, r.cluster, BankConfig{Accounts: pairAccounts, Connections: r.Connections, Seed: r.Seed, Progress: r.Progress})
	if err != nil {
		return nil, err
	}
	defer pool.Close()
	p := &filePairs{fileRun: r, pool: pool.workerPool}
	r.Progress("warming up")
	if err := p.alone(ctx, &TransferPair{}); err != nil {
		return nil, err
	}
	var ratios []float64
	halves := []func(context.Context, *TransferPair) error{p.alone, p.besideUpload}
	for i := range r.Repeat {
		var pair TransferPair
		for half := range halves {
			// The compactions of one half must not slow down the next.
			if _, err := r.settle(ctx, speed, min(r.Quiet, settleTime)); err != nil {
				return nil, err
			}
			r.Progress(fmt.Sprintf("transfers with and without an upload: pair %d of %d", i+1, r.Repeat))
			// The order alternates, so that a drift favors neither half.
			if err := halves[(i+half)%2](ctx, &pair); err != nil {
				return nil, err
			}
		}
		pair.Ratio = pair.Beside / max(1, pair.Alone)
		speed.Pairs, ratios = append(speed.Pairs, pair), append(ratios, pair.Ratio)
	}
	speed.atLeast("transfers kept beside an upload", median(ratios), leastTransfersKept)
	r.Progress("checking the balances")
	return pool.CheckBalances(ctx)
}

func (p *filePairs) alone(ctx context.Context, pair *TransferPair) (err error) {
	pair.Alone, err = p.pool.rateWhile(ctx, p.wait)
	return err
}

func (p *filePairs) wait(ctx context.Context) error {
	rest(ctx, p.Duration)
	return context.Cause(ctx)
}

// besideUpload measures transfers while one file after another is uploaded. It abandons the last.
func (p *filePairs) besideUpload(ctx context.Context, pair *TransferPair) error {
	first, err := p.storedBytes(ctx)
	if err != nil {
		return err
	}
	g, ctx := errgroup.WithContext(ctx)
	uploading, stop := context.WithCancel(ctx)
	defer stop()
	g.Go(func() (err error) {
		for err == nil {
			p.uploads++
			err = p.put(uploading, fmt.Sprint("bench/beside-", p.uploads), p.content.other(p.uploads, p.content.size), nil)
		}
		if uploading.Err() != nil {
			return nil
		}
		return err
	})
	g.Go(func() (err error) {
		defer stop()
		before := first
		for before == first { // the measurement begins when the upload is under way
			if before, err = p.storedBytes(ctx); err != nil {
				return err
			}
			rest(ctx, pollEvery)
		}
		pair.Beside, err = p.pool.rateWhile(ctx, func(ctx context.Context) error {
			began := time.Now()
			if err := p.wait(ctx); err != nil {
				return err
			}
			after, err := p.storedBytes(ctx)
			pair.Upload = mebibytesPerSecond(after-before, began)
			return err
		})
		return err
	})
	return g.Wait()
}

// storedBytes returns the size of the group's files and unfinished uploads. The client's own count
// would include megabytes that wait in buffers.
func (r *fileRun) storedBytes(ctx context.Context) (int64, error) {
	page, err := r.client.Files(r.cluster.Group).Page(ctx, client.ListFilesOptions{PageSize: 1})
	if err == nil && page.Usage == nil {
		err = errors.New("the listing has no usage")
	}
	if err != nil {
		return 0, fmt.Errorf("reading the size of the files: %w", err)
	}
	return page.Usage.Bytes + page.Usage.UploadBytes, nil
}
