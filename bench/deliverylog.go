package bench

import (
	"cmp"
	"slices"
	"strconv"
	"time"
)

// leaseRounding allows for the log's times, which are whole milliseconds.
const leaseRounding = 2 * time.Millisecond

// delivery is a message as a worker saw it. Its lease began between asked and arrived.
type delivery struct {
	number, attempt int
	id              string
	asked, arrived  time.Duration // since the run began
	acknowledged    bool
}

// deliveryLog has all deliveries of messages that are numbered from 0.
type deliveryLog struct {
	messages int
	lease    time.Duration
	keys     int // 0: one for about 20 messages
	all      []delivery
}

// key gives every second message a key.
func (l *deliveryLog) key(number int) string {
	if number%2 == 1 {
		return ""
	}
	return "k" + strconv.Itoa(number/2%l.keyCount())
}

func (l *deliveryLog) keyCount() int {
	if l.keys > 0 {
		return l.keys
	}
	return 1 + l.messages/40
}

// check checks the promises of a shared consumer.
func (l *deliveryLog) check() Checks {
	slices.SortFunc(l.all, func(a, b delivery) int { return cmp.Or(a.number-b.number, a.attempt-b.attempt) })
	var once, early, order finding
	acknowledged := make([]int, l.messages)
	lastOfKey := map[string]delivery{}
	repeats := 0
	for i, d := range l.all {
		if d.number < 0 || d.number >= l.messages {
			once.add("message %s has a value that was never sent", d.id)
			continue
		}
		if d.acknowledged {
			acknowledged[d.number]++
		}
		if i > 0 && l.all[i-1].number == d.number {
			repeats++
			switch before := l.all[i-1]; {
			case before.id != d.id || before.attempt == d.attempt:
				once.add("message %d came as %s in attempt %d, and as %s in attempt %d", d.number, before.id, before.attempt, d.id, d.attempt)
			case before.acknowledged:
				early.add("message %d came again although attempt %d was acknowledged", d.number, before.attempt)
			case d.arrived-before.asked < l.lease-leaseRounding:
				early.add("message %d came again within %v", d.number, d.arrived-before.asked)
			}
		}
		if key := l.key(d.number); key != "" {
			if before, ok := lastOfKey[key]; ok && before.number != d.number && d.arrived <= before.arrived {
				order.add("message %d came before message %d of the same key was acknowledged", d.number, before.number)
			}
			lastOfKey[key] = d
		}
	}
	for number, times := range acknowledged {
		if times != 1 {
			once.add("message %d was acknowledged %d times", number, times)
		}
	}
	return Checks{
		once.check("acknowledged_once", "%d messages", l.messages),
		early.check("repeated_only_after_lease", "%d repeats, with a lease of %v", repeats, l.lease),
		order.check("keys_in_order", "%d keys", len(lastOfKey)),
	}
}
