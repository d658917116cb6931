package api

import (
	"slices"
	"strings"

	"lockstep/engine/schema"
)

// Consent is what a request says about one kind of harm that a change may do.
type Consent string

const (
	// ConsentUnsaid refuses the harm in a real change. A dry run only shows it.
	ConsentUnsaid Consent = ""
	// ConsentAllow accepts the harm.
	ConsentAllow Consent = "allow"
	// ConsentRefuse refuses the harm, also in a dry run.
	ConsentRefuse Consent = "refuse"
)

// Conversions returns the columns whose values the change replaces for good.
func (p *SchemaPlan) Conversions() (places []string) {
	for _, place := range p.Changes {
		if IsColumnPlace(place) && !p.Recomputes(place) {
			places = append(places, place)
		}
	}
	return places
}

// IsColumnPlace reports whether a place of a plan is a column.
func IsColumnPlace(place string) bool {
	parts := strings.Split(place, ".")
	return len(parts) == 4 && parts[0] == "tables" && parts[2] == "columns"
}

// Recomputes reports whether a changed place is a computed column. That loses nothing, because a column
// with values of its own can't become one.
func (p *SchemaPlan) Recomputes(place string) bool {
	return slices.ContainsFunc(p.Passes, func(pass SchemaPass) bool { return slices.Contains(pass.For, place+".computed") })
}

// LossPlaces returns all places whose data the change drops, deletes or converts.
func (p *SchemaPlan) LossPlaces() (places []string) {
	for _, l := range p.Lost {
		places = append(places, l.Place)
	}
	for _, d := range p.Dependants {
		if d.Kind == schema.OnMessages {
			places = append(places, d.Name)
		}
	}
	return append(places, p.Conversions()...)
}

// LosesData reports whether the change needs drops=allow. A list of dependants that was cut may hide a loss.
func (p *SchemaPlan) LosesData() bool { return p.LossPlaces() != nil || p.MoreDependants > 0 }

// BreaksOthers reports whether the change needs breaks=allow.
func (p *SchemaPlan) BreaksOthers() bool { return p.MoreDependants > 0 || p.FirstOther() >= 0 }

// FirstOther returns the index of the first dependant that needs breaks=allow, or -1. Whoever accepts a loss
// also accepts that the data's readers lose it, so those don't count.
func (p *SchemaPlan) FirstOther() int {
	lost := p.LossPlaces()
	isOther := func(d SchemaDependant) bool {
		switch d.Kind {
		case schema.OnFeed, schema.OnMessages:
			return !slices.Contains(lost, d.Name)
		case schema.OnConsumer:
			topic, _, _ := strings.Cut(d.Name, "/")
			return !slices.Contains(lost, "topics."+topic)
		}
		return true
	}
	return slices.IndexFunc(p.Dependants, isOther)
}
