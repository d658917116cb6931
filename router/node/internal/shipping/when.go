package shipping

import (
	"encoding/json"
	"slices"

	"lockstep/engine/lang"
	"lockstep/policy"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/config"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/monitor"
)

// unchosenKey is in the report of a node that has a place for backups, but no backup.cluster.
const unchosenKey = name + " are not chosen"

// when returns when this node may back up the cluster: config.Continuous, a schedule, or "" for never.
func (s *Service) when() string {
	cfg := &s.Self.Config
	switch {
	case !cfg.MayBackUpCluster():
		return ""
	case cfg.BackupCluster == "" && s.shipsByDefault():
		return config.Continuous
	}
	return cfg.BackupCluster
}

// shipsByDefault reports whether the cluster began in format 10. An upgrade must not fill a folder that was sized
// for less. The catalog keeps the language of its first format, so that tells.
func (s *Service) shipsByDefault() bool {
	system := s.Replicas.System()
	return system != nil && system.State.Position().Language >= lang.SafetyVersion
}

func (s *Service) addToReport(to *monitor.NodeReport) {
	if s.when() == "" {
		to.Subjects[unchosenKey] = json.RawMessage("true")
		return
	}
	to.Subjects[name], _ = json.Marshal(s.report()) // it has only strings, numbers and times of the present
}

// choiceTroubles warns if an upgraded cluster has a place for backups, and nothing saves a group there by itself.
func (s *Service) choiceTroubles(c subject.Cluster) []api.Trouble {
	ships := func(r monitor.NodeReport) bool { return r.Subjects[name] != nil }
	if s.shipsByDefault() || slices.ContainsFunc(c.Reports, ships) {
		return nil
	}
	i := slices.IndexFunc(c.Reports, func(r monitor.NodeReport) bool { return r.Subjects[unchosenKey] != nil })
	if i < 0 || !slices.ContainsFunc(c.Catalog.Groups, s.lacksSchedule) {
		return nil
	}
	return []api.Trouble{{
		Severity: api.Warning, Node: c.Reports[i].Name,
		What:    c.Reports[i].Name + " has backup.dir, but some groups have no regular backup",
		Affects: "a total loss would cost all that was not saved by hand",
		Do:      "set backup.cluster to continuous, to a schedule or to never, and restart the nodes",
	}}
}

// lacksSchedule reports whether a group's own task backup runs only on request.
func (s *Service) lacksSchedule(g catalog.Group) bool {
	in := &policy.Input{Now: s.Self.Clock.Now(), Group: policy.Group{Name: g.Name, Labels: g.Labels}, Task: policy.Task{Name: policy.TaskBackup}}
	return s.Policies.PolicySet().Deciding(in).Schedule == ""
}
