package policy

import "time"

// BindsByLabel returns a require that may bind a group whose labels are unknown, or nil.
func (s *Set) BindsByLabel(now time.Time) *Ban {
	for _, p := range s.policies {
		forCopies := p.Enabled && matchesTask(p.Task, TaskCopy) && p.takesCopy()
		if !forCopies || p.groups == nil || !p.groups.names("group.labels") {
			continue
		}
		if ban := p.forbids(&Group{}, &Node{}, now); ban != nil {
			ban.Failure = "" // that node is not a real one
			return ban
		}
	}
	return nil
}
