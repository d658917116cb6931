package configuration

import (
	"encoding/json/jsontext"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"lockstep/engine"
	"lockstep/policy"
	"lockstep/router/settings"
)

// The setting moves differs from the others. The cluster chooses it for a new group, so it has no default:
// a normal form has it whenever its source has, and a file without it keeps the group's value.

// textSetting returns a setting that is text, or "" if the spec lacks it.
func (g groupSpec) textSetting(name string) string {
	if g.Settings[name] == nil {
		return ""
	}
	return decoded[string](g.Settings[name])
}

// moves returns a group's setting. It is empty if a file or an older cluster doesn't say.
func (o *object) moves() string { return decoded[groupSpec](o.doc).textSetting(settings.KeyMoves) }

func (o *object) movesByItself() bool { return o.moves() != "" && o.moves() != settings.MovesManual }

// keepMoves fills in the setting of an existing group.
func (g *groupSpec) keepMoves(present string) {
	wanted := g.textSetting(settings.KeyMoves)
	switch {
	case present == "" && wanted == settings.MovesManual: // an older cluster does nothing else
		delete(g.Settings, settings.KeyMoves)
	case present != "" && wanted == "":
		g.Settings[settings.KeyMoves] = jsontext.Value(strconv.Quote(present))
	}
}

// appliedTo returns a group's file as it applies to the existing group. Other objects stay as they are.
func (o *object) appliedTo(existing *object) *object {
	if o.Kind != kindGroup {
		return o
	}
	return o.withSpec(func(g *groupSpec) { g.keepMoves(existing.moves()) })
}

// checkMoves refuses in the plan what the cluster would refuse in the middle of the run.
func (p *Plan) checkMoves(o *object) error {
	if o.movesByItself() && decoded[groupSpec](o.doc).textSetting("last_copy") == settings.LastCopyServe {
		return o.wrong("/settings/last_copy", "the group has moves=%s, which can't be combined with it: add the setting moves: manual", o.moves())
	}
	for _, key := range []string{settings.KeyMoves, settings.KeyHealAfter, settings.KeyEraseEvery} {
		if decoded[groupSpec](o.doc).Settings[key] != nil && p.cluster.format.Version < engine.FormatTenants {
			return o.wrong("/settings/"+key, "it needs format %d: upgrade all nodes, then run lockstep cluster format %[1]d", engine.FormatTenants)
		}
	}
	return nil
}

// movesOfNew returns the setting that a group gets if it is created from this spec without one.
func (o *object) movesOfNew() string {
	if decoded[groupSpec](o.doc).textSetting("last_copy") == settings.LastCopyServe {
		return settings.MovesManual
	}
	return settings.MovesHeal
}

// forFile leaves out moves if a new group would get the same, unless the former file has it.
func (o *object) forFile(former *object) *object {
	if o.Kind != kindGroup || o.moves() != o.movesOfNew() || former.moves() != "" {
		return o
	}
	return o.withSpec(func(g *groupSpec) { delete(g.Settings, settings.KeyMoves) })
}

// noteMoves remembers the groups whose unchanged file would give a new group another setting.
func (e *Exported) noteMoves(file, is *object) {
	if is.Kind != kindGroup || file.moves() != "" {
		return
	}
	ofNew := file.movesOfNew()
	for _, member := range is.members() {
		if member.moves() != "" && member.moves() != ofNew {
			e.otherMoves = append(e.otherMoves, fmt.Sprintf("%s (%s)", member.Name, member.moves()))
		}
	}
}

func (e *Exported) warnOfMoves() {
	if e.otherMoves != nil {
		e.warnf("add the setting moves to the files of these groups, or they would be created with a different one: %s", strings.Join(e.otherMoves, ", "))
	}
}

// arrangeCopyPolicies puts the policies for copies before the new groups, whose nodes they choose. They follow the
// changes of existing groups, because one of those may end balancing.
func (p *Plan) arrangeCopyPolicies() {
	var updates, policies, rest []*Change
	createsGroup := false
	for _, c := range p.Changes {
		switch {
		case c.Kind == kindGroup && c.was != nil:
			updates = append(updates, c)
		case c.Kind == kindPolicy && decoded[map[string]any](c.is.doc)["task"] == policy.TaskCopy:
			policies = append(policies, c)
		default:
			rest = append(rest, c)
			createsGroup = createsGroup || c.Kind == kindGroup
		}
	}
	if createsGroup && policies != nil {
		p.Changes = slices.Concat(updates, policies, rest)
	}
}
