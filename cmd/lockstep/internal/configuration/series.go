package configuration

import (
	"encoding/json/jsontext"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"lockstep/cmd/lockstep/internal/series"
	"lockstep/router/api"
	"lockstep/router/client"
)

// A group.yaml with a count describes a series. Its folder's group, schema and consumers stand for one of each in
// every group. Read expands them, so a plan knows only ordinary groups. An export folds equal ones again.

// isInGroupFolder reports whether the object's file is below groups/GROUP.
func (r Ref) isInGroupFolder() bool {
	return r.Kind == kindGroup || r.Kind == kindSchema || r.Kind == kindConsumer
}

// in returns the same object of another group.
func (r Ref) in(group string) Ref {
	_, rest, isBelow := strings.Cut(r.Name, "/")
	if isBelow {
		group += "/" + rest
	}
	return Ref{r.Kind, group}
}

// asSeries returns what a group's file describes. Its count is 0 for a single group.
func (o *object) asSeries() series.Series {
	s := series.Series{Name: o.Name}
	if o.Kind != kindGroup {
		return s
	}
	if count := decoded[groupSpec](o.doc).Count; count != nil {
		s.Count = *count
	}
	return s
}

func (o *object) checkCount(g groupSpec) error {
	raw, _ := o.asJSON() // g was decoded from it
	if _, isGiven := decoded[map[string]any](raw)["count"]; !isGiven {
		return nil
	}
	if g.Count == nil || *g.Count < 1 || *g.Count > client.MaxSeriesCount {
		return o.wrong("/count", "write a number from 1 to %d, or leave it out for a single group", client.MaxSeriesCount)
	}
	last := client.GroupInSeries(o.Name, *g.Count-1)
	if p := api.CheckGroupName(last); p != nil {
		return o.wrong("/count", "the last group would be %s, but %s", last, p.Errors[0].Detail)
	}
	for _, label := range []string{series.NameLabel, series.CountLabel} {
		if _, given := g.Labels[label]; given {
			return o.wrong("/labels/"+label, "count sets this label: remove it")
		}
	}
	return nil
}

// withSpec returns a group with an edited normal form.
func (o *object) withSpec(edit func(*groupSpec)) *object {
	edited, g := *o, decoded[groupSpec](o.doc)
	if g.Labels == nil {
		g.Labels = map[string]string{}
	}
	if g.Settings == nil {
		g.Settings = map[string]jsontext.Value{}
	}
	edit(&g)
	edited.doc, _ = json.Marshal(g, json.Deterministic(true)) // it was decoded from JSON
	return &edited
}

// expandSeries replaces the objects of each series with those of its groups.
func (f *Folder) expandSeries() error {
	files := f.objects.sorted()
	all := map[string]series.Series{}
	for _, o := range files {
		if s := o.asSeries(); s.Count > 0 {
			all[s.Name] = s
			f.series = append(f.series, o)
		}
	}
	isOfSeries := func(o *object) bool { return o.isInGroupFolder() && all[o.group()].Count > 0 }
	maps.DeleteFunc(f.objects, func(_ Ref, o *object) bool { return isOfSeries(o) })
	var mistakes []error
	for _, o := range only(files, isOfSeries) {
		s := all[o.group()]
		for _, group := range s.Groups() {
			member := o.expandedFor(s, group)
			if own := f.objects[member.Ref]; own != nil {
				mistakes = append(mistakes, fmt.Errorf("%s: %s describes the %s too, as one of its series: remove one of them", own.file, o.file, member))
			}
			f.objects[member.Ref] = member
		}
	}
	return errors.Join(mistakes...)
}

func (o *object) expandedFor(s series.Series, group string) *object {
	member := *o
	member.Ref, member.series = o.in(group), s.Name
	if o.Kind != kindGroup {
		return &member
	}
	return member.withSpec(func(g *groupSpec) {
		g.Name, g.Count = group, nil
		maps.Copy(g.Labels, s.Labels())
	})
}

// adopted returns the file of a series' group as it applies to one that was created alone. That keeps its own labels.
func (p *Plan) adopted(file, existing *object) *object {
	if file.series == "" || existing == nil {
		return file
	}
	if _, isMember := existing.memberOf(); isMember {
		return file
	}
	const unlabelled = "the group %s lacks the labels of the series %s, and keeps its own, %v: " +
		"a policy for the series' labels misses it, and a pattern may not notice that a group is missing"
	has := decoded[groupSpec](existing.doc).Labels
	var pairs []string
	for _, name := range slices.Sorted(maps.Keys(has)) {
		pairs = append(pairs, name+"="+has[name])
	}
	p.Warnings = append(p.Warnings, fmt.Sprintf(unlabelled, file.Name, file.series, pairs))
	return file.withSpec(func(g *groupSpec) { g.Labels = has })
}

// memberOf returns the series of a cluster's group.
func (o *object) memberOf() (s series.Series, isMember bool) {
	if o.Kind != kindGroup {
		return s, false
	}
	return series.Of(o.Name, decoded[groupSpec](o.doc).Labels)
}

// checkSeries refuses each file that would make keys choose other groups than before.
func (p *Plan) checkSeries() error {
	var all []error
	for _, file := range p.series {
		all = append(all, p.checkSameCount(file))
	}
	for _, name := range slices.Sorted(maps.Keys(p.cluster.groups)) {
		s, isMember := series.Of(name, p.cluster.groups[name].Labels)
		single := p.folder[Ref{kindGroup, s.Name}]
		if isMember && single != nil && p.cluster.groups[s.Name] == nil {
			all = append(all, single.wrong("", "the cluster has the series %s: add count: %d, or give a single group another name", s, s.Count))
		}
	}
	if err := joinDistinct(all); err != nil {
		return fmt.Errorf("nothing was changed:\n%w", err)
	}
	return nil
}

func (p *Plan) checkSameCount(file *object) error {
	const remedy = `give the new series another name, and copy the data as "One database in many groups" in the manual says`
	wanted := file.asSeries()
	if p.cluster.groups[wanted.Name] != nil {
		return file.wrong("/count", "the group %s exists, and a group can't be split: remove count, or %s", wanted.Name, remedy)
	}
	existing, isLabelled := p.cluster.seriesNamed(wanted.Name)
	if isLabelled && existing != wanted {
		const otherCount = "the series has %d groups, and another count would send keys to groups without their data: write %[1]d, or %s"
		return file.wrong("/count", otherCount, existing.Count, remedy)
	}
	missing := only(wanted.Groups(), func(group string) bool { return p.cluster.groups[group] == nil })
	if isLabelled && len(missing) > 0 {
		const lacks = "the series %s lacks %s, which would be created empty: if that had data, restore it instead"
		p.Warnings = append(p.Warnings, fmt.Sprintf(lacks, wanted.Name, strings.Join(missing, ", ")))
	}
	numbered := only(slices.Sorted(maps.Keys(p.cluster.groups)), func(group string) bool {
		_, isNumbered := series.Number(wanted.Name, group)
		return isNumbered
	})
	if !isLabelled && len(numbered) > 0 && !sameNodes(numbered, wanted.Groups()) {
		return file.wrong("/count", "the cluster has %s, which are not the series %s: restore or create the groups that are missing, or %s",
			strings.Join(numbered, ", "), wanted, remedy)
	}
	return nil
}

// seriesNamed returns the series that the labels of the cluster's groups describe.
func (c *cluster) seriesNamed(name string) (series.Series, bool) {
	for _, group := range slices.Sorted(maps.Keys(c.groups)) {
		if s, isMember := series.Of(group, c.groups[group].Labels); isMember && s.Name == name {
			return s, true
		}
	}
	return series.Series{}, false
}

// refusals collects the errors of a plan. One that several groups of a series share appears once, with their names.
type refusals struct {
	errs   []error
	groups map[string][]string // by the text of the error
}

func (r *refusals) add(o *object, err error) {
	if r.groups == nil {
		r.groups = map[string][]string{}
	}
	if r.groups[err.Error()] == nil {
		r.errs = append(r.errs, err)
	}
	if o != nil && o.series != "" {
		r.groups[err.Error()] = append(r.groups[err.Error()], o.group())
	}
}

// joined returns nil if there are none.
func (r *refusals) joined() error {
	var all []error
	for _, err := range r.errs {
		if groups := r.groups[err.Error()]; groups != nil {
			err = fmt.Errorf("%w (in %s)", err, strings.Join(groups, ", "))
		}
		all = append(all, err)
	}
	return errors.Join(all...)
}

// joinDistinct leaves out repetitions.
func joinDistinct(all []error) error {
	var distinct []error
	seen := map[string]bool{}
	for _, err := range all {
		if err != nil && !seen[err.Error()] {
			seen[err.Error()] = true
			distinct = append(distinct, err)
		}
	}
	return errors.Join(distinct...)
}

// shownDetails has the first group for which a plan has shown some details of a file.
type shownDetails map[[2]string]string

// sameAs returns an earlier group of the same series whose details differ only in its name, or "".
func (shown shownDetails) sameAs(c *Change, details string) (first string) {
	if c.is.series == "" || details == "" {
		return ""
	}
	key := [2]string{c.File, strings.ReplaceAll(details, c.is.group(), c.is.series)}
	first = shown[key]
	if first == "" {
		shown[key] = c.is.group()
	}
	return first
}
