package salvage

import (
	"slices"

	"lockstep/router/callers"
	"lockstep/router/node/catalog"
)

func (s *search) remedyForRole(k rowKey) remedy {
	now := s.present.rows[k]
	was, stays := s.former.rows[k]
	isEqual := stays && was.hasDocumentOf(now)
	if isEqual && !was.supersedes(now) {
		return remedy{}
	}
	if s.overrule("put role " + k.key) {
		return remedy{}
	}
	if isEqual {
		return restoration(k, was, now) // so that no version in between replaces it
	}
	role := "role " + k.key
	needsLaterFormat := stays && s.former.Format > s.present.Format
	if needsLaterFormat || s.isGrantedAnew(k.key) {
		return remedy{what: role + " had been changed or deleted, but stays because it was granted anew or needs a later format: check it"}
	}
	if !stays {
		return deletion(k, role+" is deleted again")
	}
	presentMayBeLater := s.isUnknown && was.written <= s.seen || now.isRestored() && !was.supersedes(now)
	if presentMayBeLater { // and it may be the narrower one
		return doubtAbout(k)
	}
	return restoration(k, was, now) // nothing can tell whether the former role is narrower, but it is the last decision
}

// restoration keeps the former role's version, so that a former catalog which has more can still change it.
func restoration(k rowKey, was, now right) remedy {
	set := step{"document": "params.document", "version": "params.version"}
	if was.whole != now.whole {
		set["whole"] = "params.whole"
	}
	return remedy{
		what:  "role " + k.key + " is changed again",
		steps: []step{{"update": step{"table": k.table, "key": []string{"params.key"}, "set": set}}},
	}
}

// reportOnRole is for a role that the former catalog is not known to have seen. A lost decision about it may still be the later one.
func (s *search) reportOnRole(k rowKey) remedy {
	now := s.present.rows[k]
	was, stays := s.former.rows[k]
	_, wasDeleted := s.lastLost("delete role " + k.key)
	wasChanged := was.written > s.seen && !was.hasDocumentOf(now) && !now.isRestored()
	isLost := stays && wasChanged || !stays && wasDeleted
	if isLost && !s.overrule("put role "+k.key) {
		return doubtAbout(k)
	}
	return remedy{}
}

func doubtAbout(role rowKey) remedy {
	return remedy{what: "role " + role.key + " was changed or deleted in the former catalog, but stays because nothing tells which decision is the later one: check it"}
}

// isGrantedAnew reports whether a token or task has a role that it got after the catalogs parted.
func (s *search) isGrantedAnew(role string) bool {
	for _, token := range s.present.Directory().Tokens {
		k := rowKey{"callers", token.ID}
		_, inBoth := s.former.rows[k]
		isNew := !inBoth && !s.knew(k)
		hasRole := slices.ContainsFunc(token.Grants, func(g callers.Grant) bool { return g.Role == role })
		if isNew && hasRole {
			return true
		}
	}
	return slices.ContainsFunc(s.present.Tasks, func(t catalog.Task) bool {
		return t.Version > s.seen && t.Definition.Role == role
	})
}
