package messages

import (
	"cmp"
	"slices"
	"strconv"
	"time"

	"lockstep/bench/check"
)

// leaseRounding allows for the log's times, which are whole milliseconds.
const leaseRounding = 2 * time.Millisecond

// Delivery is a message as a worker saw it. Its lease began between asked and arrived.
type Delivery struct {
	Number, Attempt int
	ID              string
	Asked, Arrived  time.Duration // since the run began
	Acknowledged    bool
}

// Log has all deliveries of messages that are numbered from 0.
type Log struct {
	Messages int
	Lease    time.Duration
	Keys     int  // 0: one for about 20 messages
	Spans    bool // some neighbours have no key, so that a consumer stores them together
	All      []Delivery
}

// Key gives every second message a key, or fewer with Spans.
func (l *Log) Key(number int) string {
	if number%2 == 1 || l.Spans && number%8 == 6 {
		return ""
	}
	return "k" + strconv.Itoa(number/2%l.keyCount())
}

func (l *Log) keyCount() int {
	if l.Keys > 0 {
		return l.Keys
	}
	return 1 + l.Messages/40
}

// Check checks the promises of a shared consumer.
func (l *Log) Check() check.Results {
	slices.SortFunc(l.All, func(a, b Delivery) int { return cmp.Or(a.Number-b.Number, a.Attempt-b.Attempt) })
	var once, early, order check.Finding
	acknowledged := make([]int, l.Messages)
	lastOfKey := map[string]Delivery{}
	repeats := 0
	for i, d := range l.All {
		if d.Number < 0 || d.Number >= l.Messages {
			once.Add("message %s has a value that was never sent", d.ID)
			continue
		}
		if d.Acknowledged {
			acknowledged[d.Number]++
		}
		if i > 0 && l.All[i-1].Number == d.Number {
			repeats++
			switch before := l.All[i-1]; {
			case before.ID != d.ID || before.Attempt == d.Attempt:
				once.Add("message %d came as %s in attempt %d, and as %s in attempt %d", d.Number, before.ID, before.Attempt, d.ID, d.Attempt)
			case before.Acknowledged:
				early.Add("message %d came again although attempt %d was acknowledged", d.Number, before.Attempt)
			case d.Arrived-before.Asked < l.Lease-leaseRounding:
				early.Add("message %d came again within %v", d.Number, d.Arrived-before.Asked)
			}
		}
		if key := l.Key(d.Number); key != "" {
			if before, ok := lastOfKey[key]; ok && before.Number != d.Number && d.Arrived <= before.Arrived {
				order.Add("message %d came before message %d of the same key was acknowledged", d.Number, before.Number)
			}
			lastOfKey[key] = d
		}
	}
	for number, times := range acknowledged {
		if times != 1 {
			once.Add("message %d was acknowledged %d times", number, times)
		}
	}
	return check.Results{
		once.Result("acknowledged_once", "%d messages", l.Messages),
		early.Result("repeated_only_after_lease", "%d repeats, with a lease of %v", repeats, l.Lease),
		order.Result("keys_in_order", "%d keys", len(lastOfKey)),
	}
}
