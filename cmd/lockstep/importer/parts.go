package importer

import (
	"encoding/json"
	"maps"
	"regexp"
	"slices"
	"strconv"
)

const zonesSection = "time_zones"

// Parts is a schema document: its tables, procedures and so on, each by name. A time zone has its
// position in the list.
type Parts map[string]map[string]json.RawMessage

// UnmarshalJSON reads a document.
func (p *Parts) UnmarshalJSON(document []byte) error {
	var sections map[string]json.RawMessage
	if err := json.Unmarshal(document, &sections); err != nil {
		return err
	}
	*p = Parts{}
	for name, text := range sections {
		var zones []string
		parts := map[string]json.RawMessage{}
		into := any(&parts)
		if name == zonesSection {
			into = &zones
		}
		if err := json.Unmarshal(text, into); err != nil {
			return err
		}
		for i, zone := range zones {
			parts[zone] = strconv.AppendInt(nil, int64(i), 10)
		}
		(*p)[name] = parts
	}
	return nil
}

// MarshalJSON writes the document.
func (p Parts) MarshalJSON() ([]byte, error) {
	sections := map[string]any{}
	for name, parts := range p {
		sections[name] = parts
	}
	if zones, ok := p[zonesSection]; ok {
		position := func(zone string) int { i, _ := strconv.Atoi(string(zones[zone])); return i }
		list := append([]string{}, slices.Sorted(maps.Keys(zones))...)
		slices.SortStableFunc(list, func(a, b string) int { return position(a) - position(b) })
		sections[zonesSection] = list
	}
	return json.Marshal(sections)
}

// Set adds or replaces a part. With nil it removes the part, and the section if that was its last.
func (p Parts) Set(section, name string, part json.RawMessage) {
	if p[section] == nil {
		p[section] = map[string]json.RawMessage{}
	}
	if p[section][name] = part; part == nil {
		delete(p[section], name)
	}
	if len(p[section]) == 0 {
		delete(p, section)
	}
}

// In JSON, a line break in an expression is \n.
var jsonEscape, callOfFunction = regexp.MustCompile(`\\(u....|.)`), regexp.MustCompile(`(\w+) *\(`)

// Tables returns tables with the time zones and the functions that their defaults and checks may need.
func (p Parts) Tables(names []string) Parts {
	chosen := Parts{}
	var add func(section, name string)
	add = func(section, name string) {
		if part := p[section][name]; part != nil && chosen[section][name] == nil {
			chosen.Set(section, name, part)
			for _, call := range callOfFunction.FindAllSubmatch(jsonEscape.ReplaceAll(part, []byte(" ")), -1) {
				add("functions", string(call[1]))
			}
		}
	}
	for _, name := range names {
		add("tables", name)
	}
	for zone := range p[zonesSection] {
		add(zonesSection, zone)
	}
	return chosen
}
