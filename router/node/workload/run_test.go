package workload

import (
	"context"
	"testing"

	"lockstep/policy"
	"lockstep/router/jobs"
	"lockstep/router/node/catalog"
	"lockstep/router/node/internal/subject"
	"lockstep/router/node/nodetest"
	"lockstep/router/node/replica"
)

// endlessBackup stands in for the other parts of a node whose backups run until they are interrupted.
type endlessBackup struct {
	Backup
	Catalog
	Replicas
}

func (endlessBackup) All() []*replica.Replica   { return nil }
func (endlessBackup) Current() *catalog.Catalog { return &catalog.Catalog{} }

func (endlessBackup) RecordRun(_ context.Context, r *jobs.Run) error {
	r.ID = 1
	return nil
}

func (endlessBackup) Run(ctx context.Context, _ jobs.Run, _ func(string)) (any, error) {
	<-ctx.Done()
	return nil, ctx.Err()
}

func TestJobsEndBeforeOtherTasksAreStopped(t *testing.T) {
	parts := endlessBackup{}
	wl := New(Deps{Self: nodetest.Process(t), Catalog: parts, Replicas: parts, Backup: parts})
	defer wl.Close()
	running := -1
	wl.SetHolders(append(wl.holders, subject.Holder{Stop: func(context.Context) { running = len(wl.jobs.Running()) }}))
	if _, err := wl.jobs.Start(t.Context(), jobs.Key{Group: "bank", Task: policy.TaskBackup}, jobs.ByRequest); err != nil {
		t.Fatal(err)
	}
	if wl.Stop(t.Context()); running != 0 {
		t.Errorf("%d jobs were running when the other tasks were stopped", running)
	}
}
