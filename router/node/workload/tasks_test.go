package workload

import (
	"context"
	"encoding/json"
	"testing"

	"lockstep/engine"
	"lockstep/engine/partition"
	"lockstep/router/api"
	"lockstep/router/node/catalog"
	"lockstep/router/node/nodetest"
	"lockstep/router/node/remote"
	"lockstep/router/node/rollout"
	"lockstep/router/tasks"
)

// laggard is a node with a copy of the group. Its catalog lacks the last deployment.
type laggard struct{ Remote }

func (laggard) AskGroup(_ context.Context, _ string, q remote.Question, into any) error {
	const task = `{"task": "app", "group": "bank", "epoch": 3, "version": 1, "deployed": "old", "rollout": {"id": 1, "status": "done"}}`
	answers := map[string]string{"task": task, "release": task, "list": "[" + task + "]", "versions": `{"versions": [{"id": "new", "status": "stored"}]}`}
	return json.Unmarshal([]byte(answers[q.Op]), into)
}

func TestANodeWithoutACopyShowsTheDeploymentThatItHasAccepted(t *testing.T) {
	d := &tasks.Definition{Group: "bank"}
	r := &rollout.Rollout{ID: 2, Status: api.RolloutRunning, To: rollout.Version{ID: "new", Definition: d}}
	cat := &catalog.Catalog{Groups: []catalog.Group{{Name: "bank"}}, Tasks: []catalog.Task{{Name: "app", Group: "bank", Version: 2, Definition: d, Rollout: r}}}
	wl := New(Deps{Self: nodetest.Process(t), Catalog: fixedCatalog{current: cat}, Replicas: &cluster{}, Remote: laggard{}})
	defer wl.Close()
	got, _ := wl.Task(t.Context(), "bank", "app", nil)
	released, _ := wl.ReleaseTask(t.Context(), "bank", "app", 3)
	listed, _ := wl.AllTasks(t.Context(), "bank")
	for i, s := range []api.TaskStatus{got, released, listed[0]} {
		if s.Epoch != 3 || s.Version != 2 || s.Definition != d || s.Deployed != "new" || s.Rollout.ID != 2 {
			t.Errorf("answer %d is %+v", i, s)
		}
	}
	if all, _ := wl.TaskVersions(t.Context(), "bank", "app"); all.Versions[0].Status != api.VersionRollingOut {
		t.Errorf("the versions are %+v", all)
	}
}

func TestATaskThatIsDefinedAgainIsNotDeleted(t *testing.T) {
	released := partition.Tasks{List: []engine.Task{{Name: "app", Assignment: engine.Assignment{Epoch: 4, Text: catalog.TaskDeleted}}}}
	cat := &catalog.Catalog{Tasks: []catalog.Task{{Name: "app", Group: "bank", Version: 1, Definition: &tasks.Definition{Group: "bank"}}}}
	if s := taskStatus(cat, "bank", "app", released); s.Why != "" || s.Epoch != 4 || s.History[0].Why != catalog.TaskDeleted {
		t.Errorf("the new task is %+v", s)
	}
	if s := taskStatus(&catalog.Catalog{}, "bank", "app", released); s.Why != catalog.TaskDeleted {
		t.Errorf("the deleted task is %+v", s)
	}
}
