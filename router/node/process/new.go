package process

import (
	"cmp"
	"context"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"lockstep/engine/lang"
	"lockstep/router/node/clock"
	"lockstep/router/node/config"
	"lockstep/router/node/measure"
	"lockstep/txlog"
)

// Process is the identity and lifetime of a running node. All its parts share one.
type Process struct {
	Config  config.Config
	ID      txlog.NodeID
	Session uint64 // identifies this run of the node
	Log     *slog.Logger
	Clock   *clock.Clock // the time that the nodes agree on
	Env     *lang.Env
	Meter   *measure.Meter // measures the machine

	// Draining is set when the node begins to stop. Ctx ends later, when its work must end.
	Draining atomic.Bool
	Ctx      context.Context
	Cancel   context.CancelFunc

	work     sync.WaitGroup
	mu       sync.Mutex
	stopping bool
	failed   chan error // the first fatal error
	failOnce sync.Once
}

// New returns the process of the node with this configuration and id.
func New(cfg config.Config, id txlog.NodeID) (*Process, error) {
	wall, language := cfg.Overrides.Wall, cfg.Overrides.Language
	if wall == nil {
		wall = time.Now
	}
	if language == nil {
		language = lang.NewEnv
	}
	env, err := language()
	if err != nil {
		return nil, fmt.Errorf("make the language environment: %w", err)
	}
	p := &Process{
		Config: cfg, ID: id, Session: NewSession(), Clock: clock.New(wall), Env: env,
		Log:    cmp.Or(cfg.Log, slog.New(slog.DiscardHandler)).With("node", cfg.Name),
		Meter:  measure.New(cfg.Data, cfg.DiskReserve, cfg.Overrides.Disk),
		failed: make(chan error, 1),
	}
	p.Ctx, p.Cancel = context.WithCancel(context.Background())
	return p, nil
}

// Go runs f in the background. f must return soon after Ctx ends.
func (p *Process) Go(f func()) { p.work.Go(f) }

// Wait waits for the background work to end after Cancel.
func (p *Process) Wait() {
	p.mu.Lock()
	p.stopping = true
	p.mu.Unlock()
	p.work.Wait()
}
