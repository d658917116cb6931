package selfcheck

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"lockstep/engine/store"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/datadir"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/monitor"
	"lockstep/router/node/timing"
	"lockstep/txlog"
	"lockstep/txlog/peer"
)

const (
	// maxCauseBytes limits each text of a cause.
	maxCauseBytes = 1000
	// callerMemory is how long a stranger's call counts. Nodes of earlier versions pause for five seconds.
	callerMemory = 10 * time.Second

	recoverAll = "lockstep group recover for system and then for each group that lockstep status names"
)

// damage lists the errors that say that the folder can't be trusted, and name no remedy.
var damage = [...]error{datadir.ErrDamaged, datadir.ErrLost, store.ErrCorrupt, txlog.ErrDamaged, txlog.ErrForeignData}

// accident is an error with its remedy.
type accident struct {
	error
	remedy string
	quiet  bool // the other nodes aren't told
}

func (a *accident) Error() string { return a.error.Error() + ". " + a.remedy }
func (a *accident) Unwrap() error { return a.error }

func unusable(remedy, format string, args ...any) *accident {
	return &accident{error: fmt.Errorf("%w: %s", datadir.ErrUnusable, fmt.Sprintf(format, args...)), remedy: remedy}
}

func (c *Checker) oldFolder(witness string) *accident {
	remedy := c.replace()
	if len(c.knownPeers()) != 1 {
		remedy += ". If most nodes were put back to old copies, first run " + recoverAll + ", on a node that starts"
	}
	return unusable(remedy, "%s is an old copy: %s remembers a later state of this node, with votes and entries that the folder lacks", c.cfg.Data, witness)
}

func (c *Checker) clone(original string) error {
	a := unusable("Leave that node running. For one more node, give this one an empty folder and another name", "%s is a clone: node %s is running at %s", c.cfg.Data, c.cfg.Name, original)
	a.quiet = true
	return a
}

func (c *Checker) emptyFolder(caller string) error {
	return unusable(replaceLost(caller)+". If that cluster is gone, stop the node at "+caller+" instead, and start this one again",
		"%s has no groups, but the node at %s expects a member of its cluster at this address, so this node runs no second cluster", c.cfg.Data, caller)
}

func replaceLost(member string) string {
	return "Mount the node's own data folder. If that is lost, start it with a new, empty one and --replace --join " + member + ", without --bootstrap"
}

// replace returns the remedy for a node with peers.
func (c *Checker) replace() string {
	remedy, peers := txlog.ReplaceNode, c.knownPeers()
	var members []string
	for _, id := range slices.Sorted(maps.Keys(peers)) {
		members = append(members, peers[id].Address)
	}
	if len(c.cfg.Join) == 0 && len(members) == 0 {
		remedy += ". Give it --join with the raft address of another node in place of --bootstrap"
	} else if len(c.cfg.Join) == 0 {
		remedy += ". Give it --join " + strings.Join(members[:min(len(members), 3)], ",") + " in place of --bootstrap"
	}
	if len(peers) == 1 {
		remedy += ". The other node has no majority alone, so first run " + recoverAll + ", on that node"
	}
	return remedy
}

// remedy returns what to do about a damaged folder.
func (c *Checker) remedy() string {
	const backups = "restore your backups with lockstep cluster restore"
	switch peers := c.members(); {
	case len(peers) > 0:
		return c.replace()
	case len(c.cfg.Join) > 0:
		return c.replace() + ". If it is the cluster's only node, instead start it without --join, and follow that error"
	case peers == nil:
		return c.replace() + ". If it is the cluster's only node, keep the folder, and put a damaged node.json back from any copy of it, or " + backups
	}
	code, err := datadir.OfferLoss(c.cfg.Data)
	if err != nil {
		return fmt.Sprintf("No other node has this data, so don't delete it. Make the folder writable, and start the node again to salvage it (%v)", err)
	}
	return "No other node has this data, so don't delete it. Start the node once with --accept-loss " + code +
		": it keeps a copy of the folder, and continues with all that can be read. A damaged log may cost the latest transactions, and a damaged state its whole group. Or " + backups
}

// Explain adds the remedy to the error that ends a node, and tells the other nodes unless a restart may help.
func (c *Checker) Explain(err error) error {
	a, explained := errors.AsType[*accident](err)
	if !explained && slices.ContainsFunc(damage[:], func(one error) bool { return errors.Is(err, one) }) {
		otherwise := "Otherwise: "
		if !errors.Is(err, datadir.ErrLost) { // that says so itself, but an empty mount point looks like damage
			otherwise = "If a part of the folder is only unmounted, put it back. " + otherwise
		}
		a = &accident{error: err, remedy: otherwise + c.remedy()}
		err = a
	}
	switch {
	case a != nil && !a.quiet:
		c.tellCause(context.Background(), monitor.Cause{What: "it has stopped, because " + a.error.Error(), Do: a.remedy})
	case a == nil && c.final(err) && !errors.Is(err, monitor.ErrRemoved):
		c.tellCause(context.Background(), monitor.Cause{What: "it has stopped: " + err.Error(), Do: "correct that, and start it again"})
	}
	return err
}

// tellCause names no cluster if the node may be in the wrong one.
func (c *Checker) tellCause(ctx context.Context, cause monitor.Cause) {
	m, to := message{Name: c.cfg.Name, Cause: &cause}, c.addresses()
	if len(c.knownPeers()) > 0 {
		m.Cluster = c.cluster
	} else if caller := c.recentCaller(); caller != "" {
		to = append(to, caller)
	}
	c.visit(ctx, to, m)
}

// toldCause is what a node has said about itself.
type toldCause struct {
	monitor.Cause
	at time.Time
}

// noteCause needs c.mu.
func (c *Checker) noteCause(m *message) {
	if _, member := c.Catalog.Current().NodeNamed(m.Name); member && m.Cause != nil {
		cause := monitor.Cause{What: catalog.Truncate(m.Cause.What, maxCauseBytes), Do: catalog.Truncate(m.Cause.Do, maxCauseBytes), Told: true}
		c.causes[m.Name] = toldCause{cause, time.Now()}
	}
}

// forgetCauses drops what was said in the name of a node that has been heard since.
func (c *Checker) forgetCauses() {
	cat, reports := c.Catalog.Current(), c.Monitor.LastReports()
	c.mu.Lock()
	defer c.mu.Unlock()
	maps.DeleteFunc(c.causes, func(name string, told toldCause) bool {
		row, member := cat.NodeNamed(name)
		return !member || row.ID == c.Self.ID || reports[row.ID].Heard.Sub(told.at) > c.askWait()+timing.StaleAfter
	})
}

func (c *Checker) addCauses(r *monitor.NodeReport) {
	r.Causes = map[string]monitor.Cause{}
	c.mu.Lock()
	defer c.mu.Unlock()
	for _, row := range c.Catalog.Current().Nodes {
		told, ok := c.causes[row.Name]
		switch err := c.Peers.Refusal(uint64(row.ID)); {
		case row.Leaving:
		case ok:
			r.Causes[row.Name] = told.Cause
		case errors.Is(err, peer.ErrStranger):
			r.Causes[row.Name] = monitor.Cause{What: "a node whose data folder belongs to another cluster than that of " + c.cfg.Name + " has answered at its address " + row.Raft,
				Do: "compare lockstep status on both nodes, to see which has the wrong or an empty folder. " + replaceLost("ADDRESS")}
		case err != nil:
			r.Causes[row.Name] = monitor.Cause{What: c.cfg.Name + " can't connect to it: " + err.Error(),
				Do: "correct that certificate: lockstep cert show FILE describes it, and nodes load new files without a restart"}
		}
	}
}

// Miscalled implements peer.Config.Miscalled.
func (c *Checker) Miscalled(addr string) {
	c.mu.Lock()
	c.caller, c.calledAt = addr, time.Now()
	c.mu.Unlock()
	c.stopIfCalled()
}

func (c *Checker) recentCaller() string {
	c.mu.Lock()
	defer c.mu.Unlock()
	if time.Since(c.calledAt) > callerMemory {
		return ""
	}
	return c.caller
}

// stopIfCalled ends a second cluster that has nothing to lose. Only a confirmed catalog lists all nodes and groups.
func (c *Checker) stopIfCalled() {
	confirmed := c.confirmed.Load()
	caller, cat := c.recentCaller(), c.Catalog.Current()
	if caller == "" || !confirmed || !c.first || len(cat.Nodes) != 1 || len(cat.Groups) > 0 {
		return
	}
	if copies, err := c.dir.Replicas(); err == nil && len(copies) <= 1 {
		c.Self.Fatal(c.emptyFolder(caller))
	}
}

// troubles warns of a second cluster that is in use.
func (c *Checker) troubles(subject.Cluster) []api.Trouble {
	caller := c.recentCaller()
	if caller == "" || !c.first || len(c.knownPeers()) > 0 {
		return nil
	}
	return []api.Trouble{{
		Severity: api.Warning, Node: c.cfg.Name,
		What:    fmt.Sprintf("the node at %s belongs to another cluster, and expects a member at the address of %s", caller, c.cfg.Name),
		Affects: "this may be a second cluster that began with an empty data folder; its clients then miss their data and need no token",
		Do:      "if so, stop it and keep its folder. " + replaceLost(caller) + ". Otherwise remove the former node from that cluster, or stop the node at " + caller + " if that cluster is gone",
	}}
}
