package simulation

import (
	"fmt"
	"time"
)

// witnessTime is how old a snapshot must be until other nodes surely recognise it. See package selfcheck.
const witnessTime = 15 * time.Second

// episode begins with a healthy cluster. When it returns, its faults have ended.
type episode struct {
	name string
	fits func(layout) bool
	run  func(*life)
}

var totalLoss = episode{"restore", anyLayout, (*life).loseEverything}

// residencyEpisodes are part of every life with residency.
var residencyEpisodes = []episode{
	{"forks", layout.hasResidency, (*life).forkAbroad},
	{"drain", layout.hasResidency, (*life).retireNode},
}

var episodes = append([]episode{
	{"faults", anyLayout, func(l *life) { l.amidFaults(6, func() {}) }},
	{"moves", anyLayout, (*life).moveCopies},
	{"replacement", anyLayout, (*life).replaceRunningNode},
	{"lost-node", anyLayout, (*life).loseNode},
	{"healing", layout.heals, (*life).loseNodeUnattended},
	{"healing", layout.heals, (*life).loseNodeUnattended},
	{"growth", layout.balances, (*life).growUnattended},
	{"old-folder", anyLayout, (*life).mountOldFolder},
	{"recovery", anyLayout, (*life).loseMajority},
	{"recovery", anyLayout, (*life).loseMajority},
	{"outvoting", onlyThreeNodes, (*life).outvote},
	{"switch", layout.hasStandby, (*life).switchSites},
	{"switch", layout.hasStandby, (*life).switchSites},
	{"failover", layout.hasStandby, (*life).loseSite},
	{"failover", layout.hasStandby, (*life).loseSite},
	{"failover", layout.hasStandby, (*life).loseSite},
	{"full-disk", anyLayout, (*life).fillDisk},
	{"full-disk", anyLayout, (*life).fillDisk},
	{"spreading", anyLayout, (*life).gatherPrimaries},
	totalLoss,
}, residencyEpisodes...)

func anyLayout(layout) bool { return true }

// onlyThreeNodes is for old folders that must not be noticed. A fourth node would be a witness.
func onlyThreeNodes(y layout) bool {
	return !y.hasStandby() && y.NodesPerSite == 3 && !y.balances() && !y.Residency
}

func (y layout) episodes() []episode {
	return filter(episodes, func(e episode) bool { return e.fits(y) && e.isWanted() })
}

// drawEpisodes returns those before the final restore.
func (y layout) drawEpisodes(d dice) []episode {
	drawn := filter(residencyEpisodes, func(e episode) bool { return e.fits(y) && e.isWanted() })
	for len(drawn) < episodesPerLife-1 {
		drawn = append(drawn, pick(d, y.episodes()))
	}
	return shuffled(d, drawn)
}

func (e episode) isWanted() bool { return *onlyEpisode == "" || e.name == *onlyEpisode }

// moveCopies moves a copy of each group if a node is free. Otherwise it removes one, or takes its vote.
// The status then says how to get it back.
func (l *life) moveCopies() {
	s := l.operator.status()
	l.amidFewFaults(func() {
		for _, group := range groups {
			from := pick(l.dice, l.voters(s, group))
			l.operator.try(fmt.Sprintf("group handover %s --to %s", group, pick(l.dice, l.voters(s, group))))
			free := l.freeMachines(s, group, from.site)
			if len(free) > 0 {
				l.operator.try(fmt.Sprintf("partition move %s --from %s --to %s", group, from, pick(l.dice, free)))
			} else {
				l.operator.try(fmt.Sprintf("partition %s %s %s", pick(l.dice, []string{"remove", "demote"}), group, from))
			}
		}
		l.operator.heal()
	})
	l.releasePrimaries()
}

func (l *life) replaceRunningNode() {
	old := pick(l.dice, l.machinesThatAre(inService))
	l.amidFewFaults(func() {
		l.operator.insist(fmt.Sprintf("node replace %s --with %s", old, l.operator.successorOf(old)))
		old.destroy()
	})
}

func (l *life) loseNode() {
	m := pick(l.dice, l.machinesThatAre(inService))
	if l.dice.oneIn(2) {
		m.destroy()
	} else {
		m.loseDisk()
		l.startAfter(outage(l.dice), m)
	}
	l.amidFewFaults(l.operator.heal)
}

func (l *life) mountOldFolder() {
	m := pick(l.dice, l.machinesThatAre(inService))
	old := m.snapshot()
	l.pause(witnessTime)
	l.tell("%s gets an old folder", m)
	m.mount(old)
	l.startAfter(outage(l.dice), m)
	l.amidFewFaults(l.operator.heal)
}

// outvote lets a node with an old folder and one that lags go on without what the third has acknowledged.
func (l *life) outvote() {
	machines := shuffled(l.dice, l.machinesThatAre(inService))
	lagging, forgetful, outvoted := machines[0], machines[1], machines[2]
	lagging.crash()
	old := forgetful.snapshot()
	l.pause(l.dice.between(3*time.Second, witnessTime))
	outvoted.crash()
	l.tell("%s gets an old folder", forgetful)
	forgetful.mount(old)
	l.history.hadOldMajority = true
	l.startAfter(time.Second, lagging, forgetful)
	l.startAfter(l.dice.between(3*time.Second, 15*time.Second), outvoted)
}

// loseMajority leaves a group one copy. That one mostly lags, so the group loses parts that the other group may keep.
func (l *life) loseMajority() {
	voters := shuffled(l.dice, l.voters(l.operator.status(), pick(l.dice, groups)))
	survivor, lost := voters[:1], voters[1:]
	if !l.dice.oneIn(3) {
		l.tell("%v is cut off from %v", survivor, lost)
		l.cut(pairs(survivor, lost))
		l.pause(l.dice.between(2*time.Second, 6*time.Second))
	}
	l.goOnWithout(lost)
}

func (l *life) loseSite() { l.goOnWithout(l.machinesIn(l.operator.sites().Active)) }

// goOnWithout takes machines away until the operator has made the others work. Then they return, or are replaced.
func (l *life) goOnWithout(lost []*machine) {
	l.tell("%v are out of reach", lost)
	l.cut(pairs(lost, l.machinesBesides(lost...)))
	for _, m := range lost {
		m.fate = outOfReach
	}
	l.pause(l.dice.between(0, 3*time.Second)) // they still acknowledge writes
	keepRunning := l.dice.oneIn(4)
	if !keepRunning {
		for _, m := range lost {
			m.crash()
		}
	}
	l.amidFewFaults(l.operator.restoreService)
	l.operator.restoreService()
	l.pause(outage(l.dice))

	l.tell("%v can be reached again", lost)
	l.network.Heal()
	l.history.lostDisks = l.dice.oneIn(3)
	for _, m := range lost {
		m.fate = inService
		switch {
		case l.history.lostDisks && l.dice.oneIn(3):
			m.destroy()
		case l.history.lostDisks && l.dice.oneIn(2):
			m.loseDisk()
		}
	}
	l.startAfter(0, lost...)
	l.amidFewFaults(l.operator.heal)
}

func (l *life) switchSites() {
	standby := l.operator.sites().Standby
	l.amidFewFaults(func() { l.operator.insist("site switch " + standby + " --yes") })
}

// loseEverything restores the folder that the status has named last. It must have all up to the point shown there.
func (l *life) loseEverything() {
	backup := l.operator.backup()
	l.tell("the backup in %s reaches %s", backup.Folder, backup.Point.Format(timeLayout))
	for _, m := range l.machinesThatAre(inService) {
		m.destroy()
	}
	l.history.lostDisks = true
	l.history.restoredPoint = backup.Point
	l.found()
	l.amidFewFaults(func() { l.operator.insist("cluster restore " + backup.Folder) })
	l.operator.until("the restored groups have their copies", l.operator.addRestoredCopies)
}
