package peers

import (
	"context"
	"errors"
	"strconv"

	"github.com/redis/go-redis/v9"

	"lockstep/bench/compare"
	"lockstep/bench/messages"
)

// redisStreams is a stream with a consumer group.
type redisStreams struct {
	*redisPeer
	connected int
}

func startRedisStreams(ctx context.Context, program, dir string) (compare.Broker, error) {
	p, err := startRedis(ctx, program, dir)
	if err != nil {
		return nil, err
	}
	b := &redisStreams{redisPeer: p.(*redisPeer)}
	if err := b.client.XGroupCreateMkStream(ctx, topicName, consumerName, "0").Err(); err != nil {
		return nil, errors.Join(err, b.Close())
	}
	return b, nil
}

func (b *redisStreams) About() compare.About {
	about := b.redisPeer.About()
	about.Name = "redis-streams"
	return about
}

func (b *redisStreams) Connect(ctx context.Context) (messages.Queue, error) {
	b.connected++
	q := &redisQueue{client: b.connect(), name: strconv.Itoa(b.connected)}
	if err := q.client.Ping(ctx).Err(); err != nil {
		return nil, errors.Join(err, q.Close())
	}
	return q, nil
}

type redisQueue struct {
	client  *redis.Client
	name    string
	handled []string // ids for the next call of Consume
}

func (q *redisQueue) Append(ctx context.Context, values [][]byte) error {
	pipe := q.client.Pipeline()
	for _, v := range values {
		pipe.XAdd(ctx, &redis.XAddArgs{Stream: topicName, Values: []any{"v", v}})
	}
	return execReplicated(ctx, pipe)
}

// Consume acknowledges and receives in one round trip, as Lockstep does.
func (q *redisQueue) Consume(ctx context.Context, limit int) (values [][]byte, err error) {
	pipe := q.client.Pipeline()
	if len(q.handled) > 0 {
		pipe.XAck(ctx, topicName, consumerName, q.handled...)
	}
	read := pipe.XReadGroup(ctx, &redis.XReadGroupArgs{
		Group: consumerName, Consumer: q.name, Streams: []string{topicName, ">"}, Count: int64(limit), Block: -1,
	})
	q.handled = nil
	if err := execReplicated(ctx, pipe); err != nil || errors.Is(read.Err(), redis.Nil) { // Nil: the stream has no more
		return nil, err
	}
	for _, m := range read.Val()[0].Messages {
		value, _ := m.Values["v"].(string) // the run checks every value
		q.handled, values = append(q.handled, m.ID), append(values, []byte(value))
	}
	return values, nil
}

func (q *redisQueue) Close() error { return q.client.Close() }
