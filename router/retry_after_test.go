package router

import (
	"testing"
	"testing/synctest"
	"time"

	"github.com/valyala/fasthttp"
)

func TestOnlyRefusalsBeforeRetryAfterAreDelayed(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		const ms = time.Millisecond
		s := &Server{stopping: make(chan struct{})}
		var ctx fasthttp.RequestCtx
		ctx.Init2(&lingeringConn{}, nil, false)
		refuse := func(name string, pause, timeout, advice, want time.Duration) {
			<-time.After(pause)
			began := time.Now()
			s.delayRefusal(&request{ctx: &ctx, deadline: began.Add(timeout)}, advice)
			if took := time.Since(began); took != want {
				t.Errorf("%s: delayed by %v, want %v", name, took, want)
			}
		}
		refuse("the first", 0, time.Minute, 500*ms, 0)
		refuse("after the advised time", 500*ms, time.Minute, 500*ms, 0)
		refuse("too early", 200*ms, time.Minute, time.Minute, 300*ms)
		refuse("after long advice", 0, time.Minute, time.Minute, maxRefusalDelay)
		refuse("with a short timeout", 0, 100*ms, time.Minute, 25*ms)
		close(s.stopping)
		refuse("while the node stops", 0, time.Minute, time.Minute, 0)
	})
}
