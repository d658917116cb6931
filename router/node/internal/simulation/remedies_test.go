package simulation

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strings"

	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/monitor"
)

// advice is a command that a status has named.
type advice struct {
	status  *api.ClusterStatus
	command string // without the program's name
	subject string // its group, node or site
}

// remedies are the commands that the operator knows. follow reports false if a command's condition isn't met.
var remedies = []struct {
	pattern *regexp.Regexp
	follow  func(*operator, advice) bool
}{
	{command(`site failover (\w+)`), (*operator).failOver},
	{command(`site override (\w+)`), (*operator).overrideFence},
	{command(`group recover (\w+)`), (*operator).recoverGroup},
	{command(`node replace (\w+) --with NODE`), (*operator).replaceNode},
	{command(`node remove (\w+)`), (*operator).replaceNode},
	{command(`partition promote (\w+) NODE`), (*operator).promoteCopy},
	{command(`partition add (\w+) NODE`), (*operator).addCopy},
	{command(`group repair (\w+)@\d+ --apply`), (*operator).repairPart},
	{command(`schedule resume (\w+)`), (*operator).justRun},
	{command(`(cluster) resume`), (*operator).confirm},
}

func command(pattern string) *regexp.Regexp { return regexp.MustCompile("lockstep (" + pattern + ")") }

// followStatus asks any node for its status, and follows the first remedy that applies.
func (o *operator) followStatus() {
	s, err := o.statusAt(o.servers()[0])
	if err != nil {
		return // the next look asks another node
	}
	for _, trouble := range s.Troubles {
		for _, remedy := range remedies {
			found := remedy.pattern.FindStringSubmatch(trouble.Do)
			if found != nil && remedy.follow(o, advice{s, found[1], found[2]}) {
				o.tell("that was the advice of %s for: %s", s.Node, trouble.What)
				return
			}
		}
	}
}

func (o *operator) justRun(a advice) bool {
	o.try(a.command)
	return true
}

var secondAttemptAdvice = regexp.MustCompile(`executed another part.*: run lockstep (group repair \S+ (--discard|--apply --again))`)

// repairPart does what the refusal of a second attempt advises.
func (o *operator) repairPart(a advice) bool {
	_, err := o.run(a.command)
	if found := secondAttemptAdvice.FindStringSubmatch(fmt.Sprint(err)); found != nil {
		o.try(found[1])
	}
	return true
}

func (o *operator) confirm(a advice) bool {
	o.try(a.command + " --yes")
	return true
}

// confirmLoss is confirm for a command that may take the catalog back.
func (o *operator) confirmLoss(a advice) bool {
	o.try(a.command + " --yes --revive-access")
	return true
}

func (o *operator) failOver(a advice) bool {
	if len(o.machinesBesides(o.machinesIn(a.subject)...)) > 0 {
		return false // the other site isn't lost
	}
	var plan api.FailoverPlan
	if o.show(a.command+" --plan", &plan) != nil {
		return true
	}
	for _, g := range plan.Groups {
		o.history.announce(g.Group, g.Revision)
	}
	return o.confirmLoss(a)
}

// overrideFence is for nodes that wait for a site whose majority is away. That site hasn't taken over,
// because the operator fails over only to a site that is in service.
func (o *operator) overrideFence(a advice) bool {
	fenced := o.machinesIn(a.subject)
	// A fenced node counts the nodes that it knows, so a new one makes up for no lost one.
	known := filter(a.status.Nodes, func(n api.NodeStatus) bool { return o.machine(n.Name).site != a.subject })
	left := filter(known, func(n api.NodeStatus) bool {
		m := o.machine(n.Name)
		isShutOut := m.mayBeShutOut && n.Status != "available" // only a cluster that serves can take it in again
		return m.fate == inService && !isShutOut
	})
	majorityIsAway := 2*len(left) <= len(known)
	if !majorityIsAway || o.machine(a.status.Node).site != a.subject {
		return false
	}
	_, _ = o.runAt(shuffled(o.whims, fenced), a.command+" --yes") // after a failure, the status advises it again
	return true
}

func (o *operator) recoverGroup(a advice) bool {
	majorityIsLost := len(o.machinesThatAre(outOfReach)) > 0 && !o.hasMajority(a.status, a.subject)
	if !majorityIsLost && !o.history.hadOldMajority {
		return false
	}
	var plan api.RecoveryPlan
	if o.show(a.command+" --plan", &plan) != nil {
		return true
	}
	if plan.Group == catalogName && slices.ContainsFunc(plan.Copies, o.mayHaveRecovered) {
		return true
	}
	o.history.announce(plan.Group, plan.Revision)
	return o.confirmLoss(a)
}

// mayHaveRecovered reports whether a node is only away for a while. The operator then heeds the plan's warning and waits,
// because that node may have carried out an earlier order.
func (o *operator) mayHaveRecovered(c api.SurvivingCopy) bool {
	m := o.machine(c.Node)
	// A copy that isn't ready is unavailable too. But its node has answered, and has told where its log ends.
	isSilent := c.Status == "unavailable" && c.LastIndex == 0
	return isSilent && m.fate == inService && !m.mayBeShutOut
}

func (o *operator) replaceNode(a advice) bool {
	m := o.machine(a.subject)
	if m.fate != destroyed {
		return false
	}
	o.try(strings.Replace(a.command, "NODE", o.successorOf(m).name, 1))
	return true
}

func (o *operator) successorOf(m *machine) *machine {
	if o.successors[m] == nil {
		o.successors[m] = o.addMachine(m.site, m.region)
	}
	return o.successors[m]
}

func (o *operator) promoteCopy(a advice) bool {
	for _, p := range copiesOf(a.status, a.subject) {
		if p.Kind == api.KindStandby && o.machine(p.Node).site == o.votingSite(a) {
			o.try(strings.Replace(a.command, "NODE", p.Node, 1))
			return true
		}
	}
	return false
}

func (o *operator) addCopy(a advice) bool {
	free := o.freeMachines(a.status, a.subject, o.votingSite(a))
	if len(free) == 0 {
		return false
	}
	o.try(strings.Replace(a.command, "NODE", pick(o.whims, free).name, 1))
	return true
}

// addRestoredCopies does what a restore asks for if nodes were away. The status takes the fewer copies for intended.
func (o *operator) addRestoredCopies() error {
	s, err := o.statusAt(o.servers()[0])
	if err != nil {
		return err
	}
	for _, g := range s.Groups {
		copies := filter(g.Partitions, func(p api.PartitionStatus) bool { return p.Kind != api.KindStandby })
		if len(copies) < copiesPerGroup {
			o.addCopy(advice{s, "partition add " + g.Name + " NODE", g.Name})
			return fmt.Errorf("%s has %d copies", g.Name, len(copies))
		}
	}
	return nil
}

func (o *operator) votingSite(a advice) string {
	voters := o.voters(a.status, a.subject)
	if len(voters) == 0 {
		return ""
	}
	return voters[0].site
}

// tendEndedNodes does what the last line of a node's log says. A node with a sound folder must not end for good.
func (o *operator) tendEndedNodes() {
	for _, m := range o.machinesThatAre(inService) {
		if m.isRunning() && m.process.log.advisesReplacing.Load() {
			o.tell("a recovery has undone the replacement of %s", m)
			m.replaceItself()
		}
		err := m.failure()
		if err == nil {
			continue
		}
		o.tell("%s has ended: %v", m, err)
		switch {
		case !node.Final(err): // a service manager starts it again
			m.crash()
			m.start()
		case errors.Is(err, monitor.ErrRemoved) && o.successors[m] != nil:
			m.destroy()
		case m.hasWrongFolder && strings.Contains(err.Error(), "--replace"):
			m.replaceItself()
		default:
			o.fail(fmt.Errorf("%s has ended for good: %w", m, err))
		}
	}
}

// salvage reads all set-aside data that the status offers, and discards it.
func (o *operator) salvage() error {
	if !slices.ContainsFunc(o.status().Troubles, offersSalvage) {
		return nil
	}
	for {
		var list api.SetAsideList
		err := o.show("group salvage", &list)
		switch {
		case err != nil:
			return err
		case len(list.Missing) > 0:
			return fmt.Errorf("the set-aside data of %v isn't listed", list.Missing)
		case len(list.Copies) == 0:
			return nil
		}
		if err := o.salvageCopy(list.Copies[0]); err != nil {
			return err
		}
	}
}

func (o *operator) salvageCopy(c api.SetAside) error {
	chosen := fmt.Sprintf("group salvage %s --id %s", c.Group, c.ID)
	if slices.Contains(groups, c.Group) {
		o.forks++
		fork := fmt.Sprint("lost-", o.forks)
		if _, err := o.run(chosen + " --limit 1 --as " + fork); err != nil {
			return err
		}
		found, err := o.read(fork)
		if err != nil {
			return err
		}
		o.history.setAside[c.Group] = append(o.history.setAside[c.Group], found)
		if o.history.hadOldMajority {
			o.history.announce(c.Group, c.Kept)
		}
		o.insist("group delete " + fork + " --yes")
	}
	_, err := o.run(chosen + " --discard --yes")
	return err
}
