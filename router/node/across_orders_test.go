package node_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"lockstep/engine/across/coordinator"
	"lockstep/engine/across/participant"
	"lockstep/router/across/driver"
	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/repair"
)

// twoAttempts is a payment from asia to us. Its coordinator eu has the first attempt, and asia has the retry.
type twoAttempts struct {
	*revival
	retry *coordinator.Record
}

// retryFates are what us may have done with the retry. It has always aborted the first attempt.
var retryFates = map[string]func(*revival) *coordinator.Record{
	"lost":    func(v *revival) *coordinator.Record { return v.commitRetry("asia", "us") },
	"aborted": func(v *revival) *coordinator.Record { return v.commitRetry("asia") },
	"listed": func(v *revival) *coordinator.Record {
		retry := v.commitRetry("asia")
		v.list(driver.LossOf(retry, driver.PartsIn(v.us, retry)))
		return retry
	},
	"committed": func(v *revival) *coordinator.Record {
		retry := v.prepareRetry()
		v.tell("asia", retry.Decision().Operation())
		v.tell("us", retry.Decision().Operation())
		return retry
	},
}

func newTwoAttempts(t *testing.T, fate string, change ...func(*node.Config)) twoAttempts {
	v := newRevival(t, "asia", change...)
	v.tell("asia", participant.Decide{Attempt: v.record.Attempt}.Operation())
	v.reviveCommit()
	return twoAttempts{v, retryFates[fate](v)}
}

func (v *revival) list(loss participant.Loss) {
	if err := driver.ListLoss(v.t.Context(), v.n1.Groups(), v.us, loss); err != nil {
		v.t.Fatal(err)
	}
}

// applyAll follows the advice for each listed part, and takes no refusal for a failure.
func (v twoAttempts) applyAll(parts []api.MissingPart) {
	for _, part := range parts {
		v.n1.send("POST", "/v1/groups/us/repair", fmt.Sprintf(`{"revision": %d}`, part.Revision), jsonBody)
	}
}

var settlingSteps = map[string]func(twoAttempts){
	"recovery": func(v twoAttempts) { v.recover(); v.missing("us") },
	"return":   func(v twoAttempts) { v.searchAsReturningCopy(v.retry, 1) },
	"oldest":   func(v twoAttempts) { v.applyAll(v.missing("us")) },
	"newest": func(v twoAttempts) {
		parts := v.missing("us")
		slices.Reverse(parts)
		v.applyAll(parts)
	},
}

func allOrders(steps ...string) (orders [][]string) {
	if len(steps) == 1 {
		return [][]string{steps}
	}
	for i, first := range steps {
		for _, rest := range allOrders(slices.Concat(steps[:i], steps[i+1:])...) {
			orders = append(orders, append([]string{first}, rest...))
		}
	}
	return orders
}

// Whenever the operator repairs, a part runs once, and the searches leave nothing else listed.
func TestSlowTwoAttemptsCountOnceInEveryOrder(t *testing.T) {
	for fate := range retryFates {
		orders := allOrders("recovery", "return", "oldest")
		if fate == "listed" { // only then is there a choice
			orders = append(orders, allOrders("recovery", "return", "newest")...)
		}
		for _, order := range orders {
			simulateCase(t, fate+"/"+strings.Join(order, ","), func(t *testing.T) {
				v := newTwoAttempts(t, fate)
				for _, step := range order {
					settlingSteps[step](v)
				}
				v.applyAll(v.missing("us"))
				v.lacksNothing("in the end")
				v.isPaidOnce("asia")
			})
		}
	}
}

func TestSlowTwoAttemptsCountOnceAfterTheSearchesOfAnEarlierFormat(t *testing.T) {
	for fate := range retryFates {
		simulateCase(t, fate, func(t *testing.T) {
			v := newTwoAttempts(t, fate, func(c *node.Config) { node.KnowFormat(c, participant.WithdrawFormat-1) })
			for _, step := range []string{"recovery", "return", "oldest"} {
				settlingSteps[step](v)
			}
			v.lacksNothing("in the end")
			v.isPaidOnce("asia")
		})
	}
}

func TestSlowASecondPartWithOneIDRunsOnlyOnRequest(t *testing.T) {
	simulate(t, func(t *testing.T) {
		v := newTwoAttempts(t, "listed")
		parts := v.missing("us")
		v.applyAll(parts[:1])
		order := fmt.Sprintf(`{"revision": %d`, parts[1].Revision)
		v.n1.refuses("POST", "/v1/groups/us/repair", order+"}", 409, "in_doubt", "--apply --again")
		v.n1.refuses("POST", "/v1/groups/us/repair", order+`, "again": true, "discard": true}`, 422, "invalid", "either")
		v.isPaidOnce("asia")

		v.n1.must("POST", "/v1/groups/us/repair", order+`, "again": true}`)
		v.n1.awaitBalance("us", "a", 120)
		v.lacksNothing("after both repairs")
	})
}

func TestSlowARepairDoesNotOvertakeAnUndecidedRetry(t *testing.T) {
	simulate(t, func(t *testing.T) {
		v := newRevival(t, "eu")
		v.reviveCommit()
		v.prepareRetry("eu")
		order := fmt.Sprintf(`{"revision": %d}`, v.record.Parts[1].PreparedAt)
		v.n1.refuses("POST", "/v1/groups/us/repair", order, 503, "unavailable", "undecided")
	})
}

func TestSlowDiscardingOneAttemptKeepsTheOther(t *testing.T) {
	for _, discarded := range []int{0, 1} {
		simulateCase(t, fmt.Sprint(discarded), func(t *testing.T) {
			v := newTwoAttempts(t, "listed")
			v.n1.must("POST", "/v1/groups/us/repair", fmt.Sprintf(`{"revision": %d, "discard": true}`, v.missing("us")[discarded].Revision))
			v.recover()
			v.repair("us")
			v.isPaidOnce("asia")
		})
	}
}

func TestSlowALostRetryIsListedThoughNoCopyReturns(t *testing.T) {
	simulate(t, func(t *testing.T) {
		v := newTwoAttempts(t, "lost")
		v.recover()
		v.repair("us")
		v.isPaidOnce("asia")
	})
}

func TestSlowARetryIsNotRepairedWhereTheRevivedAttemptHasRun(t *testing.T) {
	simulate(t, func(t *testing.T) {
		v := newRevival(t, "asia")
		v.tell("asia", participant.Decide{Attempt: v.record.Attempt}.Operation())
		v.n1.recordCommit("eu", "a")
		v.n1.awaitBalance("us", "a", 110)
		retry := v.commitRetry("asia", "us")
		loss := driver.LossOf(retry, driver.PartsIn(v.us, retry))
		v.list(loss)
		v.n1.refuses("POST", "/v1/groups/us/repair", fmt.Sprintf(`{"revision": %d}`, loss.Revision), 409, "in_doubt", "another part")

		v.recover()
		v.lacksNothing("after the search")
		v.isPaidOnce("asia")
	})
}

// An outvoted copy's group uses revisions again, so the retry may have the same one, or a lower one.
func TestSlowTwoAttemptsAreOneLossWhateverTheirRevisions(t *testing.T) {
	for _, format := range []uint32{participant.WithdrawFormat - 1, participant.WithdrawFormat} {
		for lower := range uint64(2) {
			simulateCase(t, fmt.Sprintf("format %d, lower by %d", format, lower), func(t *testing.T) {
				v := newRevival(t, "asia", func(c *node.Config) { node.KnowFormat(c, format) })
				v.tell("asia", participant.Decide{Attempt: v.record.Attempt}.Operation())
				v.reviveCommit()
				retry := v.prepareRetry("us")
				retry.Parts[1].PreparedAt = v.record.Parts[1].PreparedAt - lower
				v.tell("asia", retry.Decision().Operation())
				shared := retry.Parts[1].PreparedAt - 1
				former := repair.Outvoted{Shared: shared, After: shared, Last: shared + 2, Attempts: []string{retry.Attempt}}
				if err := v.n1.SearchOutvoted(t.Context(), "us", former); err != nil {
					t.Fatal(err)
				}
				v.repair("us")
				v.isPaidOnce("asia")
			})
		}
	}
}

// The group us never searches here, so the search of eu must settle both attempts.
func TestSlowTwoAttemptsWithOneRevisionAreSettledByAnotherGroup(t *testing.T) {
	for _, commits := range []bool{false, true} {
		simulateCase(t, fmt.Sprint("us commits the retry: ", commits), func(t *testing.T) {
			v := newRevival(t, "asia")
			v.tell("asia", participant.Decide{Attempt: v.record.Attempt}.Operation())
			v.reviveCommit()
			retry := v.prepareRetry()
			retry.Parts[1].PreparedAt = v.record.Parts[1].PreparedAt
			v.tell("asia", retry.Decision().Operation())
			if commits {
				v.tell("us", retry.Decision().Operation())
				v.recover()
			} else {
				v.tell("us", participant.Decide{Attempt: retry.Attempt}.Operation())
				v.list(driver.LossOf(retry, driver.PartsIn(v.us, retry)))
				v.recover()
				v.repair("us")
			}
			v.lacksNothing("in the end")
			v.isPaidOnce("asia")
		})
	}
}
