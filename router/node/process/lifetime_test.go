package process

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"testing"

	"lockstep/engine/store"
	"lockstep/router/node/config"
	"lockstep/txlog"
)

func newProcess(t *testing.T) *Process {
	t.Helper()
	p, err := New(config.Config{Name: "n1", Data: t.TempDir()}, 1)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(p.Cancel)
	return p
}

func TestFirstFatalErrorWins(t *testing.T) {
	p := newProcess(t)
	p.Explain = func(err error) error { return fmt.Errorf("%w. %s", err, txlog.ReplaceNode) }
	p.Fatal(store.ErrCorrupt)
	p.Fatal(errors.New("a consequence"))
	if err := <-p.Failed(); !errors.Is(err, store.ErrCorrupt) || !strings.Contains(err.Error(), txlog.ReplaceNode) {
		t.Errorf("got %v, want the corruption and its fix", err)
	}
}

func TestStopEndsWorkAndStartsNoMore(t *testing.T) {
	p := newProcess(t)
	var err error
	p.GoUnlessStopping(func() { _, err = Await(t.Context(), p, func() (int, bool) { return 0, false }) })
	p.Cancel()
	p.Wait()
	if !errors.Is(err, context.Canceled) {
		t.Errorf("Await returned %v, want it to be canceled", err)
	}
	p.GoUnlessStopping(func() { t.Error("work started after Wait") })
	p.Wait()
}
