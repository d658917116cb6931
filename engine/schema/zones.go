package schema

import (
	"maps"
	"slices"

	"lockstep/engine/lang"
	"lockstep/engine/schema/tree"
	"lockstep/engine/zone"
)

const (
	// TimeZones is the section that lists the zones of a schema's expressions.
	TimeZones = "time_zones"
	// MaxTimeZones is more than the IANA database has.
	MaxTimeZones = 1_000
)

// Zones returns the rules of the declared zones by name. d may be nil. The caller must not change the map.
func (d *Document) Zones() map[string]*zone.Rules {
	if d == nil {
		return nil
	}
	return d.zones
}

// WithZones returns the document with rules for the zones that it declares. It doesn't compile
// without them. The errors of find are meant for the user.
func (d *Document) WithZones(find func(name string) (*zone.Rules, error)) (*Document, []Problem) {
	with := &Document{root: d.root, canonical: d.canonical, generated: d.generated, zones: map[string]*zone.Rules{}}
	with.outline.Store(d.Outline())
	var ps tree.Problems
	for _, e := range declaredZones(d.Cursor(&ps).Field(TimeZones)) {
		var err error
		if with.zones[e.Key], err = find(e.Key); err != nil {
			e.Value.Fail(tree.Invalid, "%v", err)
		}
	}
	if !ps.None() {
		return nil, ps.List()
	}
	return with, nil
}

// declaredZones returns the zones that need rules, which UTC doesn't.
func declaredZones(section tree.Cursor) (list []tree.Entry) {
	elements := section.Elements()
	if len(elements) > MaxTimeZones {
		section.Fail(tree.Invalid, "%d time zones; a schema has at most %d", len(elements), MaxTimeZones)
		return nil
	}
	for _, at := range elements {
		switch name, ok := at.Text(); {
		case !ok || name == "UTC":
		case slices.ContainsFunc(list, func(e tree.Entry) bool { return e.Key == name }):
			at.Fail(tree.Invalid, "the time zone %q is listed twice", name)
		default:
			list = append(list, tree.Entry{Key: name, Value: at})
		}
	}
	return list
}

// zoned returns env with the zones of a document.
func zoned(doc *Document, env *lang.Env, ps *tree.Problems) *lang.Env {
	section := doc.Cursor(ps).Field(TimeZones)
	if !section.Here() || !needLanguage(section, env.Version(), "the field "+TimeZones, lang.ApplicationsVersion) {
		return env
	}
	zones := map[string]lang.Zone{}
	for _, e := range declaredZones(section) {
		if rules := doc.zones[e.Key]; rules != nil {
			zones[e.Key] = rules
		} else {
			e.Value.Fail(tree.Invalid, "the schema came without the rules of the time zone %q", e.Key)
		}
	}
	return env.WithZones(zones)
}

// keepsZones reports whether a successor has all zones of d, with the same rules.
func (d *Document) keepsZones(next *Document) bool {
	for name, rules := range d.zones {
		if !rules.Same(next.zones[name]) {
			return false
		}
	}
	return true
}

// zones compares the time zones of two schemas. old is nil at first.
func (p *Plan) zones(old, next *Schema) {
	var was map[string]*zone.Rules
	if old != nil {
		was = maps.Clone(old.Doc.zones)
	}
	for name, rules := range next.Doc.zones {
		if was[name] == nil {
			p.Adds = append(p.Adds, TimeZones+"."+name)
		} else if !rules.Same(was[name]) {
			p.Changes = append(p.Changes, TimeZones+"."+name)
		}
		delete(was, name)
	}
	for name := range was {
		p.Drops = append(p.Drops, TimeZones+"."+name)
	}
}
