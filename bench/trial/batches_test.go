package trial

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/shirou/gopsutil/v4/process"

	"lockstep/bench/await"
	"lockstep/bench/benchtest"
	"lockstep/bench/cluster"
	"lockstep/bench/internal/fault"
	"lockstep/router/client"
)

var batchRows = flag.Int("batches.rows", 5000, "the number of rows that an UPDATE changes in batches")

const (
	// The run without kills counts in n, the one with kills in m.
	countersSchema = `tables: {counters: {key: [id], columns: {id: {type: int}, n: {type: int}, m: {type: int}}}}`
	batchKills     = 3
	// leastBatches makes a run over few rows last long enough to be interrupted.
	leastBatches = 500
)

// batchTrial changes a table with the command, on real nodes.
type batchTrial struct {
	*testing.T
	cluster *cluster.Cluster
}

// The figures depend on the machine, so they are only logged.
func TestSlowBatchesChangeEachRowOnce(t *testing.T) {
	binary := benchtest.Program(t)
	ctx := t.Context() // a million rows may need longer than benchtest.Context allows
	c, err := cluster.Open(ctx, cluster.Config{Binary: binary, Dir: benchtest.Folder(t), Group: "bench", Schema: countersSchema})
	if err != nil {
		t.Fatal(err)
	}
	b := batchTrial{t, c}
	defer func() { b.must(errors.Join(c.Fault(), c.Close(t.Failed()))) }()
	rows, file := []byte("id,n,m\n"), filepath.Join(c.Dir(), "counters.csv")
	for id := range *batchRows {
		rows = fmt.Appendf(rows, "%d,0,0\n", id)
	}
	b.must(os.WriteFile(file, rows, 0o600))
	imported := b.measure("import", b.command("import", c.Group, "counters", file))
	updated := b.measure("update", b.update("n"))
	t.Logf("the update has %.2f of the import's speed; the goal is 0.5", imported/updated)

	size := "--batch=" + strconv.Itoa(max(1, min(*batchRows/leastBatches, client.MaxSQLBatchRows)))
	for kill := range batchKills {
		b.interrupt(b.update("m", size), kill)
	}
	// On a very busy machine, an interrupted command may have finished the run.
	if said, err := b.update("m").CombinedOutput(); err != nil && !bytes.Contains(said, []byte("Add --again")) {
		t.Fatalf("%v: %s", err, said)
	}
	if said, err := b.update("m").CombinedOutput(); err == nil || !bytes.Contains(said, []byte("Add --again")) {
		t.Fatalf("a repetition must fail, and change nothing: %v: %s", err, said)
	}
	count := 0
	b.must(cluster.EachRow(ctx, c, c.Group, "counters", func(r struct{ ID, N, M int }) {
		if count++; r.N != 1 || r.M != 1 {
			t.Fatalf("row %d changed %d times without kills, and %d times with them", r.ID, r.N, r.M)
		}
	}))
	copies, err := c.CheckCopies(ctx, c.Group)
	if b.must(errors.Join(err, copies.Failure())); count != *batchRows {
		t.Errorf("there are %d of %d rows", count, *batchRows)
	}
}

func (b batchTrial) must(err error) {
	b.Helper()
	if err != nil {
		b.Fatal(err)
	}
}

func (b batchTrial) command(args ...string) *exec.Cmd {
	cmd := exec.CommandContext(b.Context(), b.cluster.Binary(), args...)
	cmd.Env = b.cluster.Environment(b.cluster.Servers()...)
	return cmd
}

func (b batchTrial) update(column string, flags ...string) *exec.Cmd {
	return b.command(append([]string{"sql", b.cluster.Group, "--write", "--batches", "--yes", fmt.Sprintf("update counters set %s = %[1]s + 1", column)}, flags...)...)
}

// measure runs a command, and logs its time and the largest resident sizes that it has seen.
func (b batchTrial) measure(what string, cmd *exec.Cmd) (seconds float64) {
	var said bytes.Buffer
	cmd.Stderr = &said
	began := time.Now()
	b.must(cmd.Start())
	pids := []int{cmd.Process.Pid}
	for _, n := range b.cluster.Nodes() {
		pids = append(pids, n.PID())
	}
	megabytes := make([]uint64, len(pids))
	err := await.Beside(b.Context(), func(ctx context.Context, stop <-chan struct{}) error {
		return await.Repeat(ctx, stop, func() error {
			for i, pid := range pids {
				if memory, err := (&process.Process{Pid: int32(pid)}).MemoryInfoWithContext(ctx); err == nil { // otherwise it has just ended
					megabytes[i] = max(megabytes[i], memory.RSS/1e6)
				}
			}
			return nil
		})
	}, func(context.Context) error {
		err := cmd.Wait()
		seconds = time.Since(began).Seconds()
		return err
	})
	if err != nil {
		b.Fatalf("%s: %v: %s", cmd, err, &said)
	}
	b.Logf("%s of %d rows: %.2f s; peak memory: the command %d MB, a node %d MB", what, *batchRows, seconds, megabytes[0], slices.Max(megabytes[1:]))
	return seconds
}

// interrupt kills the primary and then the command. Every other time, the command must first get past
// the failover.
func (b batchTrial) interrupt(cmd *exec.Cmd, kill int) {
	var said bytes.Buffer
	cmd.Stderr = &said
	b.must(cmd.Start())
	ctx, ended := context.WithCancelCause(b.Context())
	go func() {
		err := cmd.Wait()
		ended(fmt.Errorf("the command has ended (%v): %s", err, &said))
	}()
	// reach waits until the run is at a mark. They lie in the table's first half, so the kills come in time.
	reach := func(mark int) {
		key := []string{strconv.Itoa(mark * *batchRows / (4 * batchKills))}
		err := await.Until(ctx, "the run reaches row "+key[0], func(ctx context.Context) error {
			var r struct{ M int }
			row, _, err := b.cluster.Client().Row(ctx, b.cluster.Group, "counters", key, client.ReadOptions{})
			if err == nil && (json.Unmarshal(row, &r) != nil || r.M == 0) {
				err = fmt.Errorf("the row is %s", row)
			}
			return err
		})
		if err != nil && (cmd.ProcessState == nil || !cmd.ProcessState.Success() && !strings.Contains(said.String(), "Add --again")) {
			b.Fatal(err, context.Cause(ctx))
		}
	}
	reach(2*kill + 1)
	_, err := fault.KillPrimary(b.Context(), b.cluster)
	if b.must(err); kill%2 == 1 {
		reach(2*kill + 2)
	}
	_ = cmd.Process.Kill() // on a very busy machine, a later run may have finished
	<-ctx.Done()
	if b.Logf("kill %d: %v", kill+1, cmd.ProcessState); kill == 0 && cmd.ProcessState.Success() {
		b.Error("the run has ended before the first kill")
	}
	b.must(fault.Recover(b.Context(), b.cluster))
}
