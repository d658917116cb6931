package workload

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"sync"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/remote"
	"lockstep/router/tasks"
)

// taskStateWait limits the wait for a holder to report its tasks.
const taskStateWait = 500 * time.Millisecond

// Answer handles another node's question about tasks.
func (wl *Runner) Answer(ctx context.Context, q remote.Question) (any, error) {
	switch q.Op {
	case "states":
		if q.After != nil {
			return wl.statesAfter(*q.After), nil
		}
		return wl.states(), nil
	case "secrets":
		return wl.secretNames(), nil
	case "mirror_targets":
		return wl.targetNames(), nil
	case "logs":
		return wl.runner.Output(tasks.Key{Group: q.Group, Task: q.Task}), nil
	}
	wl.Catalog.WaitRevision(ctx, q.Catalog)
	c := wl.Replicas.Get(q.Group)
	if c == nil {
		return nil, &api.Problem{Code: "starting", Group: q.Group, Detail: "this node has no open copy of the group"}
	}
	switch q.Op {
	case "task":
		return wl.localTask(ctx, c, q.Task, q.After)
	case "list":
		return wl.localTasks(ctx, c), nil
	case "compare_mirror":
		return wl.verifyHere(ctx, q.Task)
	case "versions":
		return wl.TaskVersions(ctx, q.Group, q.Task)
	case "store_version":
		return wl.storeVersionHere(ctx, q.Group, q.Task, q.Document)
	case "prune":
		if q.After == nil {
			return nil, errors.New("the revision is missing")
		}
		return nil, wl.pruneHere(ctx, q.Group, q.Task, *q.After)
	case "run":
		return wl.beginHere(ctx, q.Group, q.Task)
	case "release":
		if q.After == nil {
			return nil, errors.New("the epoch is missing")
		}
		return wl.ReleaseTask(ctx, q.Group, q.Task, *q.After)
	}
	return nil, fmt.Errorf("this node does not know the question %q", q.Op)
}

// states describes the commands, webhooks and pushes of this node.
func (wl *Runner) states() []tasks.State {
	return slices.Concat(wl.runner.States(), wl.pushes.States())
}

// addExecutions asks the holders for the state of their tasks.
func (wl *Runner) addExecutions(ctx context.Context, list []api.TaskStatus) {
	ctx, cancel := context.WithTimeout(ctx, taskStateWait)
	defer cancel()
	cat := wl.Catalog.Current()
	asked, states := map[string]bool{}, map[string][]tasks.State{}
	var mu sync.Mutex
	var asking sync.WaitGroup
	for _, holder := range holdersOf(list) {
		row, ok := cat.NodeNamed(holder)
		if !ok || asked[holder] {
			continue
		}
		asked[holder] = true
		asking.Go(func() {
			var got []tasks.State
			if row.ID == wl.Self.ID {
				got = wl.states()
			} else if err := wl.Remote.AskNode(ctx, row.ID, remote.Question{Op: "states"}, &got); err != nil {
				return // the task is shown without its execution
			}
			mu.Lock()
			defer mu.Unlock()
			states[row.Name] = got
		})
	}
	asking.Wait()
	for i := range list {
		s := &list[i]
		s.Execution = executionOf(states[s.Holder], s.Group, s.Epoch)
		for j := range s.Holders {
			h := &s.Holders[j]
			h.Execution = executionOf(states[h.Holder], s.Group, h.Epoch)
		}
	}
}

// holdersOf returns the nodes that hold application tasks.
func holdersOf(list []api.TaskStatus) (names []string) {
	for _, s := range list {
		if tasks.BuiltIn(s.Task) {
			continue
		}
		names = append(names, s.Holder)
		for _, h := range s.Holders {
			names = append(names, h.Holder)
		}
	}
	return names
}

// executionOf finds a task's state by its epoch, which is unique within a group.
func executionOf(states []tasks.State, group string, epoch uint64) *tasks.State {
	for _, st := range states {
		if st.Group == group && st.Epoch == epoch {
			return &st
		}
	}
	return nil
}
