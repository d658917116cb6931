package dev

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/txlog/child"
)

// watch reports unexpected exits of a member and optionally restarts it, until the cluster stops.
func (c *Cluster) watch(m *member) {
	var reported *child.Process
	for {
		p := c.current(m)
		select {
		case <-p.Done:
		case <-c.stopped:
			return
		}
		if !c.lost(m, p) {
			continue // stopping, or already restarted: check again
		}
		if p != reported {
			reported = p
			c.report(m, p)
		}
		if !c.next(m, p) {
			return
		}
	}
}

func (c *Cluster) current(m *member) *child.Process {
	c.mu.Lock()
	defer c.mu.Unlock()
	return m.proc
}

// lost reports whether p exited unexpectedly. It waits for a restart in progress.
func (c *Cluster) lost(m *member, p *child.Process) bool {
	m.turn.Lock()
	defer m.turn.Unlock()
	c.mu.Lock()
	defer c.mu.Unlock()
	return !c.stopping && m.proc == p
}

func (c *Cluster) report(m *member, p *child.Process) {
	text := fmt.Sprintf("%s (process %d) ended: %s", m.name, p.Pid, p.State)
	if !c.o.Restart {
		text += fmt.Sprintf("; start it again with: lockstep dev restart %s --data %s", m.name, c.dir)
	}
	c.o.Notice(text)
}

// next restarts a lost member or waits for its restart. It returns false if the cluster stops.
func (c *Cluster) next(m *member, p *child.Process) bool {
	var due <-chan time.Time // nil without automatic restarts
	if c.o.Restart {
		due = time.After(m.nextPause(p))
	}
	select {
	case <-c.stopped:
		return false
	case <-m.relaunched:
	case <-due:
		c.respawn(m, p)
	}
	return true
}

// nextPause returns the delay before a restart. It grows with each early exit.
func (m *member) nextPause(p *child.Process) time.Duration {
	if time.Since(p.Began) > steadyAfter {
		m.pause = 0
	}
	m.pause = min(max(firstRespawn, 2*m.pause), longestRespawn)
	return m.pause
}

// respawn restarts a lost member, unless that has already happened.
func (c *Cluster) respawn(m *member, p *child.Process) {
	m.turn.Lock()
	defer m.turn.Unlock()
	if c.current(m) != p {
		return
	}
	if err := c.launch(m); err != nil {
		c.o.Notice(fmt.Sprintf("%s could not be started again: %v", m.name, err))
		return
	}
	c.o.Notice(fmt.Sprintf("%s was started again (process %d)", m.name, c.current(m).Pid))
}

// restart stops a member if it runs, starts it, and waits until it is ready.
func (c *Cluster) restart(ctx context.Context, name string) (Node, error) {
	i := slices.IndexFunc(c.members, func(m *member) bool { return m.name == name })
	if i < 0 {
		return Node{}, fmt.Errorf("there is no node %q: the nodes are n1 to n%d", name, len(c.members))
	}
	m := c.members[i]
	m.turn.Lock()
	defer m.turn.Unlock()
	if stop(c.current(m), nil) {
		c.o.Notice(fmt.Sprintf("%s did not stop within %v and was killed", m.name, stopTime))
	}
	if err := c.launch(m); err != nil {
		return Node{}, err
	}
	if err := c.waitReady(ctx, m); err != nil {
		return Node{}, err
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	return m.node(), nil
}
