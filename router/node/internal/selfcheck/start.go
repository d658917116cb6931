package selfcheck

import (
	"context"
	"encoding/json"
	"errors"
	"maps"
	"slices"
	"sync"

	"lockstep/router/node/datadir"
	"lockstep/router/node/service"
	"lockstep/txlog/peer"
)

// OpenFolder opens the data folder.
func (c *Checker) OpenFolder() (_ *datadir.Dir, err error) {
	code := c.cfg.AcceptLoss
	if code != "" && (code != datadir.LossCode(c.cfg.Data) || !c.maySalvage()) {
		c.cfg.Log.Warn("accept_loss has no effect, because its code is used up or belongs to another folder, or the node may have peers: remove it")
		code = ""
	}
	if code != "" {
		c.dir, c.kept, err = datadir.OpenDamaged(c.cfg.Data, c.cfg.Name, code)
	} else if c.dir, err = datadir.Open(c.cfg.Data, c.cfg.Name); err == nil {
		err = c.dir.CheckFiles()
	}
	if c.dir == nil {
		return nil, err
	}
	if c.dir.RunsDamage != nil {
		c.cfg.Log.Warn("runs.json is damaged, and is made again from the log and the catalog", "error", c.dir.RunsDamage)
	}
	c.peers, c.cluster = maps.Clone(c.dir.Runs().Peers), c.dir.Identity.Cluster
	return c.dir, err
}

// BeforeJoining asks at every address that the node has or is told whether it may act under its id.
// It doesn't wait for silent nodes.
func (c *Checker) BeforeJoining(ctx context.Context) error {
	if !c.dir.Identity.Member {
		return nil
	}
	var asked []string
	m := c.introduction()
	m.Address = c.cfg.Raft
	for range 2 { // the known addresses, and those that the nodes there have
		next := slices.DeleteFunc(c.addresses(), func(addr string) bool { return slices.Contains(asked, addr) })
		asked = append(asked, next...)
		for addr, a := range c.visit(ctx, next, m) {
			if a.Node == c.Self.ID && a.Session != c.Self.Session {
				return c.clone(addr) // its folder may be old too, but the node needs no replacement
			}
			c.present[addr] = a
			c.mu.Lock()
			for _, addr := range a.Addresses {
				c.addLead(addr)
			}
			c.mu.Unlock()
		}
	}
	return c.askWitnesses()
}

// askWitnesses compares the folder with the answers at the start.
func (c *Checker) askWitnesses() error {
	for _, a := range c.present {
		if c.lacks(a.Mark) {
			return c.oldFolder(a.Name)
		}
	}
	return nil
}

// lacks reports whether the folder never reached a mark. One without marks can't tell before its logs are open.
func (c *Checker) lacks(m datadir.Mark) bool {
	knows := c.knowsPast.Load()
	past := c.dir.Runs().Past
	return (knows || len(past.Marks) > 0) && !past.Has(m)
}

// MayBeEmptyMember implements join.Strangers. Such a node is alone in its cluster, at a member's address.
// Silence proves nothing, because it may just have stopped. The joiner asks again until this node is ready.
func (c *Checker) MayBeEmptyMember(addr string) bool {
	peers := slices.Collect(maps.Values(c.members()))
	if len(peers) == 0 {
		return false
	}
	a, err := c.ask(c.Self.Ctx, addr, c.introduction())
	if err != nil {
		return !errors.Is(err, peer.ErrUnknownService) // an earlier version will never tell
	}
	return slices.ContainsFunc(peers, func(p datadir.Peer) bool { return p.Address == a.AloneAt })
}

// ask sends a message as a visitor.
func (c *Checker) ask(ctx context.Context, addr string, m message) (a answer, err error) {
	ctx, cancel := context.WithTimeout(ctx, c.askWait())
	defer cancel()
	raw, _ := json.Marshal(m) // it has only texts and numbers
	if raw, err = peer.VisitThrough(ctx, c.cfg.Sockets, c.certificates, addr, service.Runs, raw); err == nil {
		err = json.Unmarshal(raw, &a)
	}
	return a, err
}

// visit sends a message to some addresses at once, and returns the answers by address.
func (c *Checker) visit(ctx context.Context, addresses []string, m message) map[string]answer {
	var (
		mu     sync.Mutex
		visits sync.WaitGroup
	)
	answers, peers := map[string]answer{}, c.knownPeers()
	for _, addr := range addresses {
		m := m
		for id, p := range peers {
			if p.Address == addr && m.Address != "" {
				m.To = id
			}
		}
		visits.Go(func() {
			if a, err := c.ask(ctx, addr, m); err == nil {
				mu.Lock()
				defer mu.Unlock()
				answers[addr] = a
			}
		})
	}
	visits.Wait()
	return answers
}

// OpenLogs opens the logs and begins this run. The nodes that answer know of it before any replica votes.
func (c *Checker) OpenLogs(ctx context.Context) error {
	c.first = c.dir.Identity.First
	if c.kept != "" {
		return c.salvage(ctx)
	}
	if err := c.Replicas.OpenLogs(); err != nil {
		return err
	}
	if err := c.recallPast(); err != nil {
		return err
	}
	c.knowsPast.Store(true)
	if err := c.askWitnesses(); err != nil {
		return err
	}
	if err := c.step(true); err != nil {
		return err
	}
	c.visit(ctx, slices.Collect(maps.Keys(c.present)), c.introduction())
	return nil
}

// recallPast replaces lost runs. The log has the last step, so an old folder still shows.
func (c *Checker) recallPast() error {
	c.saving.Lock()
	defer c.saving.Unlock()
	r := *c.dir.Runs()
	if len(r.Marks) > 0 {
		return nil
	}
	sealed, err := c.Replicas.Logs().Sealed()
	if err != nil || sealed == 0 {
		return err
	}
	c.Self.Log.Warn("runs.json is missing or damaged; the node continues from the step in its log", "step", sealed)
	r.Since = sealed + 1
	return c.dir.SaveRuns(r)
}
