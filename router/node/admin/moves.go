package admin

import (
	"encoding/json"
	"maps"
	"slices"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/settings"
)

// SettingsOfNewGroup returns the settings that a new group gets. It heals, unless the spec says
// otherwise. Named nodes only say where it starts.
func SettingsOfNewGroup(cat *catalog.Catalog, spec api.GroupSpec) map[string]any {
	all := map[string]any{}
	maps.Copy(all, spec.Settings)
	if cat.Format < engine.FormatTenants {
		dropIdleMoves(all)
		return all
	}
	hasWitnesses := all["last_copy"] == settings.LastCopyServe
	if !hasWitnesses && all[settings.KeyMoves] == nil {
		all[settings.KeyMoves] = settings.MovesHeal
	}
	return all
}

// dropIdleMoves removes the settings of format 9 if they have their defaults. An older format can't store
// them, and a client that sends back what it has read asks for nothing new.
func dropIdleMoves(given map[string]any) {
	defaults := settings.Defaults()
	if given[settings.KeyMoves] == defaults.Moves {
		delete(given, settings.KeyMoves)
	}
	if given[settings.KeyHealAfter] == settings.Span(defaults.HealAfter) {
		delete(given, settings.KeyHealAfter)
	}
	if given[settings.KeyEraseEvery] == settings.Never {
		delete(given, settings.KeyEraseEvery)
	}
}

// withoutIdleMoves is dropIdleMoves for stored settings, if the cluster has an older format.
func withoutIdleMoves(cat *catalog.Catalog, stored []byte) ([]byte, error) {
	if cat.Format >= engine.FormatTenants {
		return stored, nil
	}
	var values map[string]any
	var texts map[string]json.RawMessage // they keep their numbers exact
	if err := json.Unmarshal(stored, &values); err != nil {
		return nil, err
	}
	if err := json.Unmarshal(stored, &texts); err != nil {
		return nil, err
	}
	dropIdleMoves(values)
	maps.DeleteFunc(texts, func(key string, _ json.RawMessage) bool {
		_, kept := values[key]
		return !kept
	})
	return json.Marshal(texts)
}

// isBalancedAway reports whether balancing or a policy has begun to take a copy from a node since a revision.
// It does that only after the change that has put the copy there is complete.
func isBalancedAway(cat *catalog.Catalog, group, node string, since uint64) bool {
	return slices.ContainsFunc(cat.Moves.ByGroup[group], func(m catalog.Move) bool {
		return m.ID > since && m.Cause != api.CauseHeal && cat.NodeName(m.From) == node
	})
}
