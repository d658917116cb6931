package series

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"lockstep/cmd/lockstep/internal/command"
	"lockstep/engine/access"
	"lockstep/router/api"
	"lockstep/router/client"
)

// The labels of a series' groups.
const (
	NameLabel  = "series"
	CountLabel = "series_count"
)

// Series is a name and a number of groups.
type Series struct {
	Name  string
	Count int
}

func (s Series) String() string {
	return client.GroupInSeries(s.Name, 0) + " to " + client.GroupInSeries(s.Name, s.Count-1)
}

// Groups returns the names of its groups, by their numbers.
func (s Series) Groups() []string {
	names := make([]string, s.Count)
	for i := range names {
		names[i] = client.GroupInSeries(s.Name, i)
	}
	return names
}

// Labels returns the labels that make a group a member.
func (s Series) Labels() map[string]string {
	return map[string]string{NameLabel: s.Name, CountLabel: strconv.Itoa(s.Count)}
}

// Of returns the series that a group is a member of.
func Of(group string, labels map[string]string) (s Series, isMember bool) {
	s.Name = labels[NameLabel]
	s.Count, _ = strconv.Atoi(labels[CountLabel]) // without a count, no number is below it
	number, isNumbered := Number(s.Name, group)
	return s, isNumbered && number < s.Count && s.Count <= client.MaxSeriesCount
}

// Number returns a group's number, if it has the name of a group in that series.
func Number(series, group string) (number int, isNumbered bool) {
	number, err := strconv.Atoi(strings.TrimPrefix(group, series+"-"))
	return number, err == nil && number >= 0 && client.GroupInSeries(series, number) == group
}

// IsPattern reports whether an argument stands for several groups, as in a role. No group's name has a *.
func IsPattern(argument string) bool { return strings.Contains(argument, "*") }

// Match is what a pattern covers.
type Match struct {
	Groups []api.GroupStatus
	// Note names the groups that match beside a series, if there are any.
	Note string
}

// Names returns the names of the groups.
func (m Match) Names() (names []string) {
	for i := range m.Groups {
		names = append(names, m.Groups[i].Name)
	}
	return names
}

// Matching asks the cluster for the groups of a pattern. If NAME is a series, NAME-* means exactly that.
func Matching(ctx context.Context, cl *client.Client, pattern string) (Match, error) {
	list, err := command.Decode[struct{ Groups []api.GroupStatus }](cl.Groups(ctx))
	if client.HasCode(err, "forbidden") {
		return Match{}, fmt.Errorf("a pattern needs a built-in role, such as reader, to list its groups; without one, name each group: %w", err)
	}
	if err != nil {
		return Match{}, fmt.Errorf("listing the groups for %s: %w", pattern, err)
	}
	return match(list.Groups, pattern)
}

func match(all []api.GroupStatus, pattern string) (m Match, err error) {
	m.Groups = slices.DeleteFunc(all, func(g api.GroupStatus) bool { return !access.Covers(pattern, g.Name) })
	if len(m.Groups) == 0 {
		return m, &client.Problem{Code: "unknown_group", Detail: fmt.Sprintf("no group that you may see matches %q: lockstep group list shows them", pattern)}
	}
	slices.SortFunc(m.Groups, func(a, b api.GroupStatus) int { return strings.Compare(a.Name, b.Name) })
	covered := m.series()
	if i := slices.IndexFunc(covered, func(s Series) bool { return pattern == s.Name+"-*" }); i >= 0 {
		covered = covered[i : i+1]
		m.keepOnly(covered[0])
	}
	m.noteStrangers(covered)
	names := m.Names()
	isPresent := func(group string) bool { return !access.Covers(pattern, group) || slices.Contains(names, group) }
	for _, s := range covered {
		if missing := slices.DeleteFunc(s.Groups(), isPresent); len(missing) > 0 {
			return m, fmt.Errorf("%s has only a part of the series %s, because these groups don't exist or you have no role in them: %s; "+
				"restore a lost group, finish an interrupted lockstep apply, or name one group", pattern, s, strings.Join(missing, ", "))
		}
	}
	return m, nil
}

// series returns those that have a member among the groups.
func (m Match) series() (all []Series) {
	for i := range m.Groups {
		s, isMember := Of(m.Groups[i].Name, m.Groups[i].Labels)
		if isMember && !slices.Contains(all, s) {
			all = append(all, s)
		}
	}
	return all
}

// noteStrangers names the groups that a pattern for series may cover by mistake.
func (m *Match) noteStrangers(covered []Series) {
	others := m.Names()
	for _, s := range covered {
		members := s.Groups()
		others = slices.DeleteFunc(others, func(group string) bool { return slices.Contains(members, group) })
	}
	if len(covered) > 0 && len(others) > 0 {
		m.Note = fmt.Sprintf("the pattern also covers these groups, which %s-* would leave out: %s", covered[0].Name, strings.Join(others, ", "))
	}
}

// keepOnly leaves out the groups that only begin with a series' name. A fork would count twice, or lose the data
// that it was meant to keep.
func (m *Match) keepOnly(s Series) {
	members := s.Groups()
	others := slices.DeleteFunc(m.Names(), func(group string) bool { return slices.Contains(members, group) })
	if len(others) > 0 {
		m.Note = fmt.Sprintf("these groups are left out, because they are not in the series %s: %s", s, strings.Join(others, ", "))
	}
	m.Groups = slices.DeleteFunc(m.Groups, func(g api.GroupStatus) bool { return slices.Contains(others, g.Name) })
}
