package bench

import (
	"context"
	"encoding/json"
	"fmt"
	"strings"
	"time"

	"lockstep/bench/chaos"
	"lockstep/router/client"
)

// dayEvent is an operation or a failure. do returns when it is done, with a description.
type dayEvent struct {
	name string
	do   func(context.Context, *day) (string, error)
}

// isFault reports whether the event is a failure and not an operator's action.
func (e dayEvent) isFault() bool { return e.name == "kill" || e.name == "night" }

// DayEvents returns the names of the events, in their order.
func DayEvents() []string {
	var names []string
	for _, e := range dayEvents() {
		names = append(names, e.name)
	}
	return names
}

func dayEvents() []dayEvent {
	return []dayEvent{
		{"quiet", quietHour},
		{"create", createSecond},
		{"load", loadSecond},
		{"handover", handOverPrimary},
		{"policy", changePolicy},
		{"task", moveTask},
		{"drain", drainNode},
		{"kill", killThePrimary},
		{"return", returnFromDeath},
		{"move", moveCopy},
		{"rededicate", rededicate},
		{"remove", removeCopy},
		{"replace", replaceNode},
		{"upgrade", upgradeAll},
		{"delete", deleteSecond},
		{"night", downToTheLastCopy},
		{"morning", wholeAgain},
	}
}

// secondGroup is created on the last nodes, beside the clients' group.
const secondGroup = "evening"

// quietHour does nothing: the other events are compared with it.
func quietHour(context.Context, *day) (string, error) { return "nothing happens", nil }

func createSecond(ctx context.Context, d *day) (string, error) {
	group := client.Group{Name: secondGroup}
	for _, n := range d.cluster.Nodes()[dayNodes-clusterNodes:] {
		group.Nodes = append(group.Nodes, n.Name)
	}
	c := d.cluster.Client()
	if _, err := c.CreateGroup(ctx, group); err != nil {
		return "", fmt.Errorf("creating the group %s: %w", secondGroup, err)
	}
	if _, err := c.PutSchema(ctx, secondGroup, []byte(chaos.Schema), client.SchemaOptions{}); err != nil {
		return "", fmt.Errorf("applying the schema of group %s: %w", secondGroup, err)
	}
	return fmt.Sprintf("group %s created on %v", secondGroup, group.Nodes), nil
}

// loadSecond creates accounts in the second group, as fast as possible.
func loadSecond(ctx context.Context, d *day) (string, error) {
	began := time.Now()
	second, err := OpenBank(ctx, d.cluster, BankConfig{Group: secondGroup, Accounts: d.Rows, Seed: d.Seed, Progress: d.Progress})
	if err != nil {
		return "", err
	}
	defer second.Close()
	return fmt.Sprintf("%d rows into group %s, %.0f a second", d.Rows, secondGroup, float64(d.Rows)/time.Since(began).Seconds()), nil
}

func handOverPrimary(ctx context.Context, d *day) (string, error) {
	s, err := d.cluster.Client().Status(ctx)
	if err != nil {
		return "", fmt.Errorf("reading the cluster's status: %w", err)
	}
	next, err := successor(s, d.cluster.Group)
	if err != nil {
		return "", err
	}
	answer, err := d.cluster.request(ctx, "POST", "/v1/groups/"+d.cluster.Group+"/primary", map[string]string{"node": next})
	if err != nil {
		return "", err
	}
	var h struct {
		From  string  `json:"from"`
		Pause float64 `json:"pause_ms"`
	}
	if err := json.Unmarshal(answer, &h); err != nil {
		return "", fmt.Errorf("reading the answer to a handover: %w: %.300s", err, answer)
	}
	return fmt.Sprintf("%s handed over to %s, transactions waited %.0f ms", h.From, next, h.Pause), nil
}

func killThePrimary(ctx context.Context, d *day) (string, error) {
	n, err := d.cluster.primaryNode(ctx)
	if err != nil {
		return "", err
	}
	d.away = append(d.away, n)
	d.cluster.Kill(n)
	next, err := d.primary(ctx, n.Name)
	if err != nil {
		return "", err
	}
	return fmt.Sprintf("%s killed (kill -9), %s is the primary", n.Name, next), nil
}

// returnFromDeath restarts the killed nodes. The new primary brings them up to date, which the
// comparison of the copies then proves.
func returnFromDeath(ctx context.Context, d *day) (string, error) {
	var names []string
	for _, n := range d.away {
		names = append(names, n.Name)
		if err := d.cluster.Start(n); err != nil {
			return "", err
		}
	}
	d.away = nil
	began := time.Now()
	if err := d.well(ctx); err != nil {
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
		n.stop()
		if err := d.cluster.Start(n); err != nil {
			return "", err
		}
		if err := d.well(ctx); err != nil {
			return "", fmt.Errorf("restarting %s: %w", n.Name, err)
		}
	}
	return fmt.Sprintf("%d nodes restarted one by one", len(d.cluster.Nodes())), nil
}
