package node_test

import (
	"slices"
	"strings"
	"testing"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/config"
)

// onlyAPlace gives a node backup.dir, and no other setting for backups.
func onlyAPlace(t *testing.T) func(*node.Config) {
	return func(cfg *node.Config) { cfg.BackupDir, cfg.BackupCluster = t.TempDir(), "" }
}

func asksForAChoice(s *api.ClusterStatus) bool {
	return slices.ContainsFunc(s.Troubles, func(t api.Trouble) bool {
		return t.Severity == api.Warning && strings.Contains(t.Do, "set backup.cluster to continuous")
	})
}

func TestANewClusterWithAPlaceBacksItselfUp(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1, onlyAPlace(t))[0]
	s := m.untilStatus("the backup has a point", func(s *api.ClusterStatus) bool { return s.Backup != nil && !s.Backup.Point.IsZero() })
	if s.Backup.When != config.Continuous || asksForAChoice(&s) {
		t.Errorf("the backup is %+v, with the troubles %+v", s.Backup, s.Troubles)
	}
}

func TestAnUpgradedClusterWithAPlaceAsksForAChoice(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1, onlyAPlace(t), func(cfg *node.Config) { node.KnowFormat(cfg, engine.FormatTenants) })[0]
	restart := func(when string) {
		m.stop()
		node.KnowFormat(&m.cfg, 0)
		m.cfg.BackupCluster = when
		m.start()
		m.awaitReady()
	}
	isSettled := func(s *api.ClusterStatus) bool { return len(s.Groups) == 1 && !asksForAChoice(s) && s.Backup == nil }
	restart("")
	m.must("PUT", "/v1/format", `{"version": 10}`)
	m.awaitFormat(engine.FormatSafety)
	if s := m.untilStatus("the operator must choose", asksForAChoice); s.Backup != nil {
		t.Errorf("it has begun a backup unasked: %+v", s.Backup)
	}

	m.must("PUT", "/v1/policies/nightly", `{"policy": "nightly", "task": "backup", "schedule": "0 0 1 1 *"}`)
	m.untilStatus("a schedule for all groups is a choice", isSettled)
	m.must("DELETE", "/v1/policies/nightly", "")
	m.untilStatus("the operator must choose again", asksForAChoice)
	restart(config.Never)
	m.untilStatus("never is a choice", isSettled)
}
