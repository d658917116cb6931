package router_test

import (
	"context"
	"slices"
	"testing"

	"go.uber.org/goleak"

	"lockstep/router"
	"lockstep/router/internal/callroutes"
	"lockstep/router/internal/calls"
	"lockstep/router/internal/certroutes"
	"lockstep/router/internal/clusterroutes"
	"lockstep/router/internal/erasureroutes"
	"lockstep/router/internal/moveroutes"
	"lockstep/router/routes/admin"
	"lockstep/router/routes/timers"
	"lockstep/router/routes/topics"
)

// unfaked has the methods that the fake cluster lacks. Most panic.
type unfaked struct {
	admin.Tasks
	admin.Policies
	clusterroutes.Restorer
}

func (unfaked) ServesTask(string) bool { return false }

// subjectRoutes returns the routes that a node adds, so that the tests cover the whole API.
func subjectRoutes(cluster *router.FakeCluster) []router.Route {
	partly := struct {
		*router.FakeCluster
		unfaked
	}{FakeCluster: cluster}
	services := admin.Services{Groups: cluster, Settings: cluster, Copies: cluster, Tasks: partly, Policies: partly}
	noCalls := func(context.Context, string, bool) []calls.Report { return nil }
	return slices.Concat(admin.Routes(services), topics.Routes(), timers.Routes(), callroutes.Routes(noCalls),
		clusterroutes.Routes(struct{ clusterroutes.Logs }{}, partly), moveroutes.Routes(struct{ moveroutes.Mover }{}),
		erasureroutes.Routes(struct{ erasureroutes.Eraser }{}), certroutes.Routes(struct{ certroutes.Revoker }{}))
}

func TestMain(m *testing.M) {
	router.SubjectRoutes = subjectRoutes
	goleak.VerifyTestMain(m,
		// fasthttp's date updater never stops, and its worker cleanup stops seconds after the
		// server.
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.updateServerDate.func1"),
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.(*workerPool).Start.func2"))
}
