package client

import (
	"context"
	stdjson "encoding/json"
	"encoding/json/v2"
	"errors"
	"fmt"
	"net/http"
	"strconv"
	"strings"
	"sync/atomic"
	"time"
)

// Consumer refers to a position in a topic that the group remembers. It is safe for concurrent use.
type Consumer struct {
	topic *Topic
	name  string
	// refusedAck is when a node last refused receipts in a receive; nil if none has.
	refusedAck atomic.Pointer[time.Time]
}

// Consumer returns a reference to a consumer. It sends no request; Put creates the consumer.
func (t *Topic) Consumer(name string) *Consumer { return &Consumer{topic: t, name: name} }

// The modes of a consumer.
const (
	Ordered = "ordered" // one batch at a time, in the topic's order
	Shared  = "shared"  // each message goes to one of many workers, in order per key
)

// Position is where a consumer begins: FromStart, FromEnd or FromRevision.
type Position string

// The two ends of a topic.
const (
	FromStart Position = "start"
	FromEnd   Position = "end"
)

// FromRevision returns the position after a revision.
func FromRevision(revision uint64) Position { return Position(strconv.FormatUint(revision, 10)) }

// MarshalJSON writes a revision as a number.
func (p Position) MarshalJSON() ([]byte, error) {
	if revision, err := strconv.ParseUint(string(p), 10, 64); err == nil {
		return json.Marshal(revision)
	}
	return json.Marshal(string(p))
}

// ConsumerConfig has a consumer's settings. Zero values mean the server's defaults.
type ConsumerConfig struct {
	From        Position      `json:"from,omitempty"` // only for a new consumer
	Mode        string        `json:"mode,omitempty"`
	Lease       time.Duration `json:"lease,omitempty"`
	Attempts    int           `json:"attempts,omitempty"`     // deliveries before a message is dead
	DeadLetters string        `json:"dead_letters,omitempty"` // the topic for dead messages
	Filter      string        `json:"filter,omitempty"`       // an expression that selects messages
	Push        *Push         `json:"push,omitempty"`
}

// Push makes the cluster post a consumer's messages to a webhook.
type Push struct {
	URL     string            `json:"url"`
	Headers map[string]string `json:"headers,omitempty"`
	Secret  string            `json:"secret,omitempty"` // a name in the nodes' configuration
}

// ConsumerInfo has a consumer's settings and counts of its messages.
type ConsumerInfo struct {
	Name  string `json:"name"`
	Topic string `json:"topic"`
	ConsumerConfig
	Began        Position  `json:"began,omitempty"` // the From of its creation; empty for the start
	Moved        Position  `json:"moved,omitempty"` // that of its last Seek, if it differs
	Paused       bool      `json:"paused"`
	Waiting      int64     `json:"waiting"`
	Leased       int64     `json:"leased"`
	Acknowledged int64     `json:"acknowledged"`
	Redelivered  int64     `json:"redelivered"`
	Dead         int64     `json:"dead"`
	Oldest       time.Time `json:"oldest"` // of the oldest unacknowledged message; zero if there is none
	LastError    string    `json:"last_error"`
	Broken       string    `json:"broken,omitempty"`   // how a schema change has broken its filter or dead letters
	Warnings     []string  `json:"warnings,omitempty"` // about the filter; only from Put

	Raw stdjson.RawMessage `json:"-"` // nil within a list
}

// ConsumerList is the answer of Topic.Consumers.
type ConsumerList struct {
	Consumers []ConsumerInfo     `json:"consumers"`
	Raw       stdjson.RawMessage `json:"-"`
}

// Consumers lists the topic's consumers.
func (t *Topic) Consumers(ctx context.Context) (list ConsumerList, err error) {
	list.Raw, err = t.client.topicCall(ctx, &call{method: http.MethodGet, path: t.path("consumers")}, &list)
	return list, err
}

// Info returns the consumer's settings and counts.
func (c *Consumer) Info(ctx context.Context) (info ConsumerInfo, err error) {
	info.Raw, err = c.topic.client.topicCall(ctx, &call{method: http.MethodGet, path: c.topic.path("consumers", c.name)}, &info)
	return info, err
}

// Put creates the consumer or replaces its settings. An existing consumer keeps its position, so
// every worker can call Put when it starts. Put fails if From is set and is neither that of the
// consumer's creation nor of its last Seek.
func (c *Consumer) Put(ctx context.Context, cfg ConsumerConfig) (info ConsumerInfo, err error) {
	info.Raw, err = c.send(ctx, identifiedCall(http.MethodPut, c.topic.path("consumers", c.name), ""), cfg, &info)
	return info, err
}

// Create is Put for a consumer that doesn't exist yet. Otherwise it fails with the code changed. It needs format 10.
func (c *Consumer) Create(ctx context.Context, cfg ConsumerConfig) (info ConsumerInfo, err error) {
	body := struct {
		ConsumerConfig
		OnlyCreate bool `json:"only_create"`
	}{cfg, true}
	info.Raw, err = c.send(ctx, identifiedCall(http.MethodPut, c.topic.path("consumers", c.name), ""), body, &info)
	return info, err
}

// Change is Put for a consumer that still has the settings was, as Info has returned them. Otherwise it fails
// with the code changed. It needs format 10.
func (c *Consumer) Change(ctx context.Context, was, cfg ConsumerConfig) (info ConsumerInfo, err error) {
	body := struct {
		ConsumerConfig
		Expect ConsumerConfig `json:"expect"`
	}{cfg, was}
	info.Raw, err = c.send(ctx, identifiedCall(http.MethodPut, c.topic.path("consumers", c.name), ""), body, &info)
	return info, err
}

// Delete removes the consumer. The topic no longer keeps messages for it.
func (c *Consumer) Delete(ctx context.Context) error {
	_, err := c.topic.client.topicCall(ctx, identifiedCall(http.MethodDelete, c.topic.path("consumers", c.name), ""), nil)
	return err
}

// Pause stops deliveries until Resume.
func (c *Consumer) Pause(ctx context.Context) (info ConsumerInfo, err error) {
	info.Raw, err = c.send(ctx, c.action("pause"), struct{}{}, &info)
	return info, err
}

// Resume continues deliveries.
func (c *Consumer) Resume(ctx context.Context) (info ConsumerInfo, err error) {
	info.Raw, err = c.send(ctx, c.action("resume"), struct{}{}, &info)
	return info, err
}

// Seek moves the consumer, to repeat or skip messages. Earlier receipts become invalid.
func (c *Consumer) Seek(ctx context.Context, from Position) (info ConsumerInfo, err error) {
	info.Raw, err = c.send(ctx, c.action("seek"), ConsumerConfig{From: from}, &info)
	return info, err
}

// Redrive gives up to limit of the consumer's dead letters to it again; 0 means as many as one
// request allows. more reports whether another call may find further ones.
func (c *Consumer) Redrive(ctx context.Context, limit int) (count int, more bool, err error) {
	var result struct {
		Count int  `json:"count"`
		More  bool `json:"more"`
	}
	_, err = c.send(ctx, c.action("redrive"), ReceiveOptions{Max: limit}, &result)
	return result.Count, result.More, err
}

// ReceiveOptions limit a call of Receive. Zero values mean the server's defaults.
type ReceiveOptions struct {
	Max   int           `json:"max,omitempty"`
	Wait  time.Duration `json:"wait,omitempty"`  // for the first message
	Lease time.Duration `json:"lease,omitempty"` // instead of the consumer's
}

// Delivery is a message that is leased to a worker.
type Delivery struct {
	TopicMessage
	Receipt string `json:"receipt"`
	Attempt int    `json:"attempt"` // from 1
}

// Received is the answer of Receive.
type Received struct {
	Messages []Delivery         `json:"messages"`
	Lease    time.Duration      `json:"lease"`
	Raw      stdjson.RawMessage `json:"-"`
}

// Receive leases messages. It returns none if none arrive in time. Most programs use Work instead.
func (c *Consumer) Receive(ctx context.Context, o ReceiveOptions) (got Received, err error) {
	if _, ok := ctx.Deadline(); !ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, o.Wait+c.topic.client.cfg.Timeout)
		defer cancel()
	}
	r := c.action("receive")
	if r.wait = o.Wait; r.wait > 0 {
		r.group = "" // the shortcut would take a waiting primary for a frozen one
	}
	got.Raw, err = c.send(ctx, r, o, &got)
	return got, err
}

type receiptRequest struct {
	Receipts []string      `json:"receipts"`
	After    time.Duration `json:"after,omitempty"`
	Reason   string        `json:"reason,omitempty"`
	Count    *bool         `json:"count,omitzero"`
	Lease    time.Duration `json:"lease,omitempty"`
}

// Ack marks messages as done. If some leases were lost, the other receipts still take effect, and
// LostReceipts finds the lost ones in the error. The same is true of Retry and Extend.
func (c *Consumer) Ack(ctx context.Context, receipts ...string) error {
	return c.settle(ctx, "ack", receiptRequest{Receipts: receipts})
}

// Retry gives messages back, to be delivered again after a time. Dead letters keep the reason.
func (c *Consumer) Retry(ctx context.Context, after time.Duration, reason string, receipts ...string) error {
	reason = strings.ToValidUTF8(reason, "\ufffd") // only people read it, so it is no ground to refuse
	return c.settle(ctx, "retry", receiptRequest{Receipts: receipts, After: after, Reason: reason})
}

// Release is like Retry for messages whose work has not begun. It uses up none of their attempts.
func (c *Consumer) Release(ctx context.Context, after time.Duration, receipts ...string) error {
	return c.settle(ctx, "retry", receiptRequest{Receipts: receipts, After: after, Count: new(bool)})
}

// Extend renews leases from now on. A lease of 0 means the consumer's.
func (c *Consumer) Extend(ctx context.Context, lease time.Duration, receipts ...string) error {
	return c.settle(ctx, "extend", receiptRequest{Receipts: receipts, Lease: lease})
}

// LostReceipts returns the receipts that a lease_lost error names, and nil for other errors.
func LostReceipts(err error) []string {
	var p *Problem
	var lost receiptRequest
	if !errors.As(err, &p) || p.Code != "lease_lost" || stdjson.Unmarshal(p.Raw, &lost) != nil {
		return nil
	}
	return lost.Receipts
}

func (c *Consumer) settle(ctx context.Context, action string, body receiptRequest) (err error) {
	if len(body.Receipts) > 0 {
		_, err = c.send(ctx, c.action(action), body, nil)
	}
	return err
}

func (c *Consumer) action(name string) *call {
	r := identifiedCall(http.MethodPost, c.topic.path("consumers", c.name, name), "")
	r.group = c.topic.group
	return r
}

func (c *Consumer) send(ctx context.Context, r *call, body, into any) (_ stdjson.RawMessage, err error) {
	if r.body, err = marshalWith(body, textDurations); err != nil {
		return nil, fmt.Errorf("client: writing the request: %w", err)
	}
	r.contentType = typeJSON
	return c.topic.client.topicCall(ctx, r, into)
}
