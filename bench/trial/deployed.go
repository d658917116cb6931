package trial

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"
	"time"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/bench/speed"
	"lockstep/router/client"
)

const (
	deployedTask = "app"
	secondSlot   = deployedTask + "#2"
	// idsLast is a time for which a group surely remembers an id.
	idsLast = 5 * time.Minute
)

// deployedSchema has the procedure of speed.Application. The revisions in the keys make repeated work
// leave a second row.
const deployedSchema = `
tables:
  writes:
    key: [revision]
    columns: {revision: {type: int}, writer: {type: string}, number: {type: int}, epoch: {type: int}}
  starts:
    key: [revision]
    columns: {revision: {type: int}, writer: {type: string}, slot: {type: string}, epoch: {type: int}, version: {type: string}}
  migrations:
    key: [revision]
    columns: {revision: {type: int}, version: {type: string}, time: {type: timestamp}}
procedures:
  write:
    params: {writer: string, number: int, epoch: int}
    steps:
      - insert: {table: writes, row: {revision: tx.revision, writer: params.writer, number: params.number, epoch: params.epoch}}
  start:
    params: {writer: string, slot: string, epoch: int, version: string}
    steps:
      - insert: {table: starts, row: {revision: tx.revision, writer: params.writer, slot: params.slot, epoch: params.epoch, version: params.version}}
  migrate:
    params: {version: string}
    steps:
      - insert: {table: migrations, row: {revision: tx.revision, version: params.version, time: tx.now}}
`

// deployedScript is the program of a version, after the lines that set its name and its flaw. Every
// holder sends the version's migration under the same id, says who it is, and becomes the application.
// Files in the folder show how far it is, and can hold up verify and the health check.
const deployedScript = `
mode=$1 folder=$2 lockstep=$3 me=$version-$LOCKSTEP_SLOT
case $mode in
health) exec test ! -e "$folder/unhealthy-$me";;
verify)
	: >"$folder/verifying-$me"
	while [ -e "$folder/hold-$me" ]; do sleep 0.05; done
	exec test "$flaw" != "$LOCKSTEP_SLOT";;
esac
[ "$flaw" != crash ] || exit 3
call() {
	until "$lockstep" tx "$LOCKSTEP_GROUP" "{\"id\": \"$2\", \"procedure\": \"$1\", \"params\": {\"version\": \"$version\"$3}}"; do sleep 0.2; done
}
writer=holder-$LOCKSTEP_EPOCH-$$
call migrate "migration-$version"
call start "$writer" ", \"writer\": \"$writer\", \"slot\": \"$LOCKSTEP_SLOT\", \"epoch\": $LOCKSTEP_EPOCH"
echo "$LOCKSTEP_EPOCH $LOCKSTEP_TOKEN" >"$folder/token-$writer"
: >"$folder/started-$me"
shift 3
exec "$@" "$folder"
`

// A version is good, crashes at once, or passes in the first slot and fails verify in the second.
const (
	noFlaw     = ""
	crashes    = "crash"
	failsLater = secondSlot
)

// deployedApp is a deployed task with a role and two holders. It has no expect_task step, so only its
// tokens fence it.
type deployedApp struct {
	cluster           *cluster.Cluster
	group             string
	folder            string
	lockstep, program string
	healthyWithin     time.Duration

	versions int // deployed so far
	late     int // writes that were sent with the tokens of holders
	fenced   int // of these, refused ones

	nodeLeft atomic.Bool // a node may have left the cluster, and with it the key of its holders' tokens
}

// shutOut reports whether an error is the refusal that a former holder must get.
func (a *deployedApp) shutOut(err error) bool {
	return client.IsFenced(err) || a.nodeLeft.Load() && client.HasCode(err, "unauthenticated")
}

// deployedRow has the columns of all tables of deployedSchema.
type deployedRow struct {
	Revision, Epoch       uint64
	Number                int
	Writer, Slot, Version string
	Time                  time.Time
}

// prepare creates the folder and the policy. The group must have deployedSchema.
func (a *deployedApp) prepare(ctx context.Context) (err error) {
	if a.folder, err = filepath.Abs(filepath.Join(a.cluster.Dir(), deployedTask)); err != nil {
		return err
	}
	if a.lockstep, err = filepath.Abs(a.cluster.Binary()); err != nil {
		return err
	}
	if _, err := a.cluster.Request(ctx, "PUT", "/v1/policies/two", map[string]any{"policy": "two", "task": deployedTask, "count": 2}); err != nil {
		return fmt.Errorf("asking for two holders: %w", err)
	}
	return os.Mkdir(a.folder, 0o700)
}

func (a *deployedApp) nextVersion() string {
	a.versions++
	return "v" + strconv.Itoa(a.versions)
}

// deploy begins the rollout of a version.
func (a *deployedApp) deploy(ctx context.Context, version, flaw string) (*client.Deployment, error) {
	script := fmt.Sprintf("#!/bin/sh\nversion=%s flaw='%s'%s", version, flaw, deployedScript)
	return a.cluster.Client().Deploy(ctx, deployedTask, client.TaskDefinition{
		"group": a.group, "role": "writer", "healthy_for": "500ms", "healthy_within": a.healthyWithin.String(),
		"run":    []string{"app", "run", a.folder, a.lockstep, a.program, speed.ApplicationCommand},
		"verify": []string{"app", "verify", a.folder},
		"health": map[string]any{"run": []string{"app", "health", a.folder}, "interval": "1s", "timeout": "30s", "failures": 30},
	}, strings.NewReader(script), client.DeployOptions{})
}

// awaitRollout waits until the rollout of a deployment meets a condition.
func (a *deployedApp) awaitRollout(ctx context.Context, d *client.Deployment, goal string, meets func(*client.TaskRollout) bool) (t *client.Task, err error) {
	err = await.Until(ctx, goal, func(ctx context.Context) (err error) {
		if t, err = a.cluster.Client().Task(ctx, a.group, deployedTask); err == nil && (t.Rollout == nil || t.Rollout.To != d.Version || !meets(t.Rollout)) {
			await.Sleep(ctx, 4*await.PollEvery) // each answer asks all holders
			return fmt.Errorf("the rollout is %+v", t.Rollout)
		}
		return err
	})
	return t, err
}

func hasEnded(r *client.TaskRollout) bool {
	return r.Status == client.RolloutDone || r.Status == client.RolloutFailed
}

func (a *deployedApp) rows(ctx context.Context, group, table string) (all []deployedRow, err error) {
	err = cluster.EachRow(ctx, a.cluster, group, table, func(r deployedRow) { all = append(all, r) })
	return all, err
}

// awaitVersion waits until the process of each holder has said that it is a version, and has committed.
func (a *deployedApp) awaitVersion(ctx context.Context, version string) (t *client.Task, err error) {
	err = await.Until(ctx, "both holders commit as "+version, func(ctx context.Context) (err error) {
		if t, err = a.cluster.Client().Task(ctx, a.group, deployedTask); err != nil {
			return err
		}
		starts, err := a.rows(ctx, a.group, "starts")
		if err != nil || len(t.Holders) != 2 {
			return cmp.Or(err, fmt.Errorf("the holders are %+v", t.Holders))
		}
		for _, h := range t.Holders {
			if h.Execution == nil {
				return fmt.Errorf("%s has no process", h.Slot)
			}
			writer := fmt.Sprintf("holder-%d-%d", h.Epoch, h.Execution.PID)
			if i := slices.IndexFunc(starts, func(r deployedRow) bool { return r.Writer == writer }); i < 0 {
				return fmt.Errorf("%s has not said what it runs: %+v", h.Slot, h.Execution)
			} else if starts[i].Version != version {
				return fmt.Errorf("%s runs %s", h.Slot, starts[i].Version)
			}
			if notes, err := os.Stat(filepath.Join(a.folder, writer)); err != nil || notes.Size() == 0 {
				return fmt.Errorf("%s has not committed", h.Slot)
			}
		}
		return nil
	})
	return t, err
}

// tokens returns the token of each epoch in which a holder has started.
func (a *deployedApp) tokens() (map[uint64]string, error) {
	all := map[uint64]string{}
	entries, err := os.ReadDir(a.folder)
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), "token-") {
			continue
		}
		text, failed := os.ReadFile(filepath.Join(a.folder, e.Name()))
		var epoch uint64
		var token string
		if _, unwritten := fmt.Sscan(string(text), &epoch, &token); unwritten == nil {
			all[epoch] = token
		}
		err = errors.Join(err, failed)
	}
	return all, err
}

// writeAs writes with a holder's token. A killed node takes its holders with it, so without this
// hardly anything would try a late write.
func (a *deployedApp) writeAs(ctx context.Context, group string, epoch uint64, token string) error {
	secure, _ := a.cluster.Credentials()
	cl, err := client.New(client.Config{Servers: a.cluster.Servers(), TLS: secure, Token: token, Timeout: listPatience, DialPatience: -1})
	if err != nil {
		return err
	}
	defer cl.Close()
	a.late++
	_, err = cl.Transact(ctx, group, fmt.Appendf(nil, `{"procedure":"write","params":{"writer":"late-%d","number":0,"epoch":%d}}`, a.late, epoch), "")
	if client.IsFenced(err) {
		a.fenced++
	}
	return err
}

// tryTokens writes with the tokens of all epochs. Those of the task's holders must work, and no other.
func (a *deployedApp) tryTokens(ctx context.Context, t *client.Task) error {
	tokens, err := a.tokens()
	for epoch, token := range tokens {
		holds := slices.ContainsFunc(t.Holders, func(h client.TaskHolder) bool { return h.Epoch == epoch })
		if got := a.writeAs(ctx, a.group, epoch, token); holds && got != nil || !holds && !a.shutOut(got) {
			err = errors.Join(err, fmt.Errorf("a write with the token of epoch %d (still held: %v) has the error %v", epoch, holds, got))
		}
	}
	return err
}

// checkRows reads the tables and checks them. It reads starts last, so that it has all writers.
func (a *deployedApp) checkRows(ctx context.Context) (check.Results, error) {
	rows := map[string][]deployedRow{}
	for _, table := range []string{"writes", "migrations", "starts"} {
		var err error
		if rows[table], err = a.rows(ctx, a.group, table); err != nil {
			return nil, err
		}
	}
	return check.Results{checkDeployedOnce(rows), checkDeployedFenced(rows, a.fenced)}, nil
}

// checkDeployedOnce checks that each process's writes have no gap and no repeat, and that each version
// has one migration, although all its holders send it.
func checkDeployedOnce(rows map[string][]deployedRow) check.Result {
	var f check.Finding
	next, migrated := map[string]int{}, map[string]time.Time{}
	for _, w := range rows["writes"] {
		if w.Number != next[w.Writer] {
			f.Add("%s has write %d in the place of %d", w.Writer, w.Number, next[w.Writer])
		}
		next[w.Writer] = w.Number + 1
	}
	for _, m := range rows["migrations"] {
		// A clock that jumps ahead makes the group forget ids.
		if before, again := migrated[m.Version]; again && m.Time.Sub(before) < idsLast {
			f.Add("the migration of %s was executed again at revision %d", m.Version, m.Revision)
		}
		migrated[m.Version] = m.Time
	}
	for _, s := range rows["starts"] {
		if _, found := migrated[s.Version]; !found {
			f.Add("the migration of %s was acknowledged to %s, but has no row", s.Version, s.Writer)
		}
	}
	if len(rows["writes"]) == 0 || len(rows["starts"]) <= len(migrated) {
		f.Add("nothing was written, or no migration was repeated")
	}
	return f.Result("deployed_once", "%d writes; %d starts sent %d migrations", len(rows["writes"]), len(rows["starts"]), len(migrated))
}

// checkDeployedFenced checks that no write follows the start of a later holder of its slot, and that no
// two versions have had the same token.
func checkDeployedFenced(rows map[string][]deployedRow, fenced int) check.Result {
	var f check.Finding
	ended := map[uint64]uint64{}
	for _, s := range rows["starts"] {
		for _, later := range rows["starts"] {
			if later.Epoch == s.Epoch && later.Version > s.Version {
				f.Add("%s and %s have both run under epoch %d", s.Version, later.Version, s.Epoch)
			}
			if later.Slot == s.Slot && later.Epoch > s.Epoch {
				ended[s.Epoch] = min(later.Revision, cmp.Or(ended[s.Epoch], later.Revision))
			}
		}
	}
	for _, w := range slices.Concat(rows["starts"], rows["writes"]) {
		if end, has := ended[w.Epoch]; has && w.Revision > end {
			f.Add("%s of epoch %d wrote at revision %d, but its successor had started at %d", w.Writer, w.Epoch, w.Revision, end)
		}
	}
	return f.Result("deployed_fenced", "%d former holders; %d writes with their tokens were refused", len(ended), fenced)
}
