package router

import (
	"lockstep/router/api"
	"lockstep/router/callers"
)

// A task token is checked in every format, even while authentication is off. Otherwise a former holder would pass as
// anybody, and its epoch would be compared with those of another group.

// fromTask reports whether the credentials claim to be those of a task's holder.
func (c credentials) fromTask() bool {
	if c.caller != nil {
		return c.caller.IsTask()
	}
	token, _ := c.bearer()
	return callers.IsTaskToken(token) || callers.IsTaskToken(c.inAddress)
}

// confineTask keeps a task's holder within its group. It refuses the reads of a former holder, but
// not its writes: only the log knows whether one of them is a retry of what was executed in time.
func (rq *Request) confineTask() *api.Problem {
	if !rq.Caller.IsTask() || rq.method.Needs == Guest {
		return nil
	}
	if p := outsideOfTask(rq.Caller, rq.Group); p != nil || !rq.reads() || rq.has(recalls) {
		return p
	}
	return rq.srv.formerHolder(rq.Caller)
}

// outsideOfTask refuses a task's holder in another group, and in the cluster if group is empty.
func outsideOfTask(t *callers.Token, group string) *api.Problem {
	if !t.IsTask() || group == t.Task.Group {
		return nil
	}
	return &api.Problem{Code: "forbidden", Detail: "the token of the task " + t.Task.Name + " works only in the group " + t.Task.Group +
		": for anything else, give the task a token from lockstep token create as a secret"}
}

// formerHolder refuses a task's holder if this node knows that its epoch has ended.
func (s *Server) formerHolder(t *callers.Token) *api.Problem {
	if !t.IsTask() || s.cfg.EpochEnded == nil || !s.cfg.EpochEnded(t.Task.Group, t.Who()) {
		return nil
	}
	return api.Fenced(t.Task.Group, t.Who())
}
