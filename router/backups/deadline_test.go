package backups

import (
	"context"
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/router/testkit/s3store"
	"lockstep/txlog/sleep"
)

// hang returns when the client gives up.
func hang(r *http.Request) {
	_, _ = io.Copy(io.Discard, r.Body)
	<-r.Context().Done()
}

// The first request of each kind takes effect, and then stalls: in its answer's body, if it has one.
func TestStalledRequestsAreRepeated(t *testing.T) {
	t.Parallel()
	var seen sync.Map
	s := behind(t, func(w http.ResponseWriter, r *http.Request, inner http.Handler) {
		if _, again := seen.LoadOrStore(s3store.Action(r), true); again {
			inner.ServeHTTP(w, r)
			return
		}
		answer := httptest.NewRecorder()
		inner.ServeHTTP(answer, r)
		if half := answer.Body.Len() / 2; half > 0 {
			answer.Body.Truncate(half)
			relay(w, answer)
			w.(http.Flusher).Flush()
		}
		hang(r)
	})
	s.bucket.pace.silence = 500 * time.Millisecond
	must(t, s.Put(t.Context(), "a", []byte("content"), false))
	if list, err := s.Entries(t.Context()); err != nil || len(list) != 1 {
		t.Errorf("%v %v", list, err)
	}
	if got, err := io.ReadAll(s.File(t.Context(), "a")); err != nil || string(got) != "content" {
		t.Errorf("%q %v", got, err)
	}
	must(t, s.Remove(t.Context(), "a"))
}

// link is a network in simulated time. It moves bytes at each step, in both directions.
type link struct {
	step, think time.Duration
	bytes       int
}

func (l link) RoundTrip(r *http.Request) (*http.Response, error) {
	content, err := io.ReadAll(slowed{l, r.Context(), r.Body})
	sleep.For(r.Context(), l.think)
	echo := slowed{l, r.Context(), strings.NewReader(string(content))}
	return &http.Response{Body: io.NopCloser(echo)}, errors.Join(err, r.Context().Err())
}

type slowed struct {
	link
	ctx  context.Context
	from io.Reader
}

func (s slowed) Read(p []byte) (int, error) {
	sleep.For(s.ctx, s.step)
	if err := s.ctx.Err(); err != nil {
		return 0, err
	}
	return s.from.Read(p[:min(len(p), s.bytes)])
}

func TestSlowIsNotStalled(t *testing.T) {
	usual := pace{silence: DefaultPatience, perByte: byteTime}
	for name, k := range map[string]struct {
		pace        pace
		link        link
		size, tries int
		want        error
	}{
		"a slow transfer":      {usual, link{step: time.Second, bytes: 4000}, 1 << 20, 1, nil},
		"buffers that drain":   {usual, link{think: 30 * time.Second, bytes: 1 << 20}, bufferedBytes, 1, nil},
		"a slow store":         {usual, link{think: 10 * time.Second, bytes: 100}, 100, 3, nil},
		"blanks while joining": {pace{silence: time.Minute, perByte: time.Minute}, link{step: 10 * time.Second, bytes: 1}, 100, 1, nil},
		"no answer":            {usual, link{think: time.Hour, bytes: 100}, 100, 3, errStalled},
		"an upload that hangs": {usual, link{step: time.Hour, bytes: 100}, 100, 3, errStalled},
		"a trickle":            {usual, link{step: time.Second, bytes: 1}, 100, 3, errStalled},
	} {
		synctest.Test(t, func(t *testing.T) {
			tries := 0
			release, err := k.pace.run(t.Context(), func(ctx context.Context) error {
				tries++
				r := httptest.NewRequestWithContext(ctx, http.MethodPut, "/", strings.NewReader(strings.Repeat("a", k.size)))
				answer, err := watched{k.link}.RoundTrip(r)
				if err != nil {
					return err
				}
				defer answer.Body.Close()
				sleep.For(ctx, time.Hour) // a reader may pause
				_, err = io.Copy(io.Discard, answer.Body)
				return err
			})
			release()
			if !errors.Is(err, k.want) || tries != k.tries {
				t.Errorf("%s: %d tries, %v", name, tries, err)
			}
		})
	}
}

func TestOnlyTheLastAttemptOfAListingWaitsForAMinute(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		b := &bucket{pace: pace{silence: DefaultPatience, perByte: byteTime}}
		for needs, works := range map[right]bool{mayList: true, mayDelete: false} {
			err := b.do(t.Context(), needs, func(ctx context.Context) error {
				r := httptest.NewRequestWithContext(ctx, http.MethodGet, "/", http.NoBody)
				_, err := watched{link{think: time.Minute, bytes: 1}}.RoundTrip(r)
				return err
			})
			if (err == nil) != works {
				t.Errorf("%v: %v", needs, err)
			}
		}
	})
}
