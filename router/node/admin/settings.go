package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/engine"
	"lockstep/engine/program"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/upgrade"
	"lockstep/router/settings"
)

// abortSettings is the abort code for a change that is based on outdated settings.
const abortSettings = "changed_meanwhile"

// GroupSettings returns all settings of a group.
func (adm *Admin) GroupSettings(ctx context.Context, group string) (settings.Settings, error) {
	g, err := adm.groupRow(ctx, group)
	return adm.shown(g.Settings()), err
}

// shown leaves out the settings that the cluster's older nodes would refuse if a client sent them back.
func (adm *Admin) shown(all settings.Settings) settings.Settings {
	if adm.Catalog.Current().Format < engine.FormatTenants {
		return all.WithoutMoves()
	}
	return all
}

func (adm *Admin) groupRow(ctx context.Context, group string) (catalog.Group, error) {
	// If the catalog has no majority, use the local one.
	_ = adm.Catalog.CatchUp(ctx)
	g, ok := adm.Catalog.Current().Group(group)
	if !ok {
		return g, api.UnknownGroup(group)
	}
	return g, nil
}

// PutGroupSettings changes some settings of a group in the catalog.
func (adm *Admin) PutGroupSettings(ctx context.Context, group string, change []byte, rulesQuotas bool) (settings.Settings, error) {
	for {
		if err := adm.Catalog.CatchUp(ctx); err != nil {
			return settings.Settings{}, err
		}
		g, err := adm.groupRow(ctx, group)
		if err != nil {
			return settings.Settings{}, err
		}
		next, problems := settings.Merge(g.RawSettings, change)
		if problems != nil {
			return settings.Settings{}, settingsProblem(group, problems)
		}
		next, err = withoutIdleMoves(adm.Catalog.Current(), next)
		if err != nil {
			return settings.Settings{}, err
		}
		var stored map[string]any
		if err := json.Unmarshal(next, &stored); err != nil {
			return settings.Settings{}, err
		}
		if err := checkSettingsFormat(adm.Catalog.Current(), group, stored); err != nil {
			return settings.Settings{}, err
		}
		all, _ := settings.Parse(next)
		if all.Quota != g.Settings().Quota && !rulesQuotas {
			const detail = "/quota: it protects the other groups, so only an operator or admin of the whole cluster may change it"
			return settings.Settings{}, &api.Problem{Code: "forbidden", Group: group, Detail: detail}
		}
		if g.LastCopy.Serve && all.LastCopy == settings.LastCopyStop {
			if err := adm.checkStop(g); err != nil {
				return settings.Settings{}, err
			}
		}
		if string(next) != string(g.RawSettings) && (len(g.RawSettings) > 0 || string(next) != "{}") {
			err = adm.writeSettings(ctx, g, next)
		}
		if p, ok := errors.AsType[*api.Problem](err); ok && p.Code == abortSettings && ctx.Err() == nil {
			continue // merge again with the concurrent change
		}
		if err != nil {
			return settings.Settings{}, err
		}
		adm.Catalog.Refresh()
		adm.Supervisor.Reassess()
		return adm.shown(all), nil
	}
}

// checkStop rejects last_copy=stop while witnesses replace replicas. Updates would continue without
// the majority of data replicas that the setting promises.
func (adm *Admin) checkStop(g catalog.Group) error {
	cat := adm.Catalog.Current()
	var away []string
	chosen, there, witnesses := 0, 0, 0
	for _, p := range adm.Monitor.GroupStatus(cat, g).Partitions {
		switch {
		case p.Leaving, p.Kind == catalog.KindStandby:
			continue
		case p.Kind == catalog.KindWitness:
			witnesses++
			continue
		case p.Votes && p.Status == "available":
			there++
		default:
			away = append(away, p.Node)
		}
		chosen++
	}
	replaced := slices.ContainsFunc(cat.Replicas(g.Name), func(p catalog.Replica) bool { return p.Away })
	if !replaced && (witnesses == 0 || 2*there > chosen) {
		return nil // any witnesses leave at once
	}
	names := strings.Join(away, ", ")
	return &api.Problem{Code: "quorum_at_risk", Group: g.Name, Detail: fmt.Sprintf("witnesses vote in the place of copies, and with last_copy=stop updates need a majority of the %d copies with data, of which %d are available: "+
		"start %s again and wait until the witnesses have gone (lockstep group get %s), or remove the copies that are lost (lockstep partition remove %s NODE); then ask again", chosen, there, names, g.Name, g.Name)}
}

// writeSettings stores the settings if the group's row has not changed since it was read.
func (adm *Admin) writeSettings(ctx context.Context, g catalog.Group, next []byte) error {
	type step map[string]any
	doc, err := json.Marshal(map[string]any{
		"steps": []step{
			{"get": step{"table": "groups", "key": []string{"params.name"}, "as": "g", "optional": true}},
			{"require": step{"expr": "g != null && g._revision == params.revision", "code": abortSettings}},
			{"update": step{"table": "groups", "key": []string{"params.name"}, "set": step{"settings": "params.settings"}}},
		},
		"params": map[string]any{"name": g.Name, "revision": g.Revision, "settings": json.RawMessage(next)},
	})
	if err != nil {
		return err
	}
	_, err = adm.Catalog.Execute(ctx, adm.Catalog.Current(), doc)
	return err
}

// settingsProblem returns a problem that lists every invalid key.
func settingsProblem(group string, list []settings.Problem) error {
	p := &api.Problem{Code: "invalid", Group: group}
	var texts []string
	for _, one := range list {
		texts = append(texts, strings.TrimPrefix(one.Pointer+": "+one.Detail, ": "))
		p.Errors = append(p.Errors, program.PointerDetail{Pointer: one.Pointer, Detail: one.Detail})
	}
	p.Detail = strings.Join(texts, "; ")
	return p
}

// checkSettingsFormat refuses a setting that older nodes of the cluster may not know. They would
// refuse every later change of the group's settings.
func checkSettingsFormat(cat *catalog.Catalog, group string, given map[string]any) error {
	for _, s := range []struct {
		key    string
		format uint32
	}{
		{settings.KeyFileFolders, engine.FormatFiles},
		{settings.KeyFileQuota, engine.FormatFiles},
		{settings.KeyTimersPerSecond, engine.FormatTimers},
		{settings.KeyMoves, engine.FormatTenants},
		{settings.KeyHealAfter, engine.FormatTenants},
		{settings.KeyEraseEvery, engine.FormatTenants},
		{settings.KeyUsedIDs, engine.FormatSafety},
		{settings.KeyQuota, engine.FormatSafety},
	} {
		if _, ok := given[s.key]; ok && cat.Format < s.format {
			return settingsProblem(group, []settings.Problem{{
				Pointer: "/" + s.key,
				Detail:  upgrade.Refusal("this needs", s.format),
			}})
		}
	}
	return nil
}

// checkSameSpec rejects a spec whose labels or settings differ from the existing group's. Labels
// never change. Settings that the spec omits are ignored, because they may have been set later.
func checkSameSpec(g *catalog.Group, spec api.GroupSpec) error {
	exists := func(what, remedy string) error {
		return &api.Problem{Code: "already_exists", Group: spec.Name, Detail: "the group exists with other " + what + ": " + remedy}
	}
	if !maps.Equal(g.Labels, spec.Labels) {
		return exists("labels", "use the same labels, or choose another name")
	}
	if len(spec.Settings) == 0 {
		return nil
	}
	raw, err := json.Marshal(spec.Settings)
	if err != nil {
		return err
	}
	merged, problems := settings.Merge(g.RawSettings, raw)
	if problems != nil {
		return prefixPointers(settingsProblem(spec.Name, problems), "/settings")
	}
	asked, _ := settings.Parse(merged)
	if other := settings.Differences(g.Settings(), asked); len(other) > 0 {
		return exists("settings ("+strings.Join(other, ", ")+")", "lockstep group settings "+spec.Name+" NAME=VALUE changes one")
	}
	return nil
}

// prefixPointers makes a problem's JSON pointers relative to the enclosing document.
func prefixPointers(err error, pointer string) error {
	if p, ok := errors.AsType[*api.Problem](err); ok {
		for i := range p.Errors {
			p.Errors[i].Pointer = pointer + p.Errors[i].Pointer
		}
		p.Detail = pointer + p.Detail
	}
	return err
}
