package policy

import (
	"fmt"
	"time"
)

// Unsatisfied is a task that a policy could never place in this cluster.
type Unsatisfied struct {
	Group, Task, Reason string
}

func (u Unsatisfied) String() string {
	return fmt.Sprintf("the task %s of the group %s: %s", u.Task, u.Group, u.Reason)
}

// Unsatisfied returns the tasks that the named policy would decide on but could not place, even if
// every node were available, idle and up to date, at any hour of the week. Such a policy is refused
// when it is written. The set must include it.
func (s *Set) Unsatisfied(name string, inputs []*Input) (list []Unsatisfied) {
	for _, in := range inputs {
		p := s.decides(in)
		if p.Name != name || p.builtin || len(in.Candidates) == 0 {
			continue
		}
		if reason := p.unsatisfied(in); reason != "" {
			list = append(list, Unsatisfied{in.Group.Name, in.Task.Name, reason})
		}
	}
	return list
}

// unsatisfied tries the candidates as available nodes and then also as idle ones; for every hour of
// the week if a policy reads the time.
func (p *Policy) unsatisfied(in *Input) string {
	most, why := 0, ""
	tries := 1
	if p.reads[slotNow] {
		tries = 7 * 24
	}
	for i := range tries {
		possible := map[string]bool{}
		var list []judged
		for _, best := range []bool{false, true} {
			could := in.couldBe(best)
			could.Now = in.Now.Add(time.Duration(i) * time.Hour)
			list = p.judge(could, false)
			for _, j := range rank(list) {
				possible[j.Node.Name] = true
			}
		}
		if i == 0 || len(possible) > most {
			most, why = len(possible), nobody(list)
		}
		if most >= p.holders(in, 1) {
			return ""
		}
	}
	if most == 0 {
		return "no node could ever hold it, even if all were available (" + why + ")"
	}
	return fmt.Sprintf("%d holders are wanted, and only %d of %d nodes could ever hold it", p.holders(in, 1), most, len(in.Candidates))
}

// couldBe returns the input with every node available, and also idle and up to date if best is set.
// Labels, system and size stay.
func (in *Input) couldBe(best bool) *Input {
	out := in.Clone()
	for i := range out.Candidates {
		c := &out.Candidates[i]
		c.Node.Status, c.Node.HeartbeatAge, c.Node.Failures = Available, 0, Failures{}
		if in.Task.Name == TaskCopy {
			c.Partition = nil
		}
		if best {
			c.Node.CPU, c.Node.MemoryFree, c.Node.DiskFree = 0, 1, 1
			c.Node.Uptime = MaxHold
			c.Node.Tasks, c.Node.Primaries, c.Node.Partitions = 0, 0, 0
		}
		p := c.Partition
		if p == nil {
			continue
		}
		p.Status, p.Diverged = Available, false
		if p.Role == RoleJoining {
			p.Role = RoleSubscriber
		}
		if best {
			p.Lag, p.LagTime = 0, 0
		}
	}
	out.Recount()
	return out
}
