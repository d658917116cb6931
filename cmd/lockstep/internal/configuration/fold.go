package configuration

import (
	"fmt"
	"maps"
	"slices"

	"lockstep/cmd/lockstep/internal/series"
	"lockstep/router/client"
)

// foldSeries returns a cluster's objects for an export. One object stands for those of a series' groups if
// all have it alike. Any other stays in the folder of its group. files are those that the folder has already.
func (e *Exported) foldSeries(cluster objects, files []*object) (objects, error) {
	folded := maps.Clone(cluster)
	for _, s := range seriesIn(cluster, files) {
		if cluster[Ref{kindGroup, s.Name}] != nil { // that group needs the folder
			continue
		}
		groupsDiffer := ""
		for _, r := range partsOf(s, cluster) {
			file := fileOf(r, files)
			differs := groupsDiffer
			if differs == "" {
				differs = ownFolder(s, r, files)
			}
			if differs == "" {
				differs = folded.fold(s, r, file)
			}
			if differs == "" {
				for _, group := range s.Groups() {
					e.replaced[r.in(group)] = "the file of its series now stands for it"
				}
				continue
			}
			if file != nil && isFolder(file.file) {
				return nil, fmt.Errorf("%s can't stand for all groups, because %s: apply the folder first", file.file, differs)
			}
			e.replaced[r] = differs
			if groupsDiffer == "" {
				e.warnf("each group of the series %s gets its own files, because %s", s, differs)
			}
			if r.Kind == kindGroup { // without a count, no other file stands for the series
				groupsDiffer = differs
			}
		}
	}
	return folded, nil
}

// seriesIn returns the series that have a group in the cluster, by their names.
func seriesIn(cluster objects, files []*object) (all []series.Series) {
	known := map[string]series.Series{}
	for _, o := range files { // its groups may have been created alone, without labels
		if s := o.asSeries(); s.Count > 0 && cluster[Ref{kindGroup, s.Groups()[0]}] != nil {
			known[s.Name] = s
		}
	}
	for _, o := range cluster.sorted() {
		if s, isMember := o.memberOf(); isMember {
			known[s.Name] = s
		}
	}
	for _, name := range slices.Sorted(maps.Keys(known)) {
		all = append(all, known[name])
	}
	return all
}

// partsOf returns the objects that a series' folder could have, the group first.
func partsOf(s series.Series, cluster objects) (parts []Ref) {
	groups := s.Groups()
	for _, o := range cluster.sorted() {
		isOfSeries := o.isInGroupFolder() && slices.Contains(groups, o.group())
		if isOfSeries && !slices.Contains(parts, o.in(s.Name)) {
			parts = append(parts, o.in(s.Name))
		}
	}
	return parts
}

// ownFolder says so if a group has its schema in a folder, which an export never removes.
func ownFolder(s series.Series, r Ref, files []*object) string {
	for _, group := range s.Groups() {
		if own := fileOf(r.in(group), files); own != nil && isFolder(own.file) {
			return own.file + " is a folder"
		}
	}
	return ""
}

func fileOf(r Ref, files []*object) *object {
	if i := slices.IndexFunc(files, func(o *object) bool { return o.Ref == r }); i >= 0 {
		return files[i]
	}
	return nil
}

// fold replaces an object of each group with one of the series, or says what differs. file may be nil.
func (all objects) fold(s series.Series, r Ref, file *object) (differs string) {
	var members []*object
	for _, group := range s.Groups() {
		o := all[r.in(group)]
		if o == nil {
			return "the cluster has no " + r.in(group).String()
		}
		members = append(members, o)
	}
	one := members[0].foldedInto(s)
	isUndescribed := func(o *object) bool { return file == nil || !file.describes(o.foldedInto(s)) }
	isDifferent := func(o *object) bool { return !o.foldedInto(s).sameAs(one) || o.portableStart() != one.portableStart() }
	if i := slices.IndexFunc(members, isDifferent); i >= 0 && slices.ContainsFunc(members, isUndescribed) {
		return fmt.Sprintf("the %s differs from the %s", members[i], members[0])
	}
	if i := slices.IndexFunc(members, isUndescribed); i >= 0 {
		one = members[i].foldedInto(s) // it may be on other nodes than the file names
	}
	for _, o := range members {
		delete(all, o.Ref)
	}
	one.folded = members
	all[r] = one
	return ""
}

// foldedInto is the opposite of expandedFor.
func (o *object) foldedInto(s series.Series) *object {
	one := *o
	one.Ref = o.in(s.Name)
	if o.Kind != kindGroup {
		return &one
	}
	return one.withSpec(func(g *groupSpec) {
		g.Name, g.Count = s.Name, &s.Count
		delete(g.Labels, series.NameLabel)
		delete(g.Labels, series.CountLabel)
	})
}

// members returns the objects of the cluster that an exported one stands for.
func (o *object) members() []*object {
	if o.folded == nil {
		return []*object{o}
	}
	return o.folded
}

func (o *object) setFrom(from client.Position) {
	o.from = from
	for _, member := range o.folded {
		member.from = from
	}
}
