package speed

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/load"
	"lockstep/bench/stats"
	"lockstep/router/client"
)

const (
	// diskRuns is how often the disk's write rate is measured.
	diskRuns = 3

	// The goals of the design that sends files through the log.
	leastPercentOfDisk = 2.5
	mostWrittenPerByte = 7
	leastTransfersKept = 0.7
)

// FileSpeed has the rates and the cost of one file, and what uploads cost transfers.
type FileSpeed struct {
	Size     float64 `json:"file_mib"`
	Disk     float64 `json:"disk_mib_per_second"` // sequential writes and a sync; the median
	Upload   float64 `json:"upload_mib_per_second"`
	Download float64 `json:"download_mib_per_second"`

	Goals []FileGoal     `json:"goals"`
	Nodes []FileCost     `json:"nodes"`
	Pairs []TransferPair `json:"pairs"`
	Notes []string       `json:"notes,omitempty"`
}

// FileGoal compares a figure with its goal.
type FileGoal struct {
	Figure   string  `json:"figure"`
	Measured float64 `json:"measured"`
	Goal     string  `json:"goal"`
	Met      bool    `json:"met"`
}

// FileCost is what a node used for the upload, its compactions and the download.
type FileCost struct {
	Node    string  `json:"node"`
	Idle    float64 `json:"idle_memory_mib"`
	Peak    float64 `json:"peak_memory_mib"` // resident; the largest of ten samples a second
	Written float64 `json:"written_per_byte"`
}

func (s *FileSpeed) atLeast(figure string, measured, goal float64) {
	s.Goals = append(s.Goals, FileGoal{figure, measured, fmt.Sprint("at least ", goal), measured >= goal})
}

func (s *FileSpeed) atMost(figure string, measured, goal float64) {
	s.Goals = append(s.Goals, FileGoal{figure, measured, fmt.Sprint("at most ", goal), measured <= goal})
}

// speed measures the disk, one file alone, and then transfers beside uploads.
func (r *fileRun) speed(ctx context.Context, result *Files) (check.Results, error) {
	s := &FileSpeed{Size: float64(r.content.Size) / mebibyte}
	result.FileSpeed = s
	var rates []float64
	for i := range diskRuns {
		r.Progress(fmt.Sprintf("measuring the disk: %d of %d", i+1, diskRuns))
		rate, err := writeRate(ctx, r.cluster.Dir(), r.content)
		if err != nil {
			return nil, fmt.Errorf("measuring the disk: %w", err)
		}
		rates = append(rates, rate)
	}
	s.Disk = stats.Median(rates)
	if err := r.measureFile(ctx, s); err != nil {
		return nil, err
	}
	return r.measurePairs(ctx, s)
}

// measureFile uploads and downloads the file while the cluster has no other work.
func (r *fileRun) measureFile(ctx context.Context, s *FileSpeed) error {
	before, err := nodeUsage(ctx, r.cluster)
	if err != nil {
		return err
	}
	for _, n := range before {
		s.Nodes = append(s.Nodes, FileCost{Node: n.name, Idle: n.memory})
	}
	sample := func(ctx context.Context, stop <-chan struct{}) error {
		return await.Repeat(ctx, stop, func() error {
			now, err := nodeUsage(ctx, r.cluster)
			for i, n := range now {
				s.Nodes[i].Peak = max(s.Nodes[i].Peak, n.memory)
			}
			return err
		})
	}
	var after []reading
	err = await.Beside(ctx, sample, func(ctx context.Context) (err error) {
		began := time.Now()
		if err := r.put(ctx, checkedPath, r.content, r.showSent); err != nil {
			return err
		}
		s.Upload = mebibytesPerSecond(r.content.Size, began)
		if err := r.eachCopy(ctx, func(*cluster.Node, *client.Client) error { return nil }); err != nil {
			return err
		}
		if after, err = r.settle(ctx, s, r.Quiet); err != nil {
			return err
		}
		s.Download, err = r.download(ctx)
		return err
	})
	if err != nil {
		return err
	}
	s.atLeast("upload in percent of the disk's rate", 100*s.Upload/s.Disk, leastPercentOfDisk)
	for i := range s.Nodes {
		s.Nodes[i].Written = (after[i].written - before[i].written) / float64(r.content.Size)
	}
	if total := writtenBetween(before, after); total > 0 {
		s.atMost("bytes written per byte of the file", total/float64(r.content.Size), mostWrittenPerByte)
	} else {
		s.Notes = append(s.Notes, "the system reports no bytes written: use Linux, and a folder on a disk")
	}
	return nil
}

// download returns the rate of a download, which the client verifies.
func (r *fileRun) download(ctx context.Context) (float64, error) {
	r.Progress("downloading")
	began := time.Now()
	body, err := r.client.Files(r.cluster.Group).Get(ctx, checkedPath, client.GetFileOptions{})
	if err == nil {
		defer body.Close()
		_, err = io.Copy(io.Discard, body)
	}
	if err != nil {
		return 0, fmt.Errorf("downloading %s: %w", checkedPath, err)
	}
	return mebibytesPerSecond(r.content.Size, began), nil
}

// settle waits for the compactions, and returns the nodes' usage then.
func (r *fileRun) settle(ctx context.Context, s *FileSpeed, quiet time.Duration) ([]reading, error) {
	r.Progress(waitingForCompactions)
	err := awaitCompactions(ctx, r.cluster, quiet)
	if errors.Is(err, errUnsettled) {
		s.Notes = append(s.Notes, err.Error())
	} else if err != nil {
		return nil, err
	}
	return nodeUsage(ctx, r.cluster)
}

// writeRate writes as many bytes as the content has to a new file, syncs it, and returns the rate.
// It repeats one block, so that the time is the disk's alone.
func writeRate(ctx context.Context, dir string, content load.Noise) (rate float64, err error) {
	f, err := os.CreateTemp(dir, "write-")
	if err != nil {
		return 0, err
	}
	defer func() { err = errors.Join(err, f.Close(), os.Remove(f.Name())) }()
	block := make([]byte, 4*mebibyte)
	content.Fill(block, 0)
	began := time.Now()
	for left := content.Size; left > 0; left -= int64(len(block)) {
		if _, err := f.Write(block[:min(left, int64(len(block)))]); err != nil || ctx.Err() != nil {
			return 0, errors.Join(err, context.Cause(ctx))
		}
	}
	if err := f.Sync(); err != nil {
		return 0, err
	}
	return mebibytesPerSecond(content.Size, began), nil
}

func mebibytesPerSecond(bytes int64, since time.Time) float64 {
	return float64(bytes) / mebibyte / time.Since(since).Seconds()
}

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
	pool    *load.Pool
	uploads int // begun so far
}

// measurePairs measures the pairs, and checks the transfers.
func (r *fileRun) measurePairs(ctx context.Context, speed *FileSpeed) (check.Results, error) {
	pool, err := load.OpenBank(ctx, r.cluster, load.BankConfig{Accounts: pairAccounts, Connections: r.Connections, Seed: r.Seed, Progress: r.Progress})
	if err != nil {
		return nil, err
	}
	defer pool.Close()
	p := &filePairs{fileRun: r, pool: pool.Pool}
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
			if _, err := r.settle(ctx, speed, min(r.Quiet, load.SettleTime)); err != nil {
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
	speed.atLeast("transfers kept beside an upload", stats.Median(ratios), leastTransfersKept)
	r.Progress("checking the balances")
	return pool.CheckBalances(ctx)
}

func (p *filePairs) alone(ctx context.Context, pair *TransferPair) (err error) {
	pair.Alone, err = p.pool.RateWhile(ctx, p.wait)
	return err
}

func (p *filePairs) wait(ctx context.Context) error {
	await.Sleep(ctx, p.Duration)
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
			err = p.put(uploading, fmt.Sprint("bench/beside-", p.uploads), p.content.Other(p.uploads, p.content.Size), nil)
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
			await.Sleep(ctx, await.PollEvery)
		}
		pair.Beside, err = p.pool.RateWhile(ctx, func(ctx context.Context) error {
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
