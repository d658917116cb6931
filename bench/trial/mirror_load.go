package trial

import (
	"bytes"
	"context"
	"fmt"
	"os/exec"
	"path/filepath"
	"strings"
	"time"

	"github.com/shirou/gopsutil/v4/process"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/load"
	"lockstep/bench/stats"
)

const (
	loadTurns = 3
	// The goals of a first load: its time relative to an export and \copy, and its memory in MB.
	loadGoalRatio  = 2
	loadGoalMemory = 200
)

// load compares a first load with what a user would do by hand.
func (m *mirrorTrial) load(ctx context.Context) (check.Results, error) {
	bank, err := load.OpenBank(ctx, m.cluster, load.BankConfig{Accounts: m.Rows, Seed: m.Seed, Progress: m.Progress})
	if err != nil {
		return nil, err
	}
	defer bank.Close()
	var byHand, mirrored, ratios []float64
	memory := 0.0
	for turn := range loadTurns {
		m.Progress(fmt.Sprintf("turn %d of %d", turn+1, loadTurns))
		hand, err := m.loadByHand(ctx)
		if err != nil {
			return nil, err
		}
		if _, err := m.pg.Query(ctx, "DROP SCHEMA IF EXISTS m CASCADE"); err != nil {
			return nil, err
		}
		own, peak, err := m.loadByMirror(ctx)
		if err != nil {
			return nil, err
		}
		byHand, mirrored, ratios, memory = append(byHand, hand), append(mirrored, own), append(ratios, own/hand), max(memory, peak)
	}
	m.note("export and copy", stats.Median(byHand), "s").Runs = byHand
	m.note("mirror", stats.Median(mirrored), "s").Runs = mirrored
	ratio := m.note("mirror relative to export and copy", stats.Median(ratios), "times")
	ratio.Runs = ratios
	ratio.atMost(loadGoalRatio)
	m.note("memory of the mirror", memory, "MB").below(loadGoalMemory)
	return m.checkEqual(ctx, bank)
}

func (m *mirrorTrial) loadByHand(ctx context.Context) (seconds float64, err error) {
	if _, err := m.pg.Query(ctx, "DROP TABLE IF EXISTS by_hand"); err != nil {
		return 0, err
	}
	file := filepath.Join(m.cluster.Dir(), "accounts.csv")
	exported, err := timed(m.lockstep(ctx, "export", m.cluster.Group, "accounts", "--raw", "--out", file))
	if err != nil {
		return 0, err
	}
	// The key comes last, as in pg_dump, which is the fastest way.
	copied, err := timed(exec.CommandContext(ctx, filepath.Join(m.pg.Bin, "psql"), "-X", "-v", "ON_ERROR_STOP=1", m.pg.URL("postgres", "postgres"),
		"-c", "CREATE TABLE by_hand (id text NOT NULL, balance bigint NOT NULL)",
		"-c", `\copy by_hand FROM '`+strings.ReplaceAll(file, "'", "''")+"' CSV HEADER", "-c", "ALTER TABLE by_hand ADD PRIMARY KEY (id)"))
	return exported + copied, err
}

// loadByMirror also returns the largest resident size that it has seen. Linux's own peak of a child
// includes that of its parent.
func (m *mirrorTrial) loadByMirror(ctx context.Context) (seconds, megabytes float64, err error) {
	var said bytes.Buffer
	cmd, began := m.mirror(ctx, "run", "--once"), time.Now()
	cmd.Stderr = &said
	if err := cmd.Start(); err != nil {
		return 0, 0, err
	}
	child := &process.Process{Pid: int32(cmd.Process.Pid)}
	err = await.Beside(ctx, func(ctx context.Context, stop <-chan struct{}) error {
		return await.Repeat(ctx, stop, func() error {
			if memory, err := child.MemoryInfoWithContext(ctx); err == nil { // otherwise it has just ended
				megabytes = max(megabytes, float64(memory.RSS)/1e6)
			}
			await.Sleep(ctx, readEvery)
			return nil
		})
	}, func(context.Context) error {
		err := cmd.Wait()
		seconds = time.Since(began).Seconds()
		return err
	})
	if err != nil {
		err = fmt.Errorf("loading the mirror: %w: %s", err, &said)
	}
	return seconds, megabytes, err
}
