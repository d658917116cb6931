package mirror

import (
	"cmp"
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"log/slog"
	"slices"
	"sync"
	"time"

	"github.com/jackc/pgx/v5"

	"lockstep/router/client"
	"lockstep/txlog/sleep"
)

const (
	// The pause after a passing failure doubles from firstPause to longestPause.
	firstPause   = 100 * time.Millisecond
	longestPause = time.Second
	// PresentHistory as Config.Reload is the history that the group has when the mirror starts.
	PresentHistory = "present"
)

// Config says what to mirror, and where.
type Config struct {
	Group string
	// Target is a URL or connection string of PostgreSQL. Schema is the group's name by default.
	Target, Schema string
	// Tables chooses some tables. A chosen table stays chosen when it is renamed.
	Tables []string
	// RoundTimes rounds to microseconds, and ReplaceNUL writes U+FFFD for NUL. Neither applies to keys,
	// where two rows could become one.
	RoundTimes, ReplaceNUL bool
	// Reload is the history that may replace the rows of another one: see Status.WaitsFor.
	Reload string
	// Once ends Run when the target has everything that was committed before.
	Once bool
	// Patience is how long Run continues while it only fails; 0 means for ever. It is also the deadline of a statement.
	Patience time.Duration
	// Owner and Epoch identify a task. A mirror ends the sessions that its owner left in earlier epochs.
	Owner string
	Epoch uint64
	Log   *slog.Logger
}

// Mirror copies one group into one schema.
type Mirror struct {
	cfg     Config
	connect *pgx.ConnConfig
	unfit   *unfitError // the value that stopped the last Run; only Run uses it

	mu     sync.Mutex
	status Status
	idle   bool // the last batch had nothing to apply
}

// New checks a configuration. It doesn't connect yet.
func New(cfg Config) (*Mirror, error) {
	cfg.Schema, cfg.Owner = cmp.Or(cfg.Schema, cfg.Group), cmp.Or(cfg.Owner, rand.Text())
	cfg.Log = cmp.Or(cfg.Log, slog.New(slog.DiscardHandler))
	if err := CheckSchema(cfg.Schema); err != nil {
		return nil, err
	}
	connect, err := parseTarget(cfg.Target)
	return &Mirror{cfg: cfg, connect: connect, status: Status{Phase: Starting}}, err
}

// Run mirrors until ctx ends, or until it meets something that a person must change. It may be called
// again afterwards, but not twice at once.
func (m *Mirror) Run(ctx context.Context, source *client.Client) error {
	pause, failingSince := firstPause, time.Now()
	for reached := false; ; pause = min(2*pause, longestPause) {
		s := &session{Mirror: m, source: source}
		err := s.run(ctx)
		if err == nil || ctx.Err() != nil {
			return cmp.Or(ctx.Err(), err)
		}
		if reached = reached || s.target != nil || errors.Is(err, errSetup); s.committed {
			pause, failingSince = firstPause, time.Now()
		}
		// A first attempt that fails is probably a mistake in the address.
		final := !passes(err) || !reached || m.cfg.Once && errors.Is(err, errStalled) || m.cfg.Patience > 0 && time.Since(failingSince) > m.cfg.Patience
		m.failed(err, !passes(err))
		if r, ok := errors.AsType[*rowError](err); ok && final {
			return fmt.Errorf("%w (the row is %s)", err, r.row())
		} else if final {
			return err
		}
		m.cfg.Log.Warn("the mirror was interrupted; retrying", "reason", m.Status().Error)
		if !sleep.For(ctx, pause) {
			return ctx.Err()
		}
	}
}

// session is one connection to the target.
type session struct {
	*Mirror
	source    *client.Client
	target    *target
	committed bool   // it has worked at least once
	attempted uint64 // the revision that it last tried to reach
}

func (s *session) run(ctx context.Context) (err error) {
	present, err := s.present(ctx)
	if err != nil {
		return err
	}
	ctx, abort := context.WithCancelCause(ctx)
	defer abort(nil)
	if s.target, err = s.open(ctx, abort); err != nil {
		return orStalled(ctx, err)
	}
	defer s.target.close()
	err = s.work(ctx, present)
	if lacksIdentity(err) && s.target.identifyRows(ctx) {
		return errors.New("a publication needs another identity of a table's rows")
	}
	return orStalled(ctx, s.withRemedy(ctx, err))
}

func (s *session) work(ctx context.Context, present *client.Event) (err error) {
	if err := s.target.lock(ctx, s.cfg.Owner, s.cfg.Epoch); err != nil {
		return err
	}
	if err := s.target.resume(ctx); err != nil {
		return err
	}
	at := s.target.state
	s.reached(at, false)
	if at.history != "" && at.group != s.cfg.Group {
		return stopf("the schema %s mirrors the group %s: choose another schema with --schema", s.cfg.Schema, at.group)
	}
	if s.cfg.Reload == PresentHistory {
		s.cfg.Reload = at.consent(present.Layout.History) // a later restore needs a new decision
	}
	if err := checkChoice(s.cfg.Tables, present.Layout, at.choice); err != nil {
		return err
	}
	if at.history == "" {
		err = s.reload(ctx, "this is the first run")
	} else if at.history != present.Layout.History {
		err = s.reload(ctx, "the group was restored, recovered or created again")
	}
	for err == nil {
		if err = s.follow(ctx); err == nil {
			return nil
		}
		if client.HasCode(err, "unknown_revision") {
			if err := s.checkHistory(ctx, 0, nil); err != nil { // the group may pass the mirror's revision at any moment
				return err
			}
		}
		if why := cure(err); why != "" {
			if s.unfit == nil { // otherwise a load has found one, which the feed may not reach
				s.unfit, _ = errors.AsType[*unfitError](err)
			}
			err = s.reload(ctx, why)
		} else if isAboutRows(err) {
			err = s.getPast(ctx, err)
		}
	}
	return err
}

const passedByFeed = "the feed no longer has the mirror's position"

// cure says why a reload may get past an error of the feed, or returns "". The feed would repeat a value
// or a name that has been corrected since.
func cure(err error) (why string) {
	switch {
	case errors.Is(err, errLost), client.HasCode(err, "unknown_revision"):
		return errLost.Error()
	case errors.Is(err, errWide):
		return errWide.Error()
	case isGap(err):
		return passedByFeed
	case errors.As(err, new(*unfitError)):
		return "the feed has something that PostgreSQL can't hold"
	case errors.Is(err, errShape), client.HasCode(err, "forbidden"):
		return "the caller may not read a table as it was"
	}
	return ""
}

// present returns the first event of a feed, which has the group's present revision and layout.
func (s *session) present(ctx context.Context) (*client.Event, error) {
	var first *client.Event
	for e, err := range s.source.Changes(ctx, s.cfg.Group, client.ChangesOptions{Now: true, Layout: true}) {
		switch {
		case client.HasCode(err, "forbidden"):
			return nil, fmt.Errorf("%w (%s)", err, noConditions)
		case err != nil:
			return nil, err
		case first == nil && e.Layout == nil:
			return nil, stopf("a node of the cluster runs a version without mirrors: upgrade all nodes")
		case first == nil:
			first = e
		default:
			first.Time = e.Time
			return first, nil
		}
	}
	return nil, ctx.Err()
}

// reload loads all tables as they are now.
func (s *session) reload(ctx context.Context, why string) error {
	if err := s.stillUnfit(ctx); err != nil {
		return err
	}
	present, err := s.present(ctx)
	if err != nil {
		return err
	}
	history := present.Layout.History
	if s.target.state.history == history {
		if err := s.checkHistory(ctx, present.Revision, present.Layout.Primaries); err != nil {
			return err
		}
	}
	if at := s.target.state; at.history != "" && !at.continues(history) && s.cfg.Reload != at.consent(history) {
		tables, err := s.cfg.choose(present.Layout, slices.Concat(at.tables, at.dropped), false)
		if err != nil {
			return err
		}
		return stopError{&HistoryError{Group: s.cfg.Group, History: at.consent(history), Revision: at.revision, Drops: droppedBy(plan(at.tables, tables, present, false))}}
	}
	if why == passedByFeed && present.Layout.Primaries == nil {
		s.cfg.Log.Warn("the mirror can't tell whether the group's disks went back meanwhile: a group knows that only of the time since it has format 8")
	}
	s.cfg.Log.Info("loading all tables", "reason", why, "revision", present.Revision)
	err = s.reshape(ctx, present, true)
	s.unfit, _ = errors.AsType[*unfitError](err)
	return err
}

// stillUnfit returns the error of the last attempt if its row is unchanged. That saves a load in vain.
func (s *session) stillUnfit(ctx context.Context) error {
	u := s.unfit
	if s.unfit = nil; u == nil || u.key == nil {
		return nil
	}
	row, _, err := s.source.Row(ctx, s.cfg.Group, u.table.Name, u.keyTexts(), client.ReadOptions{})
	if err != nil {
		return nil // it is gone or renamed, or the load will say what is wrong
	}
	if _, err := u.table.encoder().row(row); err != nil && err.Error() == u.Error() {
		s.unfit = u
		return u
	}
	return nil
}
