package bench

import (
	"bytes"
	"context"
	"encoding/json"
	"math/rand/v2"
	"strconv"
	"sync"
	"time"

	"golang.org/x/sync/errgroup"
)

// messageBatch is the number of messages in a request.
const messageBatch = 100

// messageValue returns a value of about 50 bytes. Its order id is random, so compression gains
// about as little as with real data.
func messageValue(number int) json.RawMessage {
	random := rand.NewPCG(uint64(number), 0).Uint64()
	b := strconv.AppendInt(append(make([]byte, 0, 64), `{"n":`...), int64(number), 10)
	b = strconv.AppendUint(append(b, `,"order":"`...), random, 16)
	b = strconv.AppendUint(append(b, `","total":`...), random%10_000, 10)
	return append(b, '}')
}

// messageNumber is the inverse of messageValue. It returns -1 for any other value.
func messageNumber(value []byte) int {
	digits, _, _ := bytes.Cut(bytes.TrimPrefix(value, []byte(`{"n":`)), []byte(","))
	number, err := strconv.Atoi(string(digits))
	if err != nil || !bytes.Equal(value, messageValue(number)) {
		return -1
	}
	return number
}

// messageFlow appends numbered messages to a broker and consumes them, on all connections at once.
type messageFlow struct {
	queues []Queue

	mu       sync.Mutex
	appended int
	consumed int
	seen     []bool // by number
	wrong    finding
}

// each repeats step on every connection while it reports more, and returns the seconds that took.
func (f *messageFlow) each(ctx context.Context, step func(context.Context, Queue) (more bool, err error)) (float64, error) {
	began := time.Now()
	all, ctx := errgroup.WithContext(ctx)
	for _, q := range f.queues {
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

// append appends count messages, or fewer if the time is up, and returns the rate.
func (f *messageFlow) append(ctx context.Context, count int, limit time.Duration) (float64, error) {
	first, end := f.appended, time.Now().Add(limit)
	seconds, err := f.each(ctx, func(ctx context.Context, q Queue) (bool, error) {
		f.mu.Lock()
		from, size := f.appended, min(messageBatch, first+count-f.appended)
		f.appended += size
		f.mu.Unlock()
		if size == 0 {
			return false, nil
		}
		values := make([][]byte, size)
		for i := range values {
			values[i] = messageValue(from + i)
		}
		err := q.Append(ctx, values)
		return time.Now().Before(end), err
	})
	return float64(f.appended-first) / seconds, err
}

// consume receives and acknowledges what was appended, and returns the rate up to the last message.
func (f *messageFlow) consume(ctx context.Context) (float64, error) {
	f.seen = append(f.seen, make([]bool, f.appended-len(f.seen))...)
	first, began := f.consumed, time.Now()
	last := began.Add(1)
	_, err := f.each(ctx, func(ctx context.Context, q Queue) (bool, error) {
		values, err := q.Consume(ctx, messageBatch)
		if len(values) == 0 {
			rest(ctx, pollEvery)
		}
		f.mu.Lock()
		defer f.mu.Unlock()
		for _, v := range values {
			if n := messageNumber(v); n < 0 || n >= len(f.seen) || f.seen[n] {
				f.wrong.add("%.100s was repeated or never sent", v)
			} else {
				f.seen[n], f.consumed, last = true, f.consumed+1, time.Now()
			}
		}
		return f.consumed < f.appended && time.Since(last) < patience, err
	})
	if f.consumed < f.appended {
		f.wrong.add("%d messages never came", f.appended-f.consumed)
	}
	return float64(f.consumed-first) / last.Sub(began).Seconds(), err
}

// check checks that each appended message was consumed once.
func (f *messageFlow) check(name string) Check { return f.wrong.check(name, "%d messages", f.appended) }
