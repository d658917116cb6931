package sql

import (
	"slices"
	"sync"
	"time"

	"lockstep/engine"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema/tree"
)

// Limits of a Pool.
const (
	maxIdle = 8
	// A connection is closed once it has this many statements or plans, or this age. That
	// limits its memory and renews its estimates of table sizes.
	maxStatements = 64
	maxKeptBytes  = 32 << 10 // of their texts
	maxPlans      = 4096
	maxAge        = time.Minute
	// maxReuseCost closes a connection after a statement that spilled or copied many bytes, because its memory never shrinks.
	maxReuseCost = 100_000
)

// Pool runs statements and keeps idle connections. It is safe for concurrent use, also for
// several groups. The zero Pool is ready.
type Pool struct {
	mu     sync.Mutex
	idle   []*conn // the most recently used is last
	closed bool

	writes     map[writeKey]*write
	writeBytes int

	samples sampleCache
}

// Query starts a statement. The view must stay open until the Rows are closed. If the statement
// is wrong or exceeds a limit, the error of Query or Rows.Err is a *program.Refusal.
func (p *Pool) Query(view *engine.View, request *Request, o Options) (*Rows, error) {
	o.isStrict = languageOf(view) >= lang.SafetyVersion
	isReturned := request.derived == nil || request.derived.isReturned
	o.TypedExpressions = isReturned && (o.isStrict || o.TypedExpressions)
	c := p.take(view.Compiled(), o.isStrict || request.SchemaOrder)
	r := &Rows{pool: p, conn: c, run: run{Options: o, view: view, derived: request.derived}}
	r.conn.run, r.run.samples = &r.run, &p.samples
	r.fail(guard(func() error {
		if err := r.start(request); err != nil || !r.conn.forgetForeignPlan() {
			return err
		}
		return r.start(request)
	}))
	if r.Err() != nil {
		r.Close()
		return nil, r.Err()
	}
	return r, nil
}

// languageOf returns the language of a view's schema, or of its group if that has no schema yet.
func languageOf(view *engine.View) uint32 {
	if compiled := view.Compiled(); compiled != nil {
		return compiled.Language
	}
	return view.Position().Language
}

// take finds a connection whose tables have the wanted order. A schema's outline can change while
// its version stays.
func (p *Pool) take(s *program.Compiled, schemaOrder bool) *conn {
	var outline *tree.Outline
	if schemaOrder && s != nil {
		outline = s.Doc.Outline()
	}
	p.mu.Lock()
	defer p.mu.Unlock()
	for i, c := range slices.Backward(p.idle) {
		if c.schema == s && c.outline == outline {
			p.idle = slices.Delete(p.idle, i, i+1)
			return c
		}
	}
	return &conn{schema: s, outline: outline}
}

func (p *Pool) put(c *conn) {
	p.mu.Lock()
	defer p.mu.Unlock()
	if p.idle = append(p.idle, c); p.closed || len(p.idle) > maxIdle {
		p.idle[0].close()
		p.idle = slices.Delete(p.idle, 0, 1)
	}
}

// Close frees the idle connections. Running statements free theirs when they end.
func (p *Pool) Close() {
	p.mu.Lock()
	defer p.mu.Unlock()
	for _, c := range p.idle {
		c.close()
	}
	p.idle, p.closed = nil, true
}
