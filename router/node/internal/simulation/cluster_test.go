package simulation

import (
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/router/api"
	"lockstep/router/client"
	"lockstep/router/node"
	"lockstep/router/node/config"
	"lockstep/router/settings"
)

const (
	copiesPerGroup = 3
	// siteDelay is the time that bytes need from one site to the other.
	siteDelay = 10 * time.Millisecond
)

var groups = []string{"left", "right"}

// layout describes a seed's cluster.
type layout struct {
	Sites        []string // the first one is active at the beginning
	NodesPerSite int
	// Residency adds a machine abroad to each site, and a policy that keeps the groups off it.
	Residency bool
	// SnapshotEntries is low in most lives, so that returning nodes are sent whole states. 0 is the default.
	SnapshotEntries uint64
	Moves           string  // the groups' setting, with a short heal_after; empty: the defaults
	CPU             float64 // what all nodes report; busy ones heal one group at a time
}

// drawLayout ignores withResidency if the only wanted episode needs the opposite.
func drawLayout(d dice, withResidency bool) layout {
	all := []layout{
		{Sites: []string{"east"}, NodesPerSite: 3},
		{Sites: []string{"east"}, NodesPerSite: 3},
		{Sites: []string{"east"}, NodesPerSite: 4},
		{Sites: []string{"east"}, NodesPerSite: 5},
		{Sites: []string{"east", "west"}, NodesPerSite: 3},
		{Sites: []string{"east", "west"}, NodesPerSite: 3},
	}
	for _, y := range slices.Clone(all) {
		y.Moves = settings.MovesBalance
		all = append(all, y)
	}
	all = append(all,
		layout{Sites: []string{"east"}, NodesPerSite: 4, Moves: settings.MovesHeal},
		layout{Sites: []string{"east"}, NodesPerSite: 5, Moves: settings.MovesHeal},
		layout{Sites: []string{"east", "west"}, NodesPerSite: 4, Moves: settings.MovesHeal},
	)
	for _, y := range slices.Clone(all) {
		if isSmall := len(y.Sites)*y.NodesPerSite <= 6; isSmall {
			y.Residency = true
			all = append(all, y)
		}
	}
	all = filter(all, func(y layout) bool { return len(y.episodes()) > 0 })
	if wanted := filter(all, func(y layout) bool { return y.Residency == withResidency }); len(wanted) > 0 {
		all = wanted
	}
	drawn := pick(d, all)
	drawn.SnapshotEntries = pick(d, []uint64{0, 30, 200})
	drawn.CPU = pick(d, []float64{0.2, 0.2, 0.95})
	return drawn
}

func (y layout) hasStandby() bool { return len(y.Sites) > 1 }

// found starts a new cluster on new machines.
func (l *life) found() {
	for _, site := range l.layout.Sites {
		for range l.layout.NodesPerSite {
			l.addMachine(site, homeRegion)
		}
		if l.layout.Residency {
			l.addMachine(site, abroadRegion)
		}
	}
	l.operator.until("the new cluster is complete", l.operator.everyStatus(l.hasAllNodes))
	if l.layout.hasStandby() {
		l.operator.insist("site standby " + l.layout.Sites[1])
	}
}

// addMachine starts a new node. It founds a cluster if no other is in service.
func (l *life) addMachine(site, region string) *machine {
	m := &machine{life: l, name: fmt.Sprint("n", len(l.machines)+1), site: site, region: region, address: l.network.NewMachine(), cfg: node.Defaults()}
	m.cfg.Name = m.name
	m.cfg.Data = l.t.TempDir()
	m.cfg.HTTP = m.http()
	m.cfg.Raft = m.raft()
	m.cfg.Labels = map[string]string{"site": site, "region": region}
	m.cfg.Join = l.raftAddressesBesides(m)
	m.cfg.Bootstrap = len(m.cfg.Join) == 0
	m.cfg.BackupCluster = config.Continuous
	m.cfg.BackupDir = l.vault
	m.cfg.MemTableBytes = 8 << 20 // clearing larger ones would be most of the work of a start
	m.cfg.Overrides.SnapshotEntries = l.layout.SnapshotEntries
	m.cfg.Overrides.TickSpeed = l.eraser.speed
	m.cfg.Overrides.Disk = m.disk
	m.cfg.Overrides.CPU = func() float64 { return l.layout.CPU }
	for _, other := range l.machines {
		if other.site != site {
			l.network.SetDelay(m.address, other.address, siteDelay)
		}
	}
	l.machines = append(l.machines, m)
	m.start()
	return m
}

func (l *life) createGroups() {
	if l.layout.Residency {
		l.operator.applyResidency()
	}
	for _, group := range groups {
		l.operator.createGroup(group)
		if l.layout.Moves != "" {
			l.operator.insist(fmt.Sprintf("group settings %s moves=%s heal_after=%s", group, l.layout.Moves, healAfter))
		}
		if l.eraser.speed != 0 {
			l.operator.insist(fmt.Sprintf("group settings %s key_retention=%s", group, longRetention))
		}
		l.must(l.operator.request(func(ctx context.Context, c *client.Client) error {
			if _, err := c.PutSchema(ctx, group, []byte(schema), client.SchemaOptions{}); err != nil {
				return err
			}
			_, err := c.Topic(group, topic).Consumer(consumer).Put(ctx, client.ConsumerConfig{Lease: lease, Attempts: 1000})
			return err
		}))
		if l.layout.Residency {
			l.eraser.plantResident(group)
		}
	}
	l.operator.heal()
}

func (o *operator) putSchema(group string) {
	o.until(group+" has its schema", func() error {
		return o.request(func(ctx context.Context, c *client.Client) error {
			_, err := c.PutSchema(ctx, group, []byte(schema), client.SchemaOptions{})
			return err
		})
	})
}

func (l *life) machinesThatAre(f fate) []*machine {
	return filter(l.machines, func(m *machine) bool { return m.fate == f })
}

func (l *life) machinesIn(site string) []*machine {
	return filter(l.machinesThatAre(inService), func(m *machine) bool { return m.site == site })
}

// homesIn returns the machines of a site that may have copies.
func (l *life) homesIn(site string) []*machine { return filter(l.machinesIn(site), isAtHome) }

func (l *life) machinesBesides(some ...*machine) []*machine {
	return filter(l.machinesThatAre(inService), func(m *machine) bool { return !slices.Contains(some, m) })
}

// machine finds a node's machine. A node whose replacement has taken its name counts as destroyed.
func (l *life) machine(name string) *machine {
	own, _, isReplaced := strings.Cut(name, "-lost-")
	m := l.machines[slices.IndexFunc(l.machines, func(m *machine) bool { return m.name == own })]
	if isReplaced {
		return &machine{life: l, name: name, site: m.site, region: m.region, fate: destroyed}
	}
	return m
}

func (l *life) raftAddressesBesides(m *machine) (all []string) {
	for _, other := range l.machinesBesides(m) {
		all = append(all, other.raft())
	}
	return all
}

func httpAddresses(machines []*machine) (all []string) {
	for _, m := range machines {
		all = append(all, m.http())
	}
	return all
}

// voters returns the machines that vote in a group or in the catalog.
func (l *life) voters(s *api.ClusterStatus, group string) (all []*machine) {
	if group == catalogName {
		for _, name := range s.Catalog.Voters {
			all = append(all, l.machine(name))
		}
	}
	for _, p := range copiesOf(s, group) {
		if p.Votes {
			all = append(all, l.machine(p.Node))
		}
	}
	return all
}

func copiesOf(s *api.ClusterStatus, group string) []api.PartitionStatus {
	for _, g := range s.Groups {
		if g.Name == group {
			return g.Partitions
		}
	}
	return nil
}

// freeMachines returns those of a site that could get a copy of a group.
func (l *life) freeMachines(s *api.ClusterStatus, group, site string) []*machine {
	return filter(l.homesIn(site), func(m *machine) bool {
		return !slices.ContainsFunc(copiesOf(s, group), func(p api.PartitionStatus) bool { return p.Node == m.name })
	})
}
