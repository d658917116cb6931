package client

import (
	"encoding/json"
	"reflect"
	"strings"
	"testing"
	"time"
)

// SetShortcutPatience replaces shortcutPatience.
func (c *Client) SetShortcutPatience(d time.Duration) { c.primaries.patience = d }

func TestOnlyATopLevelIDCounts(t *testing.T) {
	for doc, want := range map[string]string{
		`{"id":"a","params":{"id":"b"}}`:    "a",
		`{"params":{"id":"b"}, "id" : "a"}`: "a",
		`{"id":"a\"b"}`:                     `a"b`,
		`{"\u0069d":"a"}`:                   "a",
		`{"i\u0064":"a"}`:                   "a",
		`{"params":{"id":"b"}}`:             "",
		`{"procedure":"id"}`:                "",
		`{"ID":"a"}`:                        "",
		`{"id":"a`:                          "",
		`{}`:                                "",
	} {
		if got, present := findID([]byte(doc)); got != want || present != (want != "") {
			t.Errorf("%s: got %q, %v, want %q", doc, got, present, want)
		}
	}
}

func BenchmarkDocumentID(b *testing.B) {
	const call = `"procedure":"transfer","params":{"from":"alice","to":"bob","amount":30}`
	for _, c := range [][2]string{{"none", `{` + call + `}`}, {"first", `{"id":"t-1",` + call + `}`}, {"last", `{` + call + `,"id":"t-1"}`}} {
		b.Run(c[0], func(b *testing.B) {
			doc := []byte(c[1])
			b.ReportAllocs()
			for b.Loop() {
				documentID(doc)
			}
		})
	}
}

// HoldCalls keeps the calls without added headers to the first server in their queue, until release is called.
func (c *Client) HoldCalls(group string) (release func()) { return c.HoldCallsTo(0, group) }

func (c *Client) HoldCallsTo(server int, group string) (release func()) {
	m := &member{}
	l, _ := c.join(laneKey{service: service{server: c.servers[server]}, group: group}, m)
	c.batcher.mu.Lock()
	defer c.batcher.mu.Unlock()
	c.batcher.patience, c.batcher.avoided.first, c.batcher.avoided.longest = time.Hour, time.Hour, time.Hour
	l.remove(m)
	m.state = waking
	l.waking++
	return func() { c.batcher.leave(l, m) }
}

// Lanes returns the number of lanes, and of the calls in their queues.
func (c *Client) Lanes() (lanes, queued int) {
	c.batcher.mu.Lock()
	defer c.batcher.mu.Unlock()
	for _, l := range c.batcher.lanes {
		queued += len(l.queue)
	}
	return len(c.batcher.lanes), queued
}

// The fast decoder of commits agrees with encoding/json on whatever it accepts.
func FuzzDecodeCommit(f *testing.F) {
	const usual = `{"id":"t1","group":"bank","revision":7,"status":"committed","time":"2026-11-23T10:00:00.123Z","result":{"from":70}}`
	if _, ok := decodeCommit([]byte(usual)); !ok {
		f.Fatal("it refuses the usual form")
	}
	for _, change := range [][2]string{{"", ""}, {"t1", `t\"1`}, {"t1", `\u0074`}, {":7,", `:"7",`}, {":7,", ":07,"}, {"70}", `70},"parts":[]`}, {`{"from":70}`, "null"}, {"70}", "70"}} {
		f.Add([]byte(strings.Replace(usual, change[0], change[1], 1)))
	}
	f.Fuzz(func(t *testing.T, doc []byte) {
		want := Outcome{Raw: doc}
		if got, ok := decodeCommit(doc); ok && (json.Unmarshal(doc, &want) != nil || !reflect.DeepEqual(got, want)) {
			t.Fatalf("got %+v, want %+v", got, want)
		}
	})
}

// HoldReads is like HoldCalls for reads.
func (c *Client) HoldReads(group string) (release func()) {
	c.HoldCalls(group)()
	m := &member{}
	l, _ := c.join(laneKey{service: service{c.servers[0], true}, group: group}, m)
	c.batcher.mu.Lock()
	defer c.batcher.mu.Unlock()
	m.state, l.sent, l.waking = waking, l.sent-1, l.waking+1
	return func() { c.batcher.leave(l, m) }
}
