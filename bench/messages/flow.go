package messages

import (
	"bytes"
	"context"
	"encoding/json"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"

	"lockstep/bench/await"
	"lockstep/bench/check"
	"lockstep/bench/cluster"
)

// Batch is the number of messages in a request.
const Batch = 100

// Value returns a value of about 50 bytes. Its order id is random, so compression gains
// about as little as with real data.
func Value(number int) json.RawMessage {
	random := rand.NewPCG(uint64(number), 0).Uint64()
	b := strconv.AppendInt(append(make([]byte, 0, 64), `{"n":`...), int64(number), 10)
	b = strconv.AppendUint(append(b, `,"order":"`...), random, 16)
	b = strconv.AppendUint(append(b, `","total":`...), random%10_000, 10)
	return append(b, '}')
}

// Number is the inverse of Value. It returns -1 for any other value.
func Number(value []byte) int {
	digits, _, _ := bytes.Cut(bytes.TrimPrefix(value, []byte(`{"n":`)), []byte(","))
	number, err := strconv.Atoi(string(digits))
	if err != nil || !bytes.Equal(value, Value(number)) {
		return -1
	}
	return number
}

// Flow appends numbered messages to a broker and consumes them, on all connections at once.
type Flow struct {
	Queues []Queue

	mu       sync.Mutex
	Appended int
	consumed int
	seen     []bool // by number
	wrong    check.Finding
}

// each repeats step on every connection while it reports more, and returns the seconds that took.
func (f *Flow) each(ctx context.Context, step func(context.Context, Queue) (more bool, err error)) (float64, error) {
	began := time.Now()
	all, ctx := errgroup.WithContext(ctx)
	for _, q := range f.Queues {
		all.Go(func() error {
			for ctx.Err() == nil {
				if more, err := step(ctx, q); err != nil || !more {
					return err
				}
			}
			return context.Cause(ctx)
		})
	}
	err := all.Wait()
	return time.Since(began).Seconds(), err
}

// Append appends count messages, or fewer if the time is up, and returns the rate.
func (f *Flow) Append(ctx context.Context, count int, limit time.Duration) (float64, error) {
	first, end := f.Appended, time.Now().Add(limit)
	seconds, err := f.each(ctx, func(ctx context.Context, q Queue) (bool, error) {
		f.mu.Lock()
		from, size := f.Appended, min(Batch, first+count-f.Appended)
		f.Appended += size
		f.mu.Unlock()
		if size == 0 {
			return false, nil
		}
		values := make([][]byte, size)
		for i := range values {
			values[i] = Value(from + i)
		}
		err := q.Append(ctx, values)
		return time.Now().Before(end), err
	})
	return float64(f.Appended-first) / seconds, err
}

// Consume receives and acknowledges what was appended, and returns the rate up to the last acknowledgement.
func (f *Flow) Consume(ctx context.Context) (float64, error) {
	f.seen = append(f.seen, make([]bool, f.Appended-len(f.seen))...)
	first, began := f.consumed, time.Now()
	last := began.Add(1)
	note := func(values [][]byte, acknowledged bool) (more bool) {
		f.mu.Lock()
		defer f.mu.Unlock()
		if acknowledged {
			last = time.Now()
		}
		for _, v := range values {
			if n := Number(v); n < 0 || n >= len(f.seen) || f.seen[n] {
				f.wrong.Add("%.100s was repeated or never sent", v)
			} else {
				f.seen[n], f.consumed = true, f.consumed+1
			}
		}
		return f.consumed < f.Appended && time.Since(last) < cluster.Patience
	}
	_, err := f.each(ctx, func(ctx context.Context, q Queue) (bool, error) {
		for later := false; ; later = true {
			values, err := q.Consume(ctx, Batch)
			if more := note(values, later); err != nil || len(values) == 0 {
				return more && await.Sleep(ctx, await.PollEvery), err
			}
		}
	})
	if f.consumed < f.Appended {
		f.wrong.Add("%d messages never came", f.Appended-f.consumed)
	}
	return float64(f.consumed-first) / last.Sub(began).Seconds(), err
}

// Check checks that each appended message was consumed once.
func (f *Flow) Check(name string) check.Result {
	return f.wrong.Result(name, "%d messages", f.Appended)
}

// Queue is a client of a broker. Its methods return when the broker has confirmed the whole batch.
type Queue interface {
	Append(ctx context.Context, values [][]byte) error
	// Consume receives up to limit messages. It doesn't wait for new ones. It acknowledges them with
	// the next call, so a queue has at most one batch.
	Consume(ctx context.Context, limit int) ([][]byte, error)
	Close() error
}

// Max limits the messages of a run. The checks need about 100 bytes for each delivery.
const Max = 1 << 30
