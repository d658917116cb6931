package rolling

import (
	"context"
	"fmt"
	"slices"
	"time"

	"lockstep/router/api"
	"lockstep/router/client"
)

// Label is the label that holds a node's mark while a restart is unfinished.
const Label = api.RestartLabel

// The steps that a mark records.
const (
	stepDraining   = "draining"
	stepRestarting = "restarting"
	stepDone       = "done"
	// stepVerified is on one node while the marks are removed, and goes last. Without it, a kill at that
	// moment would leave nodes that look as if their turn had not come.
	stepVerified = "verified"
)

// mark is how far a run has come with a node.
type mark struct {
	step    string
	run     string // the process that wrote it
	command string // a digest
	at      int64  // when it was written, in Unix seconds
	undrain bool   // the node was in service before its turn
	after   int64  // in stepRestarting: a process that began after this time is a new one
}

const markForm = "%s run:%s command:%s at:%d undrain:%t after:%d"

func (m mark) String() string {
	return fmt.Sprintf(markForm, m.step, m.run, m.command, m.at, m.undrain, m.after)
}

// begun reports whether the node's turn has begun and not ended.
func (m mark) begun() bool { return m.step == stepDraining || m.step == stepRestarting }

// marksOf returns the marks by the names of their nodes.
func marksOf(nodes []client.NodeDetail) (map[string]mark, error) {
	marks := map[string]mark{}
	for _, n := range nodes {
		text, ok := n.Labels[Label]
		if !ok {
			continue
		}
		var m mark
		_, err := fmt.Sscanf(text, markForm, &m.step, &m.run, &m.command, &m.at, &m.undrain, &m.after)
		if err != nil || !slices.Contains([]string{stepDraining, stepRestarting, stepDone, stepVerified}, m.step) {
			return nil, final{fmt.Errorf("the label %s of %s was not written by this command: lockstep node set %s --label %s- removes it", Label, n.Name, n.Name, Label)}
		}
		marks[n.Name] = m
	}
	return marks, nil
}

// setMark stores a node's mark in this run's name.
func (r *Run) setMark(ctx context.Context, node string, m mark) error {
	m.run, m.command, m.at = r.id, r.Command.digest(), time.Now().Unix()
	text := m.String()
	err := r.setLabel(ctx, node, &text)
	if !refused(err) { // a request without an answer may have been applied
		r.marks[node] = m
	}
	return err
}

func (r *Run) removeMark(ctx context.Context, node string) error {
	err := r.setLabel(ctx, node, nil)
	if err == nil || client.HasCode(err, "not_found") { // the node was removed meanwhile
		delete(r.marks, node)
		return nil
	}
	return err
}

func (r *Run) setLabel(ctx context.Context, node string, text *string) error {
	return r.until(ctx, "noting the progress of "+node, r.StepTimeout, func(ctx context.Context) error {
		_, err := r.Cluster.SetNode(ctx, node, client.NodeChange{Labels: map[string]*string{Label: text}})
		return err
	})
}
