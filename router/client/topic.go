package client

import (
	"context"
	stdjson "encoding/json"
	"encoding/json/v2"
	"fmt"
	"net/http"
	"time"

	"lockstep/router/units"
)

// Topic refers to an ordered list of messages that a group's schema declares. It is safe for
// concurrent use.
type Topic struct {
	client      *Client
	group, name string
}

// Topic returns a reference to a topic. It sends no request.
func (c *Client) Topic(group, name string) *Topic { return &Topic{c, group, name} }

func (t *Topic) path(rest ...string) string {
	return groupPath(t.group, append([]string{"topics", t.name}, rest...)...)
}

// TopicInfo describes what a topic holds.
type TopicInfo struct {
	Name        string         `json:"name"`
	Messages    int64          `json:"messages"`
	Bytes       int64          `json:"bytes"`
	MaxSize     int64          `json:"max_size"`
	FirstOffset uint64         `json:"first_offset"`
	NextOffset  uint64         `json:"next_offset"`
	Oldest      time.Time      `json:"oldest"` // zero if the topic is empty
	Consumers   []ConsumerInfo `json:"consumers"`
}

// TopicList is the answer of Client.Topics.
type TopicList struct {
	Topics []TopicInfo        `json:"topics"`
	Raw    stdjson.RawMessage `json:"-"`
}

// Topics lists a group's topics with their consumers.
func (c *Client) Topics(ctx context.Context, group string) (list TopicList, err error) {
	list.Raw, err = c.topicCall(ctx, &call{method: http.MethodGet, path: groupPath(group, "topics")}, &list)
	return list, err
}

// NewMessage is a message to append. Only Value is required.
type NewMessage struct {
	// Value is encoded as JSON. It must have the topic's type.
	Value any `json:"value"`
	// Key keeps messages in order: a shared consumer hands out one message per key at a time.
	Key string `json:"key,omitempty"`
	// ID makes it safe to append the message again, for as long as the group keeps transaction ids.
	ID string `json:"id,omitempty"`
	// Delay hides the message from consumers for a while.
	Delay time.Duration `json:"delay,omitempty"`
}

// Appended is the result of an append.
type Appended struct {
	Revision    uint64 `json:"revision"`
	Appended    int    `json:"appended"`
	Duplicates  int    `json:"duplicates"`   // messages that were left out because their ID was known
	FirstOffset uint64 `json:"first_offset"` // only if something was appended
	ID          string `json:"id"`           // only for a single message

	Raw stdjson.RawMessage `json:"-"`
}

// Append appends all messages or none. Its own retries never duplicate them. After an error with
// the outcome Unknown, calling it again is safe only for messages with an ID.
func (t *Topic) Append(ctx context.Context, messages ...NewMessage) (Appended, error) {
	var lines []byte
	for i := range messages {
		line, err := marshalWith(&messages[i], textDurations)
		if err != nil {
			return Appended{}, fmt.Errorf("client: writing message %d: %w", i, err)
		}
		lines = append(append(lines, line...), '\n')
	}
	switch len(messages) {
	case 0:
		return Appended{}, nil
	case 1:
		return t.append(ctx, lines, typeJSON, "")
	}
	return t.append(ctx, lines, typeNDJSON, "")
}

// AppendLines is like Append for encoded messages, one per line. Repeating the same lines with the
// same id returns the first result. An empty id means a new one.
func (t *Topic) AppendLines(ctx context.Context, lines []byte, id string) (Appended, error) {
	return t.append(ctx, lines, typeNDJSON, id)
}

func (t *Topic) append(ctx context.Context, body []byte, contentType, id string) (a Appended, err error) {
	r := identifiedCall(http.MethodPost, t.path(), id)
	r.body, r.contentType, r.group = body, contentType, t.group
	a.Raw, err = t.client.topicCall(ctx, r, &a)
	return a, err
}

// identifiedCall returns a call that takes effect once, however often it is sent.
func identifiedCall(method, path, id string) *call {
	if id == "" {
		id = NewID()
	}
	return &call{method: method, path: path, header: http.Header{"Idempotency-Key": {id}}, id: id, write: true}
}

// topicCall sends a request, and decodes the answer unless into is nil.
func (c *Client) topicCall(ctx context.Context, r *call, into any) (stdjson.RawMessage, error) {
	a, err := c.do(ctx, r)
	if err != nil {
		return nil, err
	}
	if r.group != "" {
		c.learnPrimary(r.group, a)
	}
	if into != nil {
		if err := json.Unmarshal(a.body, into, textDurations); err != nil {
			return nil, fmt.Errorf("client: reading the answer of %s: %w", a.server, err)
		}
	}
	return a.body, nil
}

// textDurations behaves like encoding/json, but durations are strings such as "30s".
var textDurations = json.JoinOptions(
	stdjson.DefaultOptionsV1(),
	json.WithMarshalers(json.JoinMarshalers(
		exactTimes,
		json.MarshalFunc(func(d time.Duration) ([]byte, error) { return json.Marshal(durationText(d)) }),
	)),
	json.WithUnmarshalers(json.UnmarshalFunc(func(quoted []byte, d *time.Duration) (err error) {
		var text string
		if err = json.Unmarshal(quoted, &text); err == nil {
			*d, err = units.Duration(text)
		}
		return err
	})),
)
