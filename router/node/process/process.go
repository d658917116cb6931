package process

import (
	"cmp"
	"context"
	"crypto/rand"
	"encoding/binary"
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
	// Explain adds the remedy to a fatal error. It may be nil.
	Explain func(error) error

	// Draining is set when the node begins to stop. Ctx ends later, when its work must end.
	Draining atomic.Bool
	Ctx      context.Context
	Cancel   context.CancelFunc

	work     sync.WaitGroup
	mu       sync.Mutex
	stopping bool
	failed   chan error    // the first fatal error
	failing  atomic.Bool   // set when the first call of Fatal begins
	reported chan struct{} // closed when that call ends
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
		Log:      cmp.Or(cfg.Log, slog.New(slog.DiscardHandler)).With("node", cfg.Name),
		Meter:    measure.New(cfg.Data, cfg.DiskReserve, cfg.Overrides.Disk),
		failed:   make(chan error, 1),
		reported: make(chan struct{}),
	}
	p.Meter.CPU = cfg.Overrides.CPU
	p.Ctx, p.Cancel = context.WithCancel(context.Background())
	return p, nil
}

// NewSession returns a random number that is not 0. It identifies one run of the node, or the
// transaction ids that a replica issues while it is open.
func NewSession() uint64 {
	for {
		var raw [8]byte
		_, _ = rand.Read(raw[:]) // never fails: crypto/rand ends the process instead
		if s := binary.BigEndian.Uint64(raw[:]); s != 0 {
			return s
		}
	}
}

// NoSuccessor reports whether a test stops all nodes, so that none can take over.
func (p *Process) NoSuccessor() bool {
	return p.Config.Overrides.NoSuccessor != nil && p.Config.Overrides.NoSuccessor()
}

// Halted reports whether a test wants the node to stop before a step.
func (p *Process) Halted(step string) bool {
	return p.Config.Overrides.Halt != nil && p.Config.Overrides.Halt(step)
}
