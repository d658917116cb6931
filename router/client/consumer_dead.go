package client

import (
	"context"
	stdjson "encoding/json"
	"net/http"
	"net/url"
	"strconv"
)

// DeadPage is the answer of Consumer.Dead.
type DeadPage struct {
	Messages []DeadMessage      `json:"messages"`
	More     bool               `json:"more"`  // continue with the last offset plus one
	Total    int64              `json:"total"` // of all messages that are dead at Revision
	Revision uint64             `json:"revision"`
	Raw      stdjson.RawMessage `json:"-"`
}

// DeadMessage is a message that a consumer has given up. Its Dead says why.
type DeadMessage struct {
	TopicMessage
	DeadRevision uint64 `json:"dead_revision"` // when it died; 0: before format 7
}

// Dead lists the consumer's dead messages from an offset on. A limit of 0 means the server's default.
func (c *Consumer) Dead(ctx context.Context, offset uint64, limit int) (page DeadPage, err error) {
	query := url.Values{"offset": {strconv.FormatUint(offset, 10)}}
	setNumber(query, "limit", limit)
	page.Raw, err = c.topic.client.topicCall(ctx, &call{method: http.MethodGet, path: c.topic.path("consumers", c.name, "dead"), query: query}, &page)
	return page, err
}

// Discard deletes the consumer's dead messages at up to 1,000 offsets, all or none. Their dead
// letters stay in their topic.
func (c *Consumer) Discard(ctx context.Context, offsets ...uint64) (err error) {
	if len(offsets) > 0 {
		_, err = c.send(ctx, c.action("discard"), map[string]any{"offsets": offsets}, nil)
	}
	return err
}
