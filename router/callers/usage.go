package callers

import (
	"sync"
	"time"

	"lockstep/engine/access"
)

// Limits apply to a caller on each node. Zero means no limit.
type Limits struct {
	// Rate limits requests and stream lines per second.
	Rate int `json:"rate,omitempty"`
	// Concurrency limits the requests in progress, and the lines in progress on one stream.
	Concurrency int `json:"concurrency,omitempty"`
	// MaxBytes is the largest body of a request, and the longest line of a stream.
	MaxBytes int `json:"max_bytes,omitempty"`
	// Cost limits the cost of transactions and queries per second, in the units of a transaction's
	// budget.
	Cost int `json:"cost,omitempty"`
}

// The names of the limits in errors and metrics.
const (
	LimitRate        = "rate"
	LimitConcurrency = "concurrency"
	LimitBytes       = "max_bytes"
	LimitCost        = "cost"
)

const (
	// burst is how far a caller may be ahead of its rate, so that simultaneous requests pass.
	burst = time.Second
	// maxDebt limits the wait after very expensive requests.
	maxDebt = time.Minute
	// turnover is the retry delay at the concurrency limit. A request has usually ended by then.
	turnover = 100 * time.Millisecond
	// maxUsers limits the users that a node counts at once, to about 20 MB. Only their token limits further ones.
	maxUsers = 100_000
)

// Over names an exceeded limit and the time until a retry. The zero value means that none is
// exceeded.
type Over struct {
	Limit string
	Wait  time.Duration

	OfUser bool // it is a limit of the session's user, and not of its token
}

// Usage tracks the callers with limits on one node. Its zero value is ready to use.
type Usage struct {
	mu sync.Mutex
	by map[string]*used // by token, or by user

	swept time.Time
}

// user returns a stand-in with the limits of a session's user, or nil if there are none.
func (t *Token) user() *Token {
	if t == nil {
		return nil
	}
	u := t.Session.User
	if u.Rate == 0 && u.Concurrency == 0 && u.Cost == 0 {
		return nil
	}
	return &Token{ID: access.UserCaller(t.Name, u.Name), Limits: Limits{Rate: u.Rate, Concurrency: u.Concurrency, Cost: u.Cost}}
}

// used is one token's usage. due and paid are the times at which its requests and their cost are
// paid off at the allowed rates.
type used struct {
	due, paid time.Time
	inFlight  int
}

// Enter admits a request or returns the exceeded limit. After an admitted request, call Leave with
// the same token.
func (u *Usage) Enter(t *Token, now time.Time) Over {
	over := u.enter(t.user(), now) // first, so that a user's refused requests take nothing from the others
	if over.OfUser = over.Limit != ""; over.OfUser {
		return over
	}
	if over = u.enter(t, now); over.Limit != "" {
		u.leave(t.user())
	}
	return over
}

func (u *Usage) enter(t *Token, now time.Time) Over {
	if t == nil || t.Limits == (Limits{}) {
		return Over{}
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	usage := u.of(t, now)
	if over := usage.owes(t, now); over.Limit != "" {
		return over
	}
	if t.Concurrency > 0 && usage.inFlight >= t.Concurrency {
		return Over{Limit: LimitConcurrency, Wait: turnover}
	}
	if wait := usage.take(t, 1, now, false); wait > 0 {
		return Over{Limit: LimitRate, Wait: wait}
	}
	if t.Concurrency > 0 {
		usage.inFlight++
	}
	return Over{}
}

// Leave ends an admitted request.
func (u *Usage) Leave(t *Token) {
	u.leave(t.user())
	u.leave(t)
}

func (u *Usage) leave(t *Token) {
	if t == nil || t.Concurrency <= 0 {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	if usage := u.by[t.ID]; usage != nil && usage.inFlight > 0 {
		usage.inFlight--
	}
}

// Pace admits n lines of a stream unconditionally and returns how long to pause reading.
func (u *Usage) Pace(t *Token, n int, now time.Time) (wait time.Duration) {
	if user := t.user(); user != nil {
		wait = u.Pace(user, n, now)
	}
	if t == nil || t.Rate <= 0 && t.Cost <= 0 {
		return wait
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	usage := u.of(t, now)
	return max(wait, usage.take(t, n, now, true), usage.owes(t, now).Wait)
}

// Spend counts what a transaction or a query cost this node.
func (u *Usage) Spend(t *Token, cost uint64, now time.Time) {
	if user := t.user(); user != nil {
		u.Spend(user, cost, now)
	}
	if t == nil || t.Cost <= 0 || cost == 0 {
		return
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	usage := u.of(t, now)
	if usage.paid.Before(now) {
		usage.paid = now
	}
	took := time.Duration(min(float64(cost)/float64(t.Cost), (burst+maxDebt).Seconds()) * float64(time.Second))
	if usage.paid = usage.paid.Add(took); usage.paid.Sub(now) > burst+maxDebt {
		usage.paid = now.Add(burst + maxDebt)
	}
}

// Owes reports whether the caller is over its cost limit.
func (u *Usage) Owes(t *Token, now time.Time) Over {
	if user := t.user(); user != nil {
		if over := u.Owes(user, now); over.Limit != "" {
			return Over{Limit: over.Limit, Wait: over.Wait, OfUser: true}
		}
	}
	if t == nil || t.Cost <= 0 {
		return Over{}
	}
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.of(t, now).owes(t, now)
}

// of returns a token's usage. It drops idle entries if there are far more than there can be
// tokens.
func (u *Usage) of(t *Token, now time.Time) *used {
	usage := u.by[t.ID]
	if usage != nil {
		return usage
	}
	if u.by == nil {
		u.by = map[string]*used{}
	}
	if len(u.by) >= 2*access.MaxCallers && now.Sub(u.swept).Abs() >= burst {
		u.swept = now
		for id, old := range u.by {
			if old.inFlight == 0 && old.due.Before(now) && old.paid.Before(now) {
				delete(u.by, id)
			}
		}
	}
	if usage = new(used); len(u.by) < maxUsers || access.TokenName(t.ID) == t.ID {
		u.by[t.ID] = usage
	}
	return usage
}

func (usage *used) owes(t *Token, now time.Time) Over {
	if wait := usage.paid.Sub(now.Add(burst)); t.Cost > 0 && wait > 0 {
		return Over{Limit: LimitCost, Wait: wait}
	}
	return Over{}
}

func (usage *used) take(t *Token, n int, now time.Time, always bool) time.Duration {
	if t.Rate <= 0 {
		return 0
	}
	due := usage.due
	if due.Before(now) {
		due = now
	}
	next := due.Add(time.Duration(n) * time.Second / time.Duration(t.Rate))
	wait := max(0, next.Sub(now)-burst)
	if wait == 0 || always {
		usage.due = next
	}
	return wait
}
