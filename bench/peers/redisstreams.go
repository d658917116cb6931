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
	q := &redisQueue{b.connect(), strconv.Itoa(b.connected)}
	if err := q.client.Ping(ctx).Err(); err != nil {
		return nil, errors.Join(err, q.Close())
	}
	return q, nil
}

type redisQueue struct {
	client *redis.Client
	name   string
}

func (q *redisQueue) Append(ctx context.Context, values [][]byte) error {
	pipe := q.client.Pipeline()
	for _, v := range values {
		pipe.XAdd(ctx, &redis.XAddArgs{Stream: topicName, Values: []any{"v", v}})
	}
	return execReplicated(ctx, pipe)
}

func (q *redisQueue) Consume(ctx context.Context, limit int) (values [][]byte, err error) {
	streams, err := q.client.XReadGroup(ctx, &redis.XReadGroupArgs{
		Group: consumerName, Consumer: q.name, Streams: []string{topicName, ">"}, Count: int64(limit), Block: -1,
	}).Result()
	if errors.Is(err, redis.Nil) {
		return nil, nil
	}
	if err != nil {
		return nil, err
	}
	var ids []string
	for _, m := range streams[0].Messages {
		value, _ := m.Values["v"].(string) // the run checks every value
		ids, values = append(ids, m.ID), append(values, []byte(value))
	}
	pipe := q.client.Pipeline()
	pipe.XAck(ctx, topicName, consumerName, ids...)
	return values, execReplicated(ctx, pipe)
}

func (q *redisQueue) Close() error { return q.client.Close() }
