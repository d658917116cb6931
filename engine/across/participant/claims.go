package participant

import "slices"

// These limits are part of the meaning of the log.
const (
	// claimMillis is how long a claim lasts unless its request is sent again.
	claimMillis = 250
	maxClaims   = 64
	// briefMillis is the age up to which a part is expected to end soon. A transaction that
	// meets an older one leaves no claim, because that would stop others in vain.
	briefMillis = 1000
)

// claim is a use that a held request waits for. It has no owner: any request of the same
// sort with that use redeems it.
type claim struct {
	Mark
	byPart      bool
	untilMillis int64
}

// Claims are the claims of a group, oldest first.
type Claims struct {
	list    []claim
	Changed bool // they must be stored
}

// Empty reports whether there are no claims.
func (cs *Claims) Empty() bool { return len(cs.list) == 0 }

// Expire drops the claims that were not renewed.
func (cs *Claims) Expire(nowMillis int64) {
	cs.drop(func(c claim) bool { return c.untilMillis <= nowMillis })
}

func (cs *Claims) redeem(uses []Mark, byPart bool) {
	cs.drop(func(c claim) bool { return c.byPart == byPart && slices.Contains(uses, c.Mark) })
}

func (cs *Claims) drop(ended func(claim) bool) {
	before := len(cs.list)
	cs.list = slices.DeleteFunc(cs.list, ended)
	cs.Changed = cs.Changed || len(cs.list) < before
}

func (cs *Claims) add(c claim) {
	if i := slices.IndexFunc(cs.list, func(x claim) bool { return x.Mark == c.Mark && x.byPart == c.byPart }); i >= 0 {
		cs.list[i], cs.Changed = c, true
	} else if len(cs.list) < maxClaims || c.Kind == OnSchema {
		cs.list, cs.Changed = append(cs.list, c), true
	}
}

// against finds a use of a new prepare that has to give way. Only claims that are older than
// the prepare's own count, so that two claims never wait for each other.
func (cs *Claims) against(uses []Mark) (Mark, bool) {
	for _, c := range cs.list {
		if c.byPart && slices.Contains(uses, c.Mark) {
			break
		}
		for _, use := range uses {
			if use.Kind == c.Kind && use.Key == c.Key && use.Mode.conflicts(c.Mode) {
				return use, true
			}
		}
	}
	return Mark{}, false
}
