package simulation

import (
	"fmt"
	"hash/crc32"
	"strings"
	"time"
)

// passingFaults end by themselves, and must cost nothing. Each gets the machines in service, in random order.
var passingFaults = []func(l *life, d dice, machines []*machine){
	func(l *life, d dice, machines []*machine) { l.crashFor(outage(d), machines[0]) },
	func(l *life, d dice, machines []*machine) {
		l.crashFor(outage(d), machines[:1+d.IntN(len(machines))]...)
	},
	func(l *life, d dice, machines []*machine) {
		machines[0].stop()
		l.startAfter(outage(d), machines[0])
	},
	func(l *life, d dice, machines []*machine) {
		border := 1 + d.IntN((len(machines)+1)/2)
		l.tell("%v are cut off from %v", machines[:border], machines[border:])
		l.cut(pairs(machines[:border], machines[border:]))
		l.healAfter(outage(d))
	},
	func(l *life, d dice, machines []*machine) {
		for _, link := range pairs(machines, machines) {
			if link[0] != link[1] && d.oneIn(4) {
				l.tell("%s can't send to %s", link[0], link[1])
				l.network.CutOneWay(link[0].address, link[1].address)
			}
		}
		l.healAfter(outage(d))
	},
}

// outage draws a length. Some are shorter than an election, and a few outlast a connection or a vote in the catalog.
func outage(d dice) time.Duration {
	switch {
	case d.oneIn(30):
		return d.between(time.Minute, 75*time.Second)
	case d.oneIn(5):
		return d.between(5*time.Second, 15*time.Second)
	case d.oneIn(3):
		return d.between(time.Millisecond, 500*time.Millisecond)
	}
	return d.between(500*time.Millisecond, 5*time.Second)
}

// amidFaults runs something while some passing faults happen, and waits until they have ended.
func (l *life) amidFaults(count int, run func()) {
	d := l.dice.fork()
	l.traps.Store(int32(d.IntN(3)))
	wait := l.meanwhile(func() {
		for range count {
			l.pause(d.between(0, 4*time.Second))
			pick(d, passingFaults)(l, d, shuffled(d, l.machinesThatAre(inService)))
			l.searchAbroad("a passing fault")
		}
	})
	run()
	wait()
	l.traps.Store(0)
}

func (l *life) amidFewFaults(run func()) { l.amidFaults(l.dice.IntN(3), run) }

func (l *life) crashFor(length time.Duration, machines ...*machine) {
	for _, m := range machines {
		m.crash()
	}
	l.startAfter(length, machines...)
}

func (l *life) startAfter(length time.Duration, machines ...*machine) {
	l.pause(length)
	for _, m := range machines {
		if m.fate == inService {
			m.start()
		}
	}
}

func pairs(some, others []*machine) (all [][2]*machine) {
	for _, a := range some {
		for _, b := range others {
			all = append(all, [2]*machine{a, b})
		}
	}
	return all
}

func (l *life) cut(links [][2]*machine) {
	for _, link := range links {
		l.network.Cut(link[0].address, link[1].address)
	}
}

func (l *life) healAfter(length time.Duration) {
	l.pause(length)
	l.tell("the passing cuts heal")
	for _, link := range pairs(l.machines, l.machines) {
		oneIsOutOfReach := (link[0].fate == outOfReach) != (link[1].fate == outOfReach)
		if !oneIsOutOfReach {
			l.network.HealOneWay(link[0].address, link[1].address)
		}
	}
}

// haltsBefore decides whether a node crashes before a step of a procedure. Other crashes can't hit such a
// moment, because work on files takes no time. Nodes call it without the turn.
func (l *life) haltsBefore(m *machine, p *process, step string) bool {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.halted || p.steps[step] {
		return p.halted
	}
	p.steps[step] = true
	oneIn := uint32(7)
	if strings.HasPrefix(step, "erase ") { // few of them happen amid faults
		oneIn = 3
	}
	isTrap := crc32.ChecksumIEEE(fmt.Append(nil, l.seed, m.name, step))%oneIn == 0
	if !isTrap || l.traps.Add(-1) < 0 {
		return false
	}
	p.halted = true
	l.meanwhile(func() {
		if m.process == p {
			l.tell("%s has reached the step %q", m, step)
			l.crashFor(time.Second, m)
		}
	})
	return true
}
