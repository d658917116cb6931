package simulation

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/commands/backup"
	"lockstep/cmd/lockstep/commands/cluster"
	"lockstep/cmd/lockstep/commands/services"
	"lockstep/router/api"
	"lockstep/router/client"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/simkit"
)

const (
	catalogName = catalog.SystemGroup
	// patience outlasts two of the longest outages, and the repairs after them.
	patience       = 5 * time.Minute
	commandTimeout = 20 * time.Second
	lookEvery      = 500 * time.Millisecond
)

// operator sees the cluster only through commands and requests. Beyond that, it knows the fate of each machine,
// and the error with which a node has ended.
type operator struct {
	*life
	host       *simkit.Host
	whims      dice // for choices whose number depends on timing
	successors map[*machine]*machine
	forks      int
}

func newOperator(l *life) *operator {
	return &operator{life: l, host: l.network.Host(l.network.NewMachine()), whims: l.dice.fork(), successors: map[*machine]*machine{}}
}

// servers returns the machines to ask, in any order.
func (o *operator) servers() []*machine { return shuffled(o.whims, o.machinesThatAre(inService)) }

// run runs a command of the real command line, and returns its output.
func (o *operator) run(line string) ([]byte, error) { return o.runAt(o.servers(), line) }

func (o *operator) runAt(servers []*machine, line string) ([]byte, error) {
	var out, errs bytes.Buffer
	app := cli.New(strings.NewReader(""), &out, &errs)
	app.Transport = o.host.Transport()
	args := append(strings.Fields(line), "--server", strings.Join(httpAddresses(servers), ","), "--timeout", commandTimeout.String())

	o.tell("$ lockstep %s   # at %s", line, servers[0])
	var code int
	o.await(func() { code = app.Execute(commands(app), args) })
	fmt.Print(errs.String() + out.String())
	o.searchAbroad("lockstep " + line)
	if code == cli.ExitDone {
		return out.Bytes(), nil
	}
	_, reason, _ := strings.Cut(errs.String(), "lockstep: ")
	err := fmt.Errorf("lockstep %s exits with %d: %s", line, code, strings.TrimSpace(reason))
	o.tell("%v", err)
	if code == cli.ExitUsage {
		o.fail(err)
	}
	return nil, err
}

func commands(app *cli.App) *cobra.Command {
	root := &cobra.Command{Use: "lockstep"}
	root.AddGroup(&cobra.Group{ID: cli.SectionUse}, &cobra.Group{ID: cli.SectionOperate})
	root.AddCommand(slices.Concat(cluster.Commands(app), backup.Commands(app), services.Commands(app))...)
	for _, c := range root.Commands() {
		if c.Name() == "cluster" {
			c.AddCommand(backup.ClusterCommands(app)...)
		}
	}
	return root
}

// try runs a command that a fault may interrupt. The status must then say how to go on.
func (o *operator) try(line string) { _, _ = o.run(line) }

// insist repeats a command until it succeeds.
func (o *operator) insist(line string) {
	o.until("a command succeeds", func() error {
		_, err := o.run(line)
		return err
	})
}

// show decodes the output of a command.
func (o *operator) show(line string, into any) error {
	out, err := o.run(line + " -o json")
	if err != nil {
		return err
	}
	return json.Unmarshal(out, into)
}

func (o *operator) request(send func(context.Context, *client.Client) error) error {
	return o.requestAt(o.servers(), commandTimeout, send)
}

func (o *operator) requestAt(servers []*machine, timeout time.Duration, send func(context.Context, *client.Client) error) (err error) {
	c := o.newClient(servers)
	defer c.Close()
	ctx, cancel := context.WithTimeout(context.Background(), timeout)
	defer cancel()
	o.await(func() { err = send(ctx, c) })
	return err
}

func (o *operator) statusAt(m *machine) (*api.ClusterStatus, error) {
	if !m.isRunning() {
		return nil, errors.New("it is down")
	}
	s := new(api.ClusterStatus)
	return s, o.requestAt([]*machine{m}, 2*time.Second, func(ctx context.Context, c *client.Client) error {
		answer, err := c.Status(ctx)
		if err != nil {
			return err
		}
		return json.Unmarshal(answer.Raw, s)
	})
}

// status, backup and sites are for a healthy cluster.
func (o *operator) status() *api.ClusterStatus {
	s, err := o.statusAt(o.servers()[0])
	o.must(err)
	return s
}

func (o *operator) backup() *api.ClusterBackup { return o.status().Backup }

func (o *operator) sites() (s api.SiteStatus) {
	o.must(o.show("site status", &s))
	return s
}

func (o *operator) until(goal string, check func() error) { o.within(patience, goal, check) }

// within follows the remedies until a check passes.
func (o *operator) within(limit time.Duration, goal string, check func() error) {
	for deadline := time.Now().Add(limit); ; o.pause(lookEvery) {
		err := check()
		if err == nil {
			return
		}
		if time.Now().After(deadline) {
			o.printStatuses()
			o.fail(fmt.Errorf("waited %s until %s: %w", limit, goal, err))
		}
		o.tendEndedNodes()
		o.followStatus()
	}
}

func (o *operator) printStatuses() {
	for _, m := range o.machinesThatAre(inService) {
		s, err := o.statusAt(m)
		text, _ := json.Marshal(s) // it was just decoded
		fmt.Printf("status at %s: %s %v\n", m, text, err)
	}
}
