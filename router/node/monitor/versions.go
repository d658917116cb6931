package monitor

import (
	"context"
	"fmt"
	"slices"
	"strings"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/process"
	"lockstep/router/node/timing"
)

// Support says whether other nodes support a feature.
type Support int

// The values of Support.
const (
	SupportUnknown Support = iota // a node has no recent report
	Unsupported
	Supported
)

// FeedSupport reports whether the nodes of all data replicas support change feeds with rows, and
// have run for the given time.
func (mon *Monitor) FeedSupport(group string, seconds int64) Support {
	all := Supported
	for _, p := range mon.Catalog.Current().VotingReplicas(group) { // every version with standbys does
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

// AwaitFeedSupport is like FeedSupport, but waits a while for nodes that have not reported yet.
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

// Format returns the cluster's format and the groups that don't have it or its language yet.
func (mon *Monitor) Format() api.FormatStatus {
	cat := mon.Catalog.Current()
	s := api.FormatStatus{Version: mon.Catalog.ClusterFormat(), Newest: mon.Self.Config.Overrides.NewestFormat}
	for _, row := range cat.Nodes {
		if r, ok := mon.ReportOf(row.ID); ok {
			s.Newest = min(s.Newest, max(engine.FirstFormat, r.Format))
		}
	}
	s.Newest = max(s.Newest, s.Version)
	if own := mon.Self.Config.Overrides.NewestFormat; own > s.Newest {
		s.OfNode = own
	}
	s.Language = engine.LanguageOf(s.Version)
	for _, g := range cat.Groups {
		if at := mon.languageOf(cat, g.Name); at != 0 && at < s.Language {
			s.OldLanguages = append(s.OldLanguages, api.GroupLanguage{Group: g.Name, Language: at})
		}
		if at, known := mon.formatOf(cat, g.Name); known && at < s.Version {
			s.Pending = append(s.Pending, g.Name)
		}
	}
	return s
}

// formatOf returns the newest format among a group's replicas.
func (mon *Monitor) formatOf(cat *catalog.Catalog, group string) (format uint32, known bool) {
	if c := mon.Replicas.Get(group); c != nil && c.CaughtUp() {
		format, known = c.State.Position().Format, true
	}
	for _, p := range cat.DataReplicas(group) {
		if r, ok := mon.CachedReport(p.Node); ok {
			if at, present := r.Groups[group]; present {
				format, known = max(format, engine.FirstFormat, at.Format), true
			}
		}
	}
	return format, known
}

// languageOf returns the language of a group's latest schema, or 0 if there is none or it is unknown.
func (mon *Monitor) languageOf(cat *catalog.Catalog, group string) (language uint32) {
	var schema uint64
	if c := mon.Replicas.Get(group); c != nil && c.CaughtUp() {
		if at := c.State.Position(); at.Schema != 0 {
			schema, language = at.Schema, at.Language
		}
	}
	for _, p := range cat.DataReplicas(group) {
		if r, ok := mon.CachedReport(p.Node); ok {
			if at := r.Groups[group]; at.Schema > schema && at.Language != 0 {
				schema, language = at.Schema, at.Language
			}
		}
	}
	return language
}

// CheckLanguage returns an error unless the nodes of all data replicas support a language version.
func (mon *Monitor) CheckLanguage(group string, version uint32) error {
	if _, err := mon.Self.Env.At(version); err != nil {
		return err
	}
	cat := mon.Catalog.Current()
	var missing []string
	for _, p := range cat.DataReplicas(group) {
		if r, ok := mon.ReportOf(p.Node); !ok || !slices.Contains(r.Languages, version) {
			missing = append(missing, cat.NodeName(p.Node))
		}
	}
	if len(missing) > 0 {
		return fmt.Errorf("the group can't switch to language version %d: %s did not report support for it; upgrade and start them first", version, strings.Join(missing, ", "))
	}
	return nil
}
