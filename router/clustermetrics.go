package router

import (
	"slices"

	"github.com/prometheus/client_golang/prometheus"

	"lockstep/router/api"
	"lockstep/router/mirror"
)

// clusterMetrics exports this node's view of the cluster status at each scrape.
type clusterMetrics struct {
	cluster Cluster

	revision, lag, primary, keeping *prometheus.Desc
	diverged, held                  *prometheus.Desc
	quorum, copies, made            *prometheus.Desc
	elsewhere, vacant, failing      *prometheus.Desc
	full, inDoubt, stuck            *prometheus.Desc

	available, age, cpu, memory, disk, crowded *prometheus.Desc
	certificate                                *prometheus.Desc

	mirrorDelay, mirrorFailing *prometheus.Desc

	catalog, troubles *prometheus.Desc
}

func newClusterMetrics(cluster Cluster) *clusterMetrics {
	group := func(name, help string, labels ...string) *prometheus.Desc {
		return prometheus.NewDesc("lockstep_group_"+name, help, append([]string{"group"}, labels...), nil)
	}
	peer := func(name, help string) *prometheus.Desc {
		return prometheus.NewDesc("lockstep_peer_"+name, help, []string{"peer"}, nil)
	}
	return &clusterMetrics{
		cluster:   cluster,
		revision:  group("revision", "Last known revision of each copy.", "node"),
		lag:       group("lag_revisions", "Last known number of revisions that each copy is behind the primary.", "node"),
		primary:   group("has_primary", "1 if the group has a primary."),
		keeping:   group("key_window_seconds", "How long idempotency keys are actually kept."),
		diverged:  group("copy_diverged", "1 if a copy differs from the majority and is being rebuilt.", "node"),
		held:      group("held", "1 if the group accepts no changes: its copies differ and no majority agrees, or they are stuck at a transaction."),
		quorum:    group("has_quorum", "1 if a majority of the voting copies is available."),
		copies:    group("copies_available", "Available data copies."),
		made:      group("copies_wanted", "Data copies that the group was created with."),
		elsewhere: group("primary_misplaced", "1 if the policies want another node as primary."),
		vacant:    group("tasks_vacant", "Tasks that need a holder and have none."),
		failing:   group("tasks_failing", "Tasks that fail on the nodes that hold them."),
		full:      group("disk_full", "1 if the group accepts no writes because too few copies have disk space."),
		inDoubt:   group("in_doubt", "Transactions across groups that wait for a decision in this group, except very recent ones."),
		stuck:     group("in_doubt_stuck", "1 if a transaction across groups is in doubt and won't end by itself."),

		available: peer("available", "1 if this node considers a node available."),
		age:       peer("heartbeat_age_seconds", "Time since a node's last heartbeat."),
		cpu:       peer("cpu_ratio", "Share of a node's processors in use."),
		memory:    peer("memory_free_ratio", "Share of a node's memory that is free."),
		disk:      peer("disk_free_ratio", "Share of a node's disk that is free."),
		crowded:   peer("disk_low", "1 if a node's disk is nearly full, so its copies accept no writes."),

		certificate: peer("certificate_end_time_seconds", "Expiry of a node's certificate in Unix time; absent without TLS."),

		mirrorDelay:   prometheus.NewDesc("lockstep_mirror_delay_seconds", "Age of the newest time up to which a mirror is complete; 0 if it is paused, or if that is unknown.", []string{"group", "mirror"}, nil),
		mirrorFailing: prometheus.NewDesc("lockstep_mirror_failing", "1 if a mirror neither loads nor follows its group, and is not paused.", []string{"group", "mirror"}, nil),

		catalog:  prometheus.NewDesc("lockstep_catalog_available", "1 if nodes, groups, settings, policies and tasks can be changed.", nil, nil),
		troubles: prometheus.NewDesc("lockstep_troubles", "Number of troubles in the cluster; lockstep status explains them.", []string{"severity"}, nil),
	}
}

// Describe implements prometheus.Collector.
func (m *clusterMetrics) Describe(ch chan<- *prometheus.Desc) {
	for _, d := range []*prometheus.Desc{
		m.revision, m.lag, m.primary, m.keeping, m.diverged, m.held, m.quorum, m.copies, m.made, m.elsewhere, m.vacant, m.failing, m.full, m.inDoubt, m.stuck,
		m.available, m.age, m.cpu, m.memory, m.disk, m.crowded, m.certificate, m.mirrorDelay, m.mirrorFailing, m.catalog, m.troubles,
	} {
		ch <- d
	}
}

// Collect implements prometheus.Collector.
func (m *clusterMetrics) Collect(ch chan<- prometheus.Metric) {
	gauge := func(d *prometheus.Desc, v float64, labels ...string) {
		ch <- prometheus.MustNewConstMetric(d, prometheus.GaugeValue, v, labels...)
	}
	s := m.cluster.Status()
	failing := map[string]int{}
	for i := range s.Nodes {
		for _, f := range s.Nodes[i].Failing {
			failing[f.Group]++
		}
	}
	for i := range s.Groups {
		m.group(gauge, &s.Groups[i])
		gauge(m.failing, float64(failing[s.Groups[i].Name]), s.Groups[i].Name)
	}
	for i := range s.Nodes {
		m.peer(gauge, &s.Nodes[i])
	}
	for _, x := range s.Mirrors {
		gauge(m.mirrorDelay, float64(x.DelayMillis)/1000, x.Group, x.Mirror)
		gauge(m.mirrorFailing, boolValue(x.Phase != mirror.Loading && x.Phase != mirror.Following && x.Phase != api.MirrorPaused), x.Group, x.Mirror)
	}
	gauge(m.catalog, boolValue(s.Catalog.Status != api.HealthNoQuorum))
	count := map[string]int{}
	for _, t := range s.Troubles {
		count[t.Severity]++
	}
	for _, severity := range []string{api.Critical, api.Warning, api.Notice} {
		gauge(m.troubles, float64(count[severity]), severity)
	}
}

type gauging func(d *prometheus.Desc, v float64, labels ...string)

func (m *clusterMetrics) group(gauge gauging, g *api.GroupStatus) {
	gauge(m.primary, boolValue(g.Primary != "" && g.Status != api.HealthNoPrimary && g.Status != api.HealthNoQuorum), g.Name)
	gauge(m.quorum, boolValue(g.Status != api.HealthNoQuorum), g.Name)
	gauge(m.held, boolValue(g.Held != ""), g.Name)
	gauge(m.keeping, float64(g.KeyWindowSeconds), g.Name)
	gauge(m.elsewhere, boolValue(g.Wanted != ""), g.Name)
	gauge(m.full, boolValue(len(g.Full) > 0), g.Name)
	gauge(m.inDoubt, float64(len(g.InDoubt)+g.MoreInDoubt), g.Name)
	gauge(m.stuck, boolValue(slices.ContainsFunc(g.InDoubt, api.InDoubt.Stuck)), g.Name)
	copies, vacant := 0, 0
	for _, p := range g.Partitions {
		if p.Kind == api.KindWitness { // it has no revision
			continue
		}
		if p.Status == "available" && p.Role != "joining" && p.Role != api.KindStandby {
			copies++
		}
		gauge(m.revision, float64(p.Revision), g.Name, p.Node)
		gauge(m.lag, float64(p.Lag), g.Name, p.Node)
		gauge(m.diverged, boolValue(p.Status == "diverged"), g.Name, p.Node)
	}
	for _, t := range g.Tasks {
		if t.Holder == "" && t.Why != "" && t.Reason != "shutdown" {
			vacant++
		}
	}
	gauge(m.copies, float64(copies), g.Name)
	gauge(m.made, float64(g.Made), g.Name)
	gauge(m.vacant, float64(vacant), g.Name)
}

func (m *clusterMetrics) peer(gauge gauging, n *api.NodeStatus) {
	gauge(m.available, boolValue(n.Status != "unavailable" && n.Status != "suspect"), n.Name)
	gauge(m.age, float64(n.HeartbeatAgeMillis)/1000, n.Name)
	gauge(m.crowded, boolValue(n.DiskLow), n.Name)
	if n.Certificate != nil {
		gauge(m.certificate, float64(n.Certificate.Ends.Unix()), n.Name)
	}
	for _, share := range []struct {
		desc *prometheus.Desc
		is   *float64
	}{{m.cpu, n.CPU}, {m.memory, n.MemoryFree}, {m.disk, n.DiskFree}} {
		if share.is != nil {
			gauge(share.desc, *share.is, n.Name)
		}
	}
}

func boolValue(is bool) float64 {
	if is {
		return 1
	}
	return 0
}
