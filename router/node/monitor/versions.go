package monitor

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"lockstep/engine"
	"lockstep/router"
	"lockstep/router/node/catalog"
	"lockstep/router/node/process"
	"lockstep/router/node/timing"
)

// Support is what can be told of other nodes' programs.
type Support int

const (
	SupportUnknown Support = iota // a node has not said anything yet
	Unsupported
	Supported
)

// FeedSupport tells whether the programs of all copies know such a feed, and have run for so
// many seconds.
func (mon *Monitor) FeedSupport(group string, seconds int64) Support {
	all := Supported
	for _, p := range mon.Catalog.Current().DataReplicas(group) {
		r, ok := mon.CachedReport(p.Node)
		switch {
		case !ok:
			all = SupportUnknown
		case !r.Feed || r.UptimeSeconds < seconds:
			return Unsupported
		}
	}
	return all
}

// AwaitFeedSupport is FeedSupport for a group whose nodes may just have been started: those that
// have said nothing yet are waited for, for a while.
func (mon *Monitor) AwaitFeedSupport(ctx context.Context, group string) bool {
	ctx, cancel := context.WithTimeout(ctx, timing.AssignWait)
	defer cancel()
	for {
		if k := mon.FeedSupport(group, 0); k != SupportUnknown || ctx.Err() != nil {
			return k == Supported
		}
		process.Sleep(ctx, timing.Poll)
	}
}

// Format is the cluster's format, and which groups don't follow it yet.
func (mon *Monitor) Format() router.FormatStatus {
	cat := mon.Catalog.Current()
	s := router.FormatStatus{Version: mon.Catalog.ClusterFormat(), Newest: mon.Self.Config.Overrides.NewestFormat}
	for _, row := range cat.Nodes {
		if r, ok := mon.ReportOf(row.ID); ok {
			s.Newest = min(s.Newest, max(engine.FirstFormat, r.Format))
		}
	}
	s.Newest = max(s.Newest, s.Version)
	for _, g := range cat.Groups {
		if at, known := mon.formatOf(cat, g.Name); known && at < s.Version {
			s.Pending = append(s.Pending, g.Name)
		}
	}
	return s
}

// formatOf is the format that a group's copies have, by the one that is furthest.
func (mon *Monitor) formatOf(cat *catalog.Catalog, group string) (format uint32, known bool) {
	if c := mon.Replicas.Get(group); c != nil && c.CaughtUp() {
		format, known = c.State.Position().Format, true
	}
	for _, p := range cat.DataReplicas(group) {
		if r, ok := mon.CachedReport(p.Node); ok {
			if at, there := r.Groups[group]; there {
				format, known = max(format, engine.FirstFormat, at.Format), true
			}
		}
	}
	return format, known
}

// CheckLanguage tells whether every copy's program knows a version of the language.
func (mon *Monitor) CheckLanguage(group string, version uint32) error {
	if _, err := mon.Self.Env.At(version); err != nil {
		return err
	}
	cat := mon.Catalog.Current()
	var not []string
	for _, p := range cat.DataReplicas(group) {
		if r, ok := mon.ReportOf(p.Node); !ok || !slices.Contains(r.Languages, version) {
			not = append(not, cat.NodeName(p.Node))
		}
	}
	if len(not) > 0 {
		return fmt.Errorf("the group can't go on in language version %d: %s did not say that they know it; upgrade and start them first", version, strings.Join(not, ", "))
	}
	return nil
}
