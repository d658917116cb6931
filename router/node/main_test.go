package node_test

import (
	"fmt"
	"log/slog"
	"net/http"
	"os"
	"testing"
	"time"

	"go.uber.org/goleak"

	"lockstep/router/tasks"
	"lockstep/txlog/loglimit"
)

// No goroutine may outlive its owner, except those of fasthttp, which stop later.
func TestMain(m *testing.M) {
	if len(os.Args) > 3 && os.Args[1] == "keep" { // the test binary is the keeper of tasks; see runsPrograms
		lease, err := time.ParseDuration(os.Args[2])
		if err != nil {
			panic(err)
		}
		tasks.Keep(os.Args[3:], lease, os.Stdin, os.Stdout, os.Stderr)
		os.Exit(0)
	}
	slog.SetDefault(slog.New(loglimit.Handler(slog.NewTextHandler(os.Stderr, nil)))) // as in serve: a damaged log floods it
	goleak.VerifyTestMain(withShared{m},
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.updateServerDate.func1"),
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.(*workerPool).Start.func2"))
}

// withShared stops the shared cluster between the tests and the search for leaks.
type withShared struct{ *testing.M }

func (m withShared) Run() int {
	code := m.M.Run()
	if err := stopShared(); err != nil {
		fmt.Fprintln(os.Stderr, "the shared cluster did not stop cleanly:", err)
		return 1
	}
	http.DefaultClient.CloseIdleConnections() // Crash doesn't wait for a connection that has just been answered
	return code
}
