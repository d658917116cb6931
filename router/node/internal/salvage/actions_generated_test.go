package salvage

import (
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"testing"

	"lockstep/router/node/catalog"
)

// branch is a catalog on which an admin takes random actions.
type branch struct {
	*rights
	random *rand.Rand
	name   string
	// clock goes on from one branch to the next, although their revisions repeat.
	clock *uint64
	// touched has the rows that were changed since the branch began.
	touched map[rowKey]bool
}

func (b *branch) fork(name string) *branch {
	r := &rights{Catalog: &catalog.Catalog{Revision: b.Revision}, rows: maps.Clone(b.rows), decisions: maps.Clone(b.decisions)}
	return &branch{rights: r, random: b.random, name: name, clock: b.clock, touched: map[rowKey]bool{}}
}

// act takes an action, which is then logged at the next revision. The log keeps only its last entries.
func (b *branch) act(logSize int) {
	*b.clock++
	b.Revision++
	now, unique := timeOf(*b.clock), fmt.Sprint(b.name, *b.clock)
	name := fmt.Sprint("name", b.random.IntN(4))
	role := rowKey{"roles", name}
	var action string
	switch b.random.IntN(4) {
	case 0:
		action = "post auth_tokens " + name
		b.rows[rowKey{"callers", unique}] = right{written: b.Revision, made: now, name: name}
	case 1:
		action = "delete auth_token " + name
		maps.DeleteFunc(b.rows, func(_ rowKey, row right) bool { return row.name == name })
	case 2:
		action = "put role " + name
		b.rows[role], b.touched[role] = right{revision: b.Revision, written: b.Revision, document: unique}, true
	default:
		action = "delete role " + name
		delete(b.rows, role)
		b.touched[role] = true
	}
	b.Revision++
	b.decisions[unique] = decision{action: action, revision: b.Revision, asked: now}
	maps.DeleteFunc(b.decisions, func(_ string, d decision) bool { return d.revision+2*uint64(logSize) <= b.Revision })
}

func TestAHiddenPartingRepeatsJustWhatWasLost(t *testing.T) {
	const logSize = 20
	for seed := range uint64(2000) {
		random := rand.New(rand.NewPCG(seed, 0))
		live := func(b *branch, actions int) *branch {
			for range actions {
				b.act(logSize)
			}
			return b
		}
		empty := &branch{rights: withAudit(map[rowKey]right{}, nil), random: random, clock: new(uint64)}
		shared := live(empty.fork("shared"), 1+random.IntN(2*logSize))
		former := live(shared.fork("former"), random.IntN(logSize))
		later := random.IntN(2 * logSize)
		present := live(shared.fork("present"), later)

		var want []string
		for k := range present.rows {
			was, isOld := shared.rows[k]
			isLost := isOld && former.rows[k] != was && !present.touched[k]
			isKnown := k.table == "callers" || later < logSize
			if isLost && isKnown {
				want = append(want, k.key)
			}
		}
		slices.Sort(want)
		if got, p := repeated(former.rights, present.rights); !slices.Equal(got, want) {
			t.Fatalf("seed %d: it changes %q, want %q, after %+v", seed, got, want, p)
		}
	}
}
