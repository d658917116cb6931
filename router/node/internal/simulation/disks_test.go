package simulation

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/router/api"
	"lockstep/router/client"
)

const (
	diskBytes = 100 << 30
	// freeWhenFull is far below the space that a node keeps for its catalog.
	freeWhenFull = 16 << 20
)

// disk is what the node measures. Its writes never fail.
func (m *machine) disk(context.Context, string) (free, total uint64, err error) {
	if m.diskIsFull.Load() {
		return freeWhenFull, diskBytes, nil
	}
	return diskBytes / 2, diskBytes, nil
}

// fillDisk lets another program take a voter's disk for a while. The node must take no new copy, and the groups must go on.
func (l *life) fillDisk() {
	o := l.operator
	m := pick(l.dice, l.voters(o.status(), pick(l.dice, groups)))
	l.tell("the disk of %s is full", m)
	m.diskIsFull.Store(true)
	o.until("the status shows the full disk of "+m.name, o.everyStatus(func(s *api.ClusterStatus) error {
		if !slices.ContainsFunc(s.Nodes, func(n api.NodeStatus) bool { return n.Name == m.name && n.DiskLow }) {
			return errors.New("it has room")
		}
		return nil
	}))
	o.wantRefusal("a new group on the full disk of "+m.name, "no_room", func(ctx context.Context, c *client.Client) error {
		_, err := c.CreateGroup(ctx, client.Group{Name: "crowded", Nodes: []string{m.name}, OverrulePolicy: true})
		return err
	})
	for _, group := range groups {
		l.eraser.execute(group, writeRow, "beside a full disk")
	}
	length := l.dice.between(2*time.Second, 10*time.Second)
	l.amidFewFaults(func() { l.pause(length) })
	l.tell("the disk of %s has room again", m)
	m.diskIsFull.Store(false)
}

// exceedQuota fills a group until it refuses a row. A deletion must still work, and all copies must have decided alike.
func (e *eraser) exceedQuota(group string) {
	const rowsPerLook = 20
	id := func(row int) string { return fmt.Sprint(strings.Repeat("x", 100), row) }
	rows := 0
	e.insist("group settings " + group + " quota=8KiB")
	e.until("the quota of "+group+" refuses a row", func() error {
		return e.request(func(ctx context.Context, c *client.Client) error {
			for range rowsPerLook {
				_, err := c.Execute(ctx, group, []client.Statement{{SQL: writeRow, Params: []any{id(rows)}}}, "")
				switch {
				case client.HasCode(err, "group_full"):
					return nil
				case err != nil:
					return err
				}
				rows++
			}
			return fmt.Errorf("it has taken %d rows", rows)
		})
	})
	e.execute(group, "delete from writes where id = ?", id(0))
	e.insist("verify " + group)
	e.insist("group settings " + group + " quota=none")
}
