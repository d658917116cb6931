package backups

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"sync"
	"time"
)

const (
	// attempts is how often a call may stall. Each attempt waits twice as long as the one before, so
	// that a lost request is soon repeated, and a slow bucket still works.
	attempts = 3
	// The last attempt of a listing waits listingFactor times as long as the first: over a minute by default.
	// A store may pass over millions of delete markers before it answers.
	listingFactor = 16
	// byteTime is the waiting that each byte of an answer earns. A slower trickle counts as a stall.
	byteTime = time.Millisecond
	// The system buffers up to bufferedBytes of an upload, and we can't see them move. Each
	// drainedBytes of them may take as long as one silence.
	bufferedBytes = 4 << 20
	drainedBytes  = 512 << 10
)

var errStalled = errors.New("the bucket has stalled")

// pace is the slowest progress that a request may make.
type pace struct {
	silence, perByte time.Duration
	last             time.Duration // the least silence of the last attempt
}

// attempt reaches the transport in the context, through the library.
type attempt struct {
	pace
	cancel context.CancelCauseFunc
}

type attemptKey struct{}

// do makes a call of the library that needs a right, and repeats it if it stalls. The library
// itself repeats what fails in other ways.
func (b *bucket) do(ctx context.Context, needs right, call func(context.Context) error) error {
	p := b.pace
	if needs == mayList {
		p.last = listingFactor * p.silence
	}
	release, err := p.run(ctx, call)
	release()
	return withRemedy(err, needs)
}

// run repeats a call that stalls. Its answer can be read until release is called.
func (p pace) run(ctx context.Context, call func(context.Context) error) (release func(), err error) {
	for try := 1; ; try++ {
		within, cancel := context.WithCancelCause(ctx)
		err = call(context.WithValue(within, attemptKey{}, attempt{p, cancel}))
		cause := context.Cause(within)
		stalled := err != nil && errors.Is(cause, errStalled)
		if stalled {
			err = cause
		}
		if !stalled || try == attempts {
			return func() { cancel(nil) }, err
		}
		cancel(nil)
		p.silence *= 2
		if try+1 == attempts {
			p.silence = max(p.silence, p.last)
		}
	}
}

// watched is a transport that ends an attempt when its request stalls.
type watched struct{ next http.RoundTripper }

// RoundTrip watches the connecting, both bodies and the wait between them.
func (w watched) RoundTrip(r *http.Request) (*http.Response, error) {
	a, ok := r.Context().Value(attemptKey{}).(attempt)
	if !ok {
		return nil, errors.New("a request to the bucket has no deadline: please report this bug")
	}
	stall := func() {
		a.cancel(fmt.Errorf("%w for %s: check the store and this machine's network", errStalled, a.silence))
	}
	out := &sending{ReadCloser: r.Body, silence: a.silence, timer: time.AfterFunc(a.silence, stall)}
	if r.Body != nil {
		r = r.Clone(r.Context())
		r.Body = out
	}
	answer, err := w.next.RoundTrip(r)
	out.stop()
	if err != nil {
		return nil, err
	}
	answer.Body = &receiving{ReadCloser: answer.Body, pace: a.pace, left: a.silence, stall: stall}
	return answer, nil
}

// sending postpones a timer while a request's body moves.
type sending struct {
	io.ReadCloser
	silence time.Duration
	sent    int64

	mu    sync.Mutex
	timer *time.Timer // nil after the answer, which may come before the body's end
}

func (s *sending) Read(p []byte) (int, error) {
	n, err := s.ReadCloser.Read(p)
	s.sent += int64(n)
	draining := s.silence * time.Duration(min(s.sent, bufferedBytes)) / drainedBytes
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.timer != nil {
		s.timer.Reset(s.silence + draining)
	}
	return n, err
}

func (s *sending) stop() {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.timer.Stop()
	s.timer = nil
}

// receiving watches an answer's body. Only the time within Read counts, because a reader may pause.
type receiving struct {
	io.ReadCloser
	pace
	left  time.Duration
	stall func()
}

// readBytes limits one read, because net/http waits until it has filled the buffer from a chunk.
const readBytes = 16 << 10

func (r *receiving) Read(p []byte) (int, error) {
	began := time.Now()
	timer := time.AfterFunc(r.left, r.stall)
	n, err := r.ReadCloser.Read(p[:min(len(p), readBytes)])
	timer.Stop()
	r.left = min(r.silence, r.left-time.Since(began)+time.Duration(n)*r.perByte)
	return n, err
}
