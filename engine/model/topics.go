package model

import (
	"fmt"
	"regexp"
	"time"
)

// Consumer is the name of each topic's only consumer. It is shared, and its leases never end.
const Consumer = "worker"

// message is one in a declared topic.
type message struct {
	topic, key, value             string
	offset                        int
	revision, millis, delayMillis int64
}

func ceilMillis(d time.Duration) int64 {
	return d.Milliseconds() + int64(rank(d%time.Millisecond > 0))
}

// span evaluates a plain duration such as 30m, or an expression. Null is no time.
func (x *run) span(v any, optional bool) time.Duration {
	d, err := parseDuration(str(v))
	if err != nil {
		d, _ = x.value(v, &Type{Kind: "duration", Optional: optional}, nil).(time.Duration)
	}
	return d
}

func (x *run) emit(b map[string]any) {
	g, topic := x.g, str(b["topic"])
	want, declared := x.schema.topics[topic]
	value := JSON(x.value(b["value"], want, nil))
	key := str(x.value(b["key"], &Type{Kind: "string", Optional: true}, nil))
	delay := x.span(b["delay"], true)
	switch {
	case len(key) > 1024:
		fail("limit_exceeded", "a message's key has at most 1024 bytes")
	case delay > 366*24*time.Hour:
		fail("limit_exceeded", "a message's delay is at most 366 days")
	case declared:
		g.messages[topic] = append(g.messages[topic], message{topic, key, value, len(g.messages[topic]), x.tx.revision, g.millis, ceilMillis(max(delay, 0))})
	}
	g.Emitted = append(g.Emitted, fmt.Sprint(x.tx.revision, " ", topic, " ", value))
}

var receiptForm = regexp.MustCompile(`^([^:]*):([^:]*):\d+:\d+:\d+$`)

func (x *run) ack(b map[string]any) {
	receipt := x.value(b["receipt"], kind("string"), nil).(string)
	lost := func(format string) { fail("lease_lost", fmt.Sprintf(format, clip(receipt, 160))) }
	differs := func(field, name string) bool { return b[field] != nil && b[field] != name }
	switch of := receiptForm.FindStringSubmatch(receipt); {
	case of == nil:
		lost("%+q is no receipt; use the field receipt of a received message")
	case differs("topic", of[1]) || differs("consumer", of[2]):
		lost("receipt %+q belongs to another topic or consumer than the step names")
	case of[2] != Consumer:
		lost("the consumer of receipt %+q does not exist")
	case !x.g.leased[receipt]:
		lost("receipt %+q is no longer valid: its message was acknowledged, given to another worker or taken back")
	}
	x.count("acknowledged")
	delete(x.g.leased, receipt)
}

// Receive leases all messages that are due and not behind another of their key, and returns
// their receipts.
func (g *Group) Receive(e Entry, topic string) (receipts []string) {
	g.Tick(e)
	blocked := map[string]bool{}
	for _, m := range g.messages[topic] {
		switch receipt := g.receipts[m]; {
		case receipt != "" && !g.leased[receipt]:
			continue
		case receipt != "":
		case blocked[m.key]:
			g.Used["message behind its key"]++
		case m.millis+m.delayMillis > g.millis:
			g.Used["message not due"]++
		default:
			receipt = fmt.Sprintf("%s:%s:%d:%d:0", topic, Consumer, m.offset, g.Revision)
			g.receipts[m], g.leased[receipt] = receipt, true
			receipts = append(receipts, receipt)
		}
		blocked[m.key] = m.key != ""
	}
	return receipts
}

// Messages describes a topic's messages: offset, revision, time, delay, key and value.
func (g *Group) Messages(topic string) (all []string) {
	for _, m := range g.messages[topic] {
		all = append(all, fmt.Sprintf("%d %d %d+%d %q %s", m.offset, m.revision, m.millis, m.delayMillis, m.key, m.value))
	}
	return all
}
