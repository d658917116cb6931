package speed

import (
	"bytes"
	"context"
	"encoding/json"
	"fmt"
	"math"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/load"
	"lockstep/bench/record"
	"lockstep/bench/stats"
	"lockstep/testdata/bank"
)

// programGrace is how long a load program may take beyond its warm-up and its measurement.
const programGrace = time.Minute

// programSlack is how far a program's measured time may always be from --duration. On a busy machine,
// a tenth of a short one is too little.
const programSlack = 500 * time.Millisecond

// programFigures is the line that a load program prints.
type programFigures struct {
	Committed int64   `json:"committed"`
	Reads     int64   `json:"reads"`
	Aborted   int64   `json:"aborted"`
	Seconds   float64 `json:"seconds"`
	P50       float64 `json:"p50_ms"`
	P99       float64 `json:"p99_ms"`
	CPU       float64 `json:"cpu_seconds"`

	totalCPU time.Duration // with its start and warm-up
}

// runProgram creates accounts, lets a load program make transfers or reads, and checks the data. Only the
// program sees the outcomes, so there are fewer checks than in other runs.
func (cfg *ThroughputConfig) runProgram(ctx context.Context, c *cluster.Cluster) (*Throughput, error) {
	group := cfg.Cluster.Group
	if _, err := c.EnsureGroup(ctx, group, bank.Schema); err != nil {
		return nil, err
	}
	accounts, err := load.OpenBank(ctx, c, load.BankConfig{Group: group, Accounts: cfg.Size, Bulk: true, Progress: cfg.Progress})
	if err != nil {
		return nil, err
	}
	defer accounts.Close()
	result := cfg.result(&workloadRun{course: record.NewCourse()})
	first, err := accounts.Revision(ctx)
	if err != nil {
		return nil, err
	}
	before, err := readUsage(ctx, c)
	if err != nil {
		return nil, err
	}
	cfg.Progress("running " + cfg.clientName())
	told, err := cfg.callProgram(ctx, c.Servers(), strings.TrimSuffix(accounts.Account(0), "0"))
	if err != nil {
		return nil, fmt.Errorf("%s: %w", cfg.clientName(), err)
	}
	after, err := readUsage(ctx, c)
	if err != nil {
		return nil, err
	}
	last, err := accounts.Revision(ctx)
	if err != nil {
		return nil, err
	}
	if result.Checks, err = accounts.AuditUnseen(ctx); err != nil {
		return nil, err
	}
	done, all, counted := told.Committed, last-first, told.check(last-first)
	if cfg.kind.Reads {
		done, all, counted = told.Reads, 0, told.checkReads() // the reads of the warm-up are unknown
	}
	result.Checks = append(result.Checks, counted)
	if err := result.Checks.Failure(); err != nil {
		return result, err
	}
	rate := float64(done) / told.Seconds
	result.Figures = stats.Figures{PerSecond: &rate, P50: &told.P50, P99: &told.P99}
	result.ClientCPU = told.CPU * 1e6 / float64(done)
	if cfg.kind.Reads {
		result.Reads = &rate
	}
	if told.Aborted > 0 {
		result.Aborted["any"] = told.Aborted
	}
	after.processes[len(after.processes)-1].seconds += told.totalCPU.Seconds() // it generates the load for bench
	result.Processes, result.Notes = after.since(before)
	result.Notes = append(result.Notes, "bench can't see a program's retries and errors")
	result.Cost = after.costSince(before, float64(all))
	return result, nil
}

// callProgram runs the load program to its end. An account's id is the prefix and its number.
func (cfg *ThroughputConfig) callProgram(ctx context.Context, servers []string, prefix string) (told programFigures, err error) {
	limit := cfg.Warmup + cfg.Duration + programGrace
	ctx, cancel := context.WithTimeoutCause(ctx, limit, fmt.Errorf("it did not end within %v", limit))
	defer cancel()
	cmd := exec.CommandContext(ctx, cfg.Program[0], slices.Concat(cfg.Program[1:], []string{
		"--servers", strings.Join(servers, ","), "--group", cfg.Cluster.Group, "--accounts", strconv.Itoa(cfg.Size), "--prefix", prefix,
		"--callers", strconv.Itoa(cfg.Connections), "--warmup", fmt.Sprint(cfg.Warmup.Seconds()), "--duration", fmt.Sprint(cfg.Duration.Seconds()),
	})...)
	if cfg.kind.Reads {
		cmd.Args = append(cmd.Args, "--read", strconv.Itoa(load.FirstBalance))
	}
	var complaints bytes.Buffer
	cmd.Stderr, cmd.WaitDelay = &complaints, time.Second
	out, err := cmd.Output()
	slack := max(cfg.Duration/10, programSlack)
	switch {
	case ctx.Err() != nil:
		return told, context.Cause(ctx)
	case err != nil:
		return told, fmt.Errorf("%w: %.2000s", err, bytes.TrimSpace(complaints.Bytes()))
	case json.Unmarshal(out, &told) != nil || told.Seconds <= 0:
		return told, fmt.Errorf("it printed %.200q: it must print one JSON object with committed and aborted (or reads), seconds, p50_ms, p99_ms and cpu_seconds", out)
	case math.Abs(told.Seconds-cfg.Duration.Seconds()) > slack.Seconds():
		return told, fmt.Errorf("it measured %.3g seconds: that must be within %v of --duration %v", told.Seconds, slack, cfg.Duration)
	}
	told.totalCPU = cmd.ProcessState.UserTime() + cmd.ProcessState.SystemTime()
	return told, nil
}

// check checks that the program counts no more transfers than the group has executed.
func (p programFigures) check(executed uint64) check.Result {
	var f check.Finding
	told := p.Committed + p.Aborted
	switch {
	case p.Committed <= 0:
		f.Add("no transfer committed")
	case told > int64(executed):
		f.Add("the program counts %d transfers, but the group has executed %d", told, executed)
	}
	return f.Result("transfers_executed", "%d measured, %d with the warm-up", told, executed)
}

// checkReads checks that the program has read. It checks each row itself, and fails if one is wrong.
func (p programFigures) checkReads() check.Result {
	var f check.Finding
	if p.Reads <= 0 {
		f.Add("the program counts no reads: with --read it must read accounts, and print their number as reads")
	}
	return f.Result("reads_answered", "%d measured; the program checks each row", p.Reads)
}
