package node_test

import (
	"testing"

	"go.uber.org/goleak"
)

// No goroutine may outlive its owner, except those of fasthttp, which stop later.
func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m,
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.updateServerDate.func1"),
		goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.(*workerPool).Start.func2"))
}
