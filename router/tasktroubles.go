package router

import (
	"lockstep/router/api"
	"lockstep/router/callers"
)

// hideOutput removes the output of tasks whose logs the caller may not read. Output may contain
// secrets, and status needs only the right to view.
func hideOutput(rq *Request, troubles []api.Trouble) {
	if rq.Directory == nil || !rq.Directory.On {
		return
	}
	for i := range troubles {
		if !rq.Caller.May(callers.Operate, troubles[i].Group) {
			troubles[i].Output = ""
		}
	}
}
