package topics

import (
	"bytes"
	"encoding/json/jsontext"
	"fmt"
	"strconv"

	"github.com/valyala/fasthttp"

	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/topic"
	"lockstep/engine/value"
	"lockstep/router"
	"lockstep/router/api"
)

// maxAppendBytes is the largest body of an append. Its messages take less room in the log.
const maxAppendBytes = 16 << 20

// appendResult answers an append.
type appendResult struct {
	Revision    uint64  `json:"revision"`
	Appended    int     `json:"appended"`
	Duplicates  int     `json:"duplicates"`
	FirstOffset *uint64 `json:"first_offset,omitempty"`
	ID          string  `json:"id,omitempty"`
}

// appendMessages appends one message, or all lines of the body together.
func (t request) appendMessages() *api.Problem {
	var done topic.Appended
	revision, p := t.execute(t.buildAppend, &done)
	if p != nil {
		return p
	}
	answer := appendResult{Revision: revision, Appended: done.Appended, Duplicates: done.Duplicates}
	if done.Appended > 0 {
		answer.FirstOffset = &done.FirstOffset
	}
	if done.Appended+done.Duplicates == 1 {
		answer.ID = done.ID
	}
	return t.Answer(fasthttp.StatusOK, answer)
}

func (t request) buildAppend(c router.Catalog) (typed program.Typed, p *api.Problem) {
	var d draftParser
	if d.topic, p = t.declared(c); p != nil {
		return typed, p
	}
	body := bytes.TrimPrefix(t.Body(), []byte("\ufeff"))
	d.values = make([]byte, 0, len(body))
	if t.HasLines() {
		p = d.addLines(body)
	} else if p = d.add(body); p != nil && p.Code == "malformed" && bytes.Contains(body, []byte("\n{")) {
		p.Detail += "; several messages need Content-Type: application/x-ndjson"
	}
	if p != nil {
		return typed, p
	}
	if typed = topic.Append(t.Arg, d.drafts); len(typed.Params) > topic.MaxAppendBytes {
		return typed, appendTooLarge()
	}
	return typed, nil
}

func appendTooLarge() *api.Problem {
	return &api.Problem{Code: "too_large", Detail: fmt.Sprintf("one request appends at most %d messages or %d bytes: send several requests", topic.MaxAppend, topic.MaxAppendBytes)}
}

// draftParser collects the messages of an append.
type draftParser struct {
	topic  *schema.Topic
	drafts []topic.Draft
	values []byte    // holds the values of all drafts
	doc    draftSpec // reused for each line
}

// draftSpec is a message as its sender writes it.
type draftSpec struct {
	Value jsontext.Value `json:"value"`
	Key   string         `json:"key"`
	ID    string         `json:"id"`
	Delay string         `json:"delay"`
}

func (d *draftParser) addLines(body []byte) *api.Problem {
	number := 0
	for line := range bytes.Lines(body) {
		if number++; len(bytes.TrimSpace(line)) == 0 {
			continue
		}
		if len(d.drafts) == topic.MaxAppend {
			return appendTooLarge()
		}
		if p := d.add(line); p != nil {
			p.Detail = fmt.Sprintf("line %d: %s", number, p.Detail)
			return p
		}
	}
	if len(d.drafts) == 0 {
		return &api.Problem{Code: "malformed", Detail: `the body has no messages: write {"value": …} on each line`}
	}
	return nil
}

func (d *draftParser) add(raw []byte) *api.Problem {
	d.doc = draftSpec{Value: d.doc.Value[:0]}
	if p := router.DecodeJSON(raw, &d.doc); p != nil {
		return p
	}
	if len(d.doc.Value) == 0 {
		return api.Invalid("/value", "is missing")
	}
	delay, p := parseMillis("/delay", d.doc.Delay, 0, schema.MaxDelayMillis)
	if p != nil {
		return p
	}
	values, wrong := d.topic.Normalize(d.values, d.doc.Value)
	if wrong != nil {
		return api.Invalid("/value"+wrong.Pointer, wrong.Reason)
	}
	draft := topic.Draft{ID: d.doc.ID, Key: d.doc.Key, Value: values[len(d.values):], DelayMillis: delay}
	if err := draft.Check(); err != nil {
		return &api.Problem{Code: "invalid", Detail: err.Error()}
	}
	d.values, d.drafts = values, append(d.drafts, draft)
	return nil
}

// readMessages streams a topic's messages.
func (t request) readMessages() *api.Problem {
	args := t.HTTP.QueryArgs()
	o := api.ChangesOptions{Who: t.Caller.Who(), Follow: t.Flag("follow", true), Topic: &api.TopicRead{Name: t.Arg}}
	o.Topic.Limit, _ = strconv.ParseUint(string(args.Peek("limit")), 10, 64) // parameters has checked both numbers
	offset, _ := strconv.ParseUint(string(args.Peek("offset")), 10, 64)
	switch {
	case args.Has("offset") && args.Has("from"):
		return &api.Problem{Code: "malformed", Detail: "offset: give it or from, not both"}
	case args.Has("offset"):
		o.Topic.Offset = &offset
	case args.Has("from"):
		from, ok := parseFrom(string(args.Peek("from")))
		if !ok {
			return &api.Problem{Code: "malformed", Detail: "from: " + fromForm}
		}
		o.From, o.Now = from.Revision, from.End
	default:
		o.Now = o.Follow
	}
	return t.ServeFeed(o)
}

const fromForm = "write start, end, or a revision to get the messages after it"

func parseFrom(text string) (from topic.From, ok bool) {
	switch text {
	case "start":
		return from, true
	case "end", "now":
		return topic.From{End: true}, true
	}
	revision, err := strconv.ParseUint(text, 10, 63)
	return topic.From{Revision: revision}, err == nil
}

func appendDelivery(dst []byte, d *topic.Delivery) []byte {
	dst = value.AppendJSONString(append(api.OpenMessage(dst, &d.Message), `,"receipt":`...), d.Receipt)
	return append(strconv.AppendInt(append(dst, `,"attempt":`...), int64(d.Attempt), 10), '}')
}
