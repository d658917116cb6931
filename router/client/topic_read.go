package client

import (
	"bufio"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"iter"
	"net/http"
	"net/url"
	"strconv"
	"time"
)

// TopicMessage is a message in a topic.
type TopicMessage struct {
	ID       string          `json:"id"`
	Offset   uint64          `json:"offset"`
	Revision uint64          `json:"revision"`
	Key      string          `json:"key,omitempty"`
	Value    json.RawMessage `json:"value"` // read it with Unmarshal
	Time     time.Time       `json:"time"`
	Dead     *DeadLetter     `json:"dead,omitempty"`
}

// DeadLetter says where a dead letter came from, and why.
type DeadLetter struct {
	Topic    string `json:"topic"`
	Consumer string `json:"consumer"`
	ID       string `json:"id"` // of the message in Topic
	Attempts int    `json:"attempts"`
	Reason   string `json:"reason"`
}

// TopicReadOptions select a part of a topic. The zero value reads all retained messages.
type TopicReadOptions struct {
	// From is a revision. Reading begins after it.
	From uint64
	// Now begins with future messages and ignores From.
	Now bool
	// Offset, if set, is the first message to read, instead of From and Now. To continue later, use
	// the last offset plus one: several messages can have the same revision.
	Offset *uint64
	// Follow waits for new messages instead of ending after the existing ones.
	Follow bool
}

// Read iterates over a topic's messages without consuming them. If a server fails, it continues on
// another one, so no message is missed or repeated. It waits through outages and ends like Client.Changes.
func (t *Topic) Read(ctx context.Context, o TopicReadOptions) iter.Seq2[*TopicMessage, error] {
	ctx = t.client.KeepCaller(ctx)
	return func(yield func(*TopicMessage, error) bool) {
		c, o := t.client, o
		if err := t.pinEnd(ctx, &o); err != nil {
			yield(nil, err)
			return
		}
		err := c.follow(ctx, feedSource{
			endless: o.Follow,
			call: func() *call {
				return &call{method: http.MethodGet, path: t.path(), query: o.query(), header: http.Header{"Accept": {typeNDJSON}}, feed: true}
			},
			read: func(body io.ReadCloser) error { return o.read(body, yield) },
		})
		if err != nil {
			yield(nil, err)
		}
	}
}

// pinEnd turns Now into an offset. Otherwise a failover before the first message would move the
// beginning. If the topic isn't listed, reading it gives the reason.
func (t *Topic) pinEnd(ctx context.Context, o *TopicReadOptions) error {
	if !o.Now || o.Offset != nil {
		return nil
	}
	list, err := t.client.Topics(ctx, t.group)
	for _, info := range list.Topics {
		if info.Name == t.name {
			o.Offset = &info.NextOffset
		}
	}
	return err
}

func (o *TopicReadOptions) query() url.Values {
	query := url.Values{"follow": {strconv.FormatBool(o.Follow)}}
	switch {
	case o.Offset != nil:
		query.Set("offset", strconv.FormatUint(*o.Offset, 10))
	case o.Now:
		query.Set("from", string(FromEnd))
	default:
		query.Set("from", strconv.FormatUint(o.From, 10))
	}
	return query
}

// read passes one server's messages on, and stores in o where to continue. It returns nil if the
// iteration is over.
func (o *TopicReadOptions) read(body io.Reader, yield func(*TopicMessage, error) bool) error {
	lines := bufio.NewReaderSize(body, chunkBytes)
	for {
		line, err := readLine(lines)
		if err == io.EOF && len(line) == 0 && !o.Follow {
			return nil // a broken connection gives io.ErrUnexpectedEOF
		}
		if err != nil {
			return errors.Join(errEnded, err)
		}
		var m struct {
			TopicMessage
			Code string `json:"code"`
		}
		if err := json.Unmarshal(line, &m); err != nil {
			return &Problem{Code: codeUnexpected, Outcome: NotApplied, Detail: fmt.Sprintf("a line is not a message: %s", excerpt(line))}
		}
		switch {
		case m.Code != "":
			return problemOf("", 0, http.Header{}, line)
		case m.ID != "": // not a heartbeat
			o.Offset = new(m.Offset + 1)
			if !yield(&m.TopicMessage, nil) {
				return nil
			}
		}
	}
}
