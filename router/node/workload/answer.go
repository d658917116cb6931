package workload

import (
	"context"
	"errors"
	"fmt"
	"sync"
	"time"

	"lockstep/router/api"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/remote"
	"lockstep/router/node/replica"
	"lockstep/router/tasks"
)

// taskStateWait limits the wait for a holder to report its tasks.
const taskStateWait = 500 * time.Millisecond

// Answer handles another node's question about tasks.
func (wl *Runner) Answer(ctx context.Context, q remote.Question) (any, error) {
	answer := wl.Subjects().Answerer(q.Op)
	if answer == nil {
		answer = wl.withReplica(func(context.Context, *replica.Replica, remote.Question) (any, error) {
			return nil, fmt.Errorf("this node does not know the question %q", q.Op)
		})
	}
	return answer(ctx, q)
}

// withReplica waits for the asker's catalog. Then it answers if the group's replica is open.
func (wl *Runner) withReplica(answer func(context.Context, *replica.Replica, remote.Question) (any, error)) subject.Answerer {
	return func(ctx context.Context, q remote.Question) (any, error) {
		wl.Catalog.WaitRevision(ctx, q.Catalog)
		c := wl.Replicas.Get(q.Group)
		if c == nil {
			return nil, &api.Problem{Code: "starting", Group: q.Group, Detail: "this node has no open copy of the group"}
		}
		return answer(ctx, c, q)
	}
}

func (wl *Runner) taskQuestions() subject.Questions {
	return subject.Questions{
		"states": func(_ context.Context, q remote.Question) (any, error) {
			if q.After != nil {
				return wl.statesAfter(*q.After), nil
			}
			return wl.states(), nil
		},
		"secrets": func(context.Context, remote.Question) (any, error) { return wl.secretNames(), nil },
		"logs": func(_ context.Context, q remote.Question) (any, error) {
			return wl.runner.Output(tasks.Key{Group: q.Group, Task: q.Task}), nil
		},
		"task": wl.withReplica(func(ctx context.Context, c *replica.Replica, q remote.Question) (any, error) {
			return wl.localTask(ctx, c, q.Task, q.After)
		}),
		"list": wl.withReplica(func(ctx context.Context, c *replica.Replica, _ remote.Question) (any, error) {
			return wl.localTasks(ctx, c), nil
		}),
		"release": wl.withReplica(func(ctx context.Context, _ *replica.Replica, q remote.Question) (any, error) {
			if q.After == nil {
				return nil, errors.New("the epoch is missing")
			}
			return wl.ReleaseTask(ctx, q.Group, q.Task, *q.After)
		}),
	}
}

// states describes the tasks of this node.
func (wl *Runner) states() (all []tasks.State) {
	for _, h := range wl.holders {
		all = appendFrom(all, h.States)
	}
	return all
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
