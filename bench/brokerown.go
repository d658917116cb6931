package bench

import (
	"context"
	"fmt"
	"time"

	"lockstep/router/client"
)

const topicSchema = `topics: {messages: {value: {"n": int, order: string, total: int}}}`

// ownBroker is one topic of Lockstep with one shared consumer, used through the Go client.
type ownBroker struct {
	group   string
	clients []*client.Client // one for each node
}

func openOwnBroker(ctx context.Context, c *Cluster, group string, lease time.Duration) (_ *ownBroker, err error) {
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	if _, err := c.ensureGroup(ctx, group, topicSchema); err != nil {
		return nil, err
	}
	if _, err := newOwnQueue(c.Client(), group).consumer.Put(ctx, client.ConsumerConfig{Mode: client.Shared, Lease: lease}); err != nil {
		return nil, fmt.Errorf("creating the consumer: %w", err)
	}
	b := &ownBroker{group: group}
	b.clients, err = c.clients()
	return b, err
}

// Close leaves the cluster running.
func (b *ownBroker) Close() error {
	closeAll(b.clients)
	return nil
}

func (b *ownBroker) queue(i int) ownQueue { return newOwnQueue(b.clients[i%len(b.clients)], b.group) }

func (b *ownBroker) flow(connections int) *messageFlow {
	f := &messageFlow{}
	for i := range connections {
		f.queues = append(f.queues, b.queue(i))
	}
	return f
}

// checkWaiting checks the consumer's own count of its messages.
func (b *ownBroker) checkWaiting(ctx context.Context, want int) (Check, error) {
	info, err := b.queue(0).consumer.Info(ctx)
	var f finding
	if info.Waiting != int64(want) || info.Leased != 0 || info.Dead != 0 {
		f.add("the consumer is %s", info.Raw)
	}
	return f.check("consumer_count", "%d messages wait", want), err
}

type ownQueue struct {
	topic    *client.Topic
	consumer *client.Consumer
}

func newOwnQueue(c *client.Client, group string) ownQueue {
	topic := c.Topic(group, "messages")
	return ownQueue{topic, topic.Consumer("workers")}
}

func (q ownQueue) Append(ctx context.Context, values [][]byte) error {
	lines := make([]byte, 0, 72*len(values))
	for _, v := range values {
		lines = append(append(append(lines, `{"value":`...), v...), "}\n"...)
	}
	_, err := q.topic.AppendLines(ctx, lines, "")
	return err
}

func (q ownQueue) Consume(ctx context.Context, limit int) (values [][]byte, err error) {
	got, err := q.consumer.Receive(ctx, client.ReceiveOptions{Max: limit})
	if err != nil {
		return nil, err
	}
	for i := range got.Messages {
		values = append(values, got.Messages[i].Value)
	}
	return values, q.consumer.Ack(ctx, receiptsOf(&got)...)
}

func (q ownQueue) Close() error { return nil }

func receiptsOf(got *client.Received) []string {
	receipts := make([]string, len(got.Messages))
	for i := range receipts {
		receipts[i] = got.Messages[i].Receipt
	}
	return receipts
}
