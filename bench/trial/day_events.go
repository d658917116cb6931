package trial

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"lockstep/bench/cluster"
	"lockstep/bench/internal/fault"
	"lockstep/bench/internal/harness"
	"lockstep/bench/load"
	"lockstep/router/client"
)

// dayEvent is an operation or a failure. do returns when it is done, with a description.
type dayEvent struct {
	name string
	do   func(context.Context, *day) (string, error)
}

func (e dayEvent) String() string { return e.name }

// isFault reports whether the event is a failure and not an operator's action.
func (e dayEvent) isFault() bool { return e.name == "kill" || e.name == "night" }

// DayEvents returns the names of the events, in their order.
func DayEvents() []string { return harness.Names(dayEvents()) }

func dayEvents() []dayEvent {
	return []dayEvent{
		{"quiet", doNothing},
		{"create", createSecond},
		{"load", loadSecond},
		{"handover", handOverPrimary},
		{"policy", changePolicy},
		{"task", moveTask},
		{"drain", drainNode},
		{"kill", killThePrimary},
		{"return", restartKilled},
		{"move", moveCopy},
		{"rededicate", rededicate},
		{"remove", removeCopy},
		{"replace", replaceNode},
		{"upgrade", upgradeAll},
		{"delete", deleteSecond},
		{"night", killAllButOne},
		{"morning", restoreCopies},
	}
}

// secondGroup is created on the last nodes, beside the clients' group.
const secondGroup = "evening"

// doNothing does nothing: the other events are compared with it.
func doNothing(context.Context, *day) (string, error) { return "nothing happens", nil }

func createSecond(ctx context.Context, d *day) (string, error) {
	group := client.Group{Name: secondGroup}
	for _, n := range d.cluster.Nodes()[dayNodes-cluster.DefaultNodes:] {
		group.Nodes = append(group.Nodes, n.Name)
	}
	c := d.cluster.Client()
	if _, err := c.CreateGroup(ctx, group); err != nil {
		return "", fmt.Errorf("creating the group %s: %w", secondGroup, err)
	}
	if _, err := c.PutSchema(ctx, secondGroup, []byte(trialSchema), client.SchemaOptions{}); err != nil {
		return "", fmt.Errorf("applying the schema of group %s: %w", secondGroup, err)
	}
	return fmt.Sprintf("group %s created on %v", secondGroup, group.Nodes), nil
}

// loadSecond creates accounts in the second group, as fast as possible.
func loadSecond(ctx context.Context, d *day) (string, error) {
	began := time.Now()
	second, err := load.OpenBank(ctx, d.cluster, load.BankConfig{Group: secondGroup, Accounts: d.Rows, Seed: d.Seed, Progress: d.Progress})
	if err != nil {
		return "", err
	}
	defer second.Close()
	return fmt.Sprintf("%d rows loaded into group %s, %.0f per second", d.Rows, secondGroup, float64(d.Rows)/time.Since(began).Seconds()), nil
}

func handOverPrimary(ctx context.Context, d *day) (string, error) {
	_, next, err := harness.Succession(ctx, d.cluster)
	if err != nil {
		return "", err
	}
	answer, err := d.cluster.Request(ctx, "POST", "/v1/groups/"+d.cluster.Group+"/primary", map[string]string{"node": next})
	if err != nil {
		return "", err
	}
	var h client.Handover
	if err := json.Unmarshal(answer, &h); err != nil {
		return "", fmt.Errorf("reading the answer to a handover: %w: %.300s", err, answer)
	}
	return fmt.Sprintf("%s handed over to %s, transactions waited %.0f ms", h.From, next, h.Pause), nil
}

func killThePrimary(ctx context.Context, d *day) (string, error) {
	n, err := fault.KillPrimary(ctx, d.cluster)
	if err != nil {
		return "", err
	}
	d.away = append(d.away, n)
	next, err := harness.AwaitFailover(ctx, d.cluster, load.RecoveryTime, n.Name)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%s killed (kill -9), %s is the primary", n.Name, next), nil
}

// restartKilled restarts the killed nodes. The new primary brings them up to date, which the
// comparison of the copies then proves.
func restartKilled(ctx context.Context, d *day) (string, error) {
	var names []string
	for _, n := range d.away {
		names = append(names, n.Name)
		if err := d.cluster.Start(n); err != nil {
			return "", err
		}
	}
	d.away = nil
	began := time.Now()
	if err := d.awaitHealthy(ctx); err != nil {
		return "", err
	}
	took := time.Since(began)
	name, err := d.cluster.Primary(ctx)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%s ready after %.1f s, %s is the primary", strings.Join(names, ", "), took.Seconds(), name), nil
}

// upgradeAll restarts the nodes one by one. It waits until each is ready.
func upgradeAll(ctx context.Context, d *day) (string, error) {
	if d.Upgrade != "" {
		d.cluster.SetBinary(d.Upgrade)
	}
	for _, n := range d.cluster.Nodes() {
		d.Progress("upgrade: " + n.Name)
		if err := fault.Restart(d.cluster, n); err != nil {
			return "", err
		}
		if err := d.awaitHealthy(ctx); err != nil {
			return "", fmt.Errorf("restarting %s: %w", n.Name, err)
		}
	}
	return fmt.Sprintf("%d nodes restarted one by one", len(d.cluster.Nodes())), nil
}

// roles counts the available copies of a group by role.
type roles struct {
	data, witnesses int
	unsettled       []string // copies that are neither, with the reason
}

func rolesOf(g client.GroupStatus) (r roles) {
	for _, p := range g.Partitions {
		switch {
		case p.Status != "available":
			r.unsettled = append(r.unsettled, p.Node+" "+p.Role+" "+p.Status)
		case p.Role == "witness":
			r.witnesses++
		case p.Role == "joining":
			r.unsettled = append(r.unsettled, p.Node+" joining")
		default:
			r.data++
		}
	}
	return r
}

// settle waits until the given numbers of complete copies and of witnesses are available. If whole
// is set, there may be no other copies.
func (d *day) settle(ctx context.Context, data, witnesses int, whole bool) error {
	goal := fmt.Sprintf("there are %d copies and %d witnesses", data, witnesses)
	return harness.AwaitGroup(ctx, d.cluster, cluster.StartTime, goal, func(g client.GroupStatus) error {
		r := rolesOf(g)
		if r.data != data || r.witnesses != witnesses || whole && len(r.unsettled) > 0 {
			return fmt.Errorf("there are %d copies and %d witnesses; others: %s", r.data, r.witnesses, strings.Join(r.unsettled, ", "))
		}
		return nil
	})
}

// awaitTolerance waits until the status reports that the group survives the failure of any one member. The
// state of the members isn't enough: a witness that is present may be about to be removed.
func (d *day) awaitTolerance(ctx context.Context) error {
	return harness.AwaitGroup(ctx, d.cluster, cluster.StartTime, "the group tolerates a failure", func(g client.GroupStatus) error {
		if g.Tolerates != nil && *g.Tolerates < 1 {
			return fmt.Errorf("it tolerates %d failures, with the copies %+v", *g.Tolerates, g.Partitions)
		}
		return nil
	})
}

// killAllButOne kills one primary after another until one copy is left. Before each kill, a
// witness has replaced the copy killed before. Transactions must continue to commit.
func killAllButOne(ctx context.Context, d *day) (string, error) {
	var names []string
	for killed := 1; killed < cluster.DefaultNodes; killed++ {
		if err := d.awaitTolerance(ctx); err != nil {
			return "", err
		}
		n, err := fault.KillPrimary(ctx, d.cluster)
		if err != nil {
			return "", err
		}
		d.Progress("night: killing " + n.Name)
		d.away, names = append(d.away, n), append(names, n.Name)
		if err := d.settle(ctx, cluster.DefaultNodes-killed, killed, false); err != nil {
			return "", fmt.Errorf("after %s was killed: %w", n.Name, err)
		}
		if err := d.pool.Gaps.AwaitCommit(ctx, 0); err != nil {
			return "", fmt.Errorf("after a witness took the place of %s: %w", n.Name, err)
		}
	}
	last, err := d.cluster.Primary(ctx)
	return fmt.Sprintf("%s killed in turn and replaced by witnesses; %s has the last copy", strings.Join(names, ", "), last), err
}

// restoreCopies restarts the killed nodes. The witnesses are then removed.
func restoreCopies(ctx context.Context, d *day) (string, error) {
	what, err := restartKilled(ctx, d)
	if err != nil {
		return "", err
	}
	if err := d.settle(ctx, cluster.DefaultNodes, 0, true); err != nil {
		return "", err
	}
	return what + "; the witnesses are gone", nil
}
