package peers

import (
	"context"
	"errors"
	"testing"

	"github.com/nats-io/nats.go/jetstream"
	"github.com/redis/go-redis/v9"
)

// emptyStream answers pipelines like a Redis that has no messages, and whose WAIT counts these copies.
type emptyStream struct{ copies int64 }

func (emptyStream) DialHook(next redis.DialHook) redis.DialHook          { return next }
func (emptyStream) ProcessHook(next redis.ProcessHook) redis.ProcessHook { return next }

func (s emptyStream) ProcessPipelineHook(redis.ProcessPipelineHook) redis.ProcessPipelineHook {
	return func(_ context.Context, commands []redis.Cmder) error {
		commands[len(commands)-2].SetErr(redis.Nil)
		commands[len(commands)-1].(*redis.Cmd).SetVal(s.copies)
		return redis.Nil
	}
}

func TestRedisReplicatesTheLastAcknowledgements(t *testing.T) {
	for _, copies := range []int64{0, redisReplicas} {
		q := &redisQueue{client: redis.NewClient(&redis.Options{Addr: local(0)}), handled: []string{"1-0"}}
		defer q.Close()
		q.client.AddHook(emptyStream{copies})
		if _, err := q.Consume(t.Context(), 1); (err != nil) != (copies == 0) {
			t.Errorf("with %d copies, got %v", copies, err)
		}
	}
}

// oneMessage is a consumer and its only message. It answers an acknowledgement after the second fetch.
type oneMessage struct {
	jetstream.Consumer
	jetstream.Msg
	fetches int
	again   chan struct{}
}

var errConfirmation = errors.New("the answer to the acknowledgement")

func (o *oneMessage) FetchNoWait(int) (jetstream.MessageBatch, error) {
	batch := make(fetched, 1)
	defer close(batch)
	if o.fetches++; o.fetches == 1 {
		batch <- o
	} else {
		close(o.again)
	}
	return batch, nil
}

func (*oneMessage) Data() []byte { return nil }

func (o *oneMessage) DoubleAck(ctx context.Context) error {
	select {
	case <-o.again:
		return errConfirmation
	case <-ctx.Done():
		return ctx.Err()
	}
}

type fetched chan jetstream.Msg

func (f fetched) Messages() <-chan jetstream.Msg { return f }
func (fetched) Error() error                     { return nil }

func TestNATSAcknowledgesWithTheNextFetch(t *testing.T) {
	q := &natsQueue{consumer: &oneMessage{again: make(chan struct{})}}
	if values, err := q.Consume(t.Context(), 1); len(values) != 1 || err != nil {
		t.Fatalf("got %q, %v", values, err)
	}
	if _, err := q.Consume(t.Context(), 1); !errors.Is(err, errConfirmation) {
		t.Errorf("got %v", err)
	}
}
