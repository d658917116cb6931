package messages

import (
	"context"
	"fmt"
	"time"

	"lockstep/bench/check"
	"lockstep/bench/cluster"
	"lockstep/router/client"
)

// Schema declares the topic for the numbered messages.
const Schema = `topics: {messages: {value: {"n": int, order: string, total: int}}}`

// Topic is one topic of Lockstep with one shared consumer, used through the Go client.
type Topic struct {
	group   string
	clients []*client.Client // one for each node
}

// OpenTopic creates the group if it doesn't exist, and the consumer.
func OpenTopic(ctx context.Context, c *cluster.Cluster, group string, lease time.Duration) (_ *Topic, err error) {
	ctx, cancel := context.WithTimeout(ctx, cluster.StartTime)
	defer cancel()
	if _, err := c.EnsureGroup(ctx, group, Schema); err != nil {
		return nil, err
	}
	if _, err := NewTopicQueue(c.Client(), group).Consumer.Put(ctx, client.ConsumerConfig{Mode: client.Shared, Lease: lease}); err != nil {
		return nil, fmt.Errorf("creating the consumer: %w", err)
	}
	b := &Topic{group: group}
	b.clients, err = c.Clients()
	return b, err
}

// Close leaves the cluster running.
func (t *Topic) Close() error {
	cluster.CloseClients(t.clients)
	return nil
}

// Queue returns the i-th queue. The queues are spread over the nodes.
func (t *Topic) Queue(i int) *TopicQueue { return NewTopicQueue(t.clients[i%len(t.clients)], t.group) }

// Flow returns a flow with the given number of queues.
func (t *Topic) Flow(connections int) *Flow {
	f := &Flow{}
	for i := range connections {
		f.Queues = append(f.Queues, t.Queue(i))
	}
	return f
}

// CheckWaiting checks the consumer's own count of its messages.
func (t *Topic) CheckWaiting(ctx context.Context, want int) (check.Result, error) {
	info, err := t.Queue(0).Consumer.Info(ctx)
	var f check.Finding
	if info.Waiting != int64(want) || info.Leased != 0 || info.Dead != 0 {
		f.Add("the consumer is %s", info.Raw)
	}
	return f.Result("consumer_count", "%d messages wait", want), err
}

// TopicQueue is a Queue of Lockstep.
type TopicQueue struct {
	Topic    *client.Topic
	Consumer *client.Consumer
	handled  []string // receipts for the next call of Consume
}

// NewTopicQueue returns a queue for a group that has Schema.
func NewTopicQueue(c *client.Client, group string) *TopicQueue {
	topic := c.Topic(group, "messages")
	return &TopicQueue{Topic: topic, Consumer: topic.Consumer("workers")}
}

func (q *TopicQueue) Append(ctx context.Context, values [][]byte) error {
	lines := make([]byte, 0, 72*len(values))
	for _, v := range values {
		lines = append(append(append(lines, `{"value":`...), v...), "}\n"...)
	}
	_, err := q.Topic.AppendLines(ctx, lines, "")
	return err
}

func (q *TopicQueue) Consume(ctx context.Context, limit int) (values [][]byte, err error) {
	got, lost, err := q.Consumer.AckAndReceive(ctx, q.handled, client.ReceiveOptions{Max: limit})
	if err != nil {
		return nil, err
	}
	if len(lost) > 0 {
		return nil, fmt.Errorf("%d leases were lost, such as %s", len(lost), lost[0])
	}
	for i := range got.Messages {
		values = append(values, got.Messages[i].Value)
	}
	q.handled = Receipts(&got)
	return values, nil
}

func (q *TopicQueue) Close() error { return nil }

// Receipts returns what acknowledges the messages.
func Receipts(got *client.Received) []string {
	receipts := make([]string, len(got.Messages))
	for i := range receipts {
		receipts[i] = got.Messages[i].Receipt
	}
	return receipts
}
