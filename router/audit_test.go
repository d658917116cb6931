package router

import (
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/valyala/fasthttp"

	"lockstep/router/api"
	"lockstep/txlog/loglimit"
)

// stuckAudit is an audit log whose catalog has no majority.
type stuckAudit struct{}

func (stuckAudit) Begin(context.Context, *api.Action) (int64, error) {
	return 0, errors.New("no majority")
}
func (stuckAudit) End(api.Action) {}

// The node may be killed before the catalog returns.
func TestTheLogHasEachRequestThatIsNotAuditedYet(t *testing.T) {
	var out strings.Builder
	s := &Server{ctx: t.Context(), log: slog.New(loglimit.Handler(slog.NewTextHandler(&out, nil)))}
	s.cfg.Audit, s.cfg.Callers = stuckAudit{}, struct{ Callers }{}
	role := allRoutes(t).named("role")
	rq := &Request{HTTP: &fasthttp.RequestCtx{}, route: role, method: role.method(PUT)}
	rq.HTTP.Request.Header.SetMethod(fasthttp.MethodPut)
	for range 10 {
		s.record(rq, func(*Request) *api.Problem { return nil })
	}
	if n := strings.Count(out.String(), `action="put role"`); n != 10 {
		t.Errorf("the log has %d of 10 requests:\n%s", n, &out)
	}
}
