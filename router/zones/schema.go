package zones

import (
	"slices"

	"lockstep/engine/schema"
	"lockstep/engine/zone"
)

// Zone returns the rules of a zone as schemas store them. Its errors are meant for the user.
func (r *Rules) Zone(name string) (*zone.Rules, error) {
	data, err := r.read(name)
	if err != nil {
		return nil, err
	}
	if r == Early {
		return zone.Parse(EarlyVersion, data)
	}
	return zone.Parse(Version(), data)
}

// ParseSchema parses a schema that belongs to no group, and gives it the built-in rules.
func ParseSchema(src []byte) (*schema.Document, []schema.Problem) {
	doc, problems := schema.Parse(src)
	if problems != nil {
		return nil, problems
	}
	return Attach(doc, nil)
}

// Attach gives a document the rules of its zones: those of the present schema, which may be nil,
// and the built-in ones for the other zones and for those to update.
func Attach(doc, present *schema.Document, update ...string) (*schema.Document, []schema.Problem) {
	return doc.WithZones(func(name string) (*zone.Rules, error) {
		if stored := present.Zones()[name]; stored != nil && !slices.Contains(update, name) {
			return stored, nil
		}
		return Current.Zone(name)
	})
}

// Outdated returns the zones of a schema for which this program has newer rules that differ. doc may be nil.
func Outdated(doc *schema.Document) (names []string) {
	for name, stored := range doc.Zones() {
		if stored.Release >= Version() {
			continue
		}
		if newer, err := Current.Zone(name); err == nil && !newer.Same(stored) {
			names = append(names, name)
		}
	}
	slices.Sort(names)
	return names
}
