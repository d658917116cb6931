// Package reservations is an example application. Each seat of an event can be claimed once. A hold
// is confirmed, is cancelled, or expires according to tx.now.
package reservations

import (
	_ "embed" // for Schema
	"fmt"
	"math/rand/v2"
	"time"

	"lockstep/testdata/call"
)

// Schema is the example's schema document, YAML.
//
//go:embed schema.yaml
var Schema string

const (
	seatsInRow = 10
	holdFor    = "3s" // of all events of Load
)

// Begin is the start of the first event. The others follow a day apart. Traffic must run before it.
var Begin = time.Date(2030, time.June, 1, 19, 30, 0, 0, time.UTC)

// Size is the amount of data.
type Size struct {
	Events    int
	Rows      int // per event, with ten seats each
	Customers int // 0: fifty
}

func event(n int) string { return fmt.Sprintf("event-%03d", n) }

func seat(row, place int) string { return fmt.Sprintf("%c%02d", 'A'+row, place+1) }

// Load returns the transactions that create the events. There can be at most 19 rows, because each
// is cheaper than the previous one.
func Load(_ uint64, size Size) []string {
	var documents []string
	for e := range size.Events {
		var seats []call.Params
		for row := range size.Rows {
			for place := range seatsInRow {
				seats = append(seats, call.Params{"seat": seat(row, place), "price": 90_00 - 5_00*row})
			}
		}
		documents = append(documents, call.Procedure("add_event", call.Params{
			"id": event(e), "name": fmt.Sprintf("Concert %d", e), "hold_for": holdFor, "seats": seats,
			"starts": Begin.AddDate(0, 0, e).Format(time.RFC3339),
		}))
	}
	return documents
}

// Traffic generates the calls of customers and the sweeper. Pass each result to Answer.
type Traffic struct {
	// Stem is the prefix of reservation ids. Generators that share events need different prefixes.
	Stem string

	rng   *rand.Rand
	size  Size
	asked int           // holds so far
	made  []reservation // those that were granted
	last  *reservation  // the hold that Next has just requested
}

type reservation struct{ id, customer string }

// NewTraffic returns a seeded generator for the events of Load.
func NewTraffic(seed uint64, size Size) *Traffic {
	if size.Customers == 0 {
		size.Customers = 50
	}
	return &Traffic{Stem: "r", rng: call.Rand(seed), size: size}
}

// Next returns the next transaction. Holds are requested, confirmed (early, late or never) and
// cancelled, sometimes by the wrong customer.
func (t *Traffic) Next() string {
	t.last = nil
	switch n := t.rng.IntN(100); {
	case n < 45 || len(t.made) == 0:
		return t.hold()
	case n < 70:
		return call.Procedure("confirm", t.recent(10))
	case n < 80:
		return call.Procedure("cancel", t.recent(60))
	case n < 86:
		return call.Procedure("sweep", call.Params{"at_most": 1 + t.rng.IntN(20)})
	case n < 93:
		return call.Procedure("free_seats", call.Params{"event": event(t.rng.IntN(t.size.Events))})
	}
	return call.Procedure("of_customer", call.Params{"customer": t.customer()})
}

func (t *Traffic) customer() string {
	return fmt.Sprintf("customer-%02d", t.rng.IntN(t.size.Customers))
}

// hold asks for some seats that are next to each other.
func (t *Traffic) hold() string {
	row, first := t.rng.IntN(t.size.Rows), t.rng.IntN(seatsInRow)
	var seats []string
	for n := range 1 + t.rng.IntN(4) {
		if first+n < seatsInRow {
			seats = append(seats, seat(row, first+n))
		}
	}
	t.asked++
	t.last = &reservation{id: fmt.Sprintf("%s-%06d", t.Stem, t.asked), customer: t.customer()}
	return call.Procedure("hold", call.Params{
		"id": t.last.id, "event": event(t.rng.IntN(t.size.Events)), "customer": t.last.customer, "seats": seats,
	})
}

// Answer takes the result of the last transaction, or nil if it aborted.
func (t *Traffic) Answer(result []byte) {
	if t.last != nil && result != nil {
		t.made = append(t.made, *t.last)
	}
}

// recent picks a recent reservation with its customer or, rarely, a wrong one.
func (t *Traffic) recent(among int) call.Params {
	r := t.made[len(t.made)-1-t.rng.IntN(min(among, len(t.made)))]
	if t.rng.IntN(20) == 0 {
		r.customer = t.customer()
	}
	return call.Params{"id": r.id, "customer": r.customer}
}
