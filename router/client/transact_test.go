package client

import (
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
func (c *Client) HoldCalls(group string) (release func()) {
	c.batcher.patience = time.Hour
	m := &member{}
	l, _ := c.join(laneKey{server: c.servers[0], group: group}, m)
	c.batcher.mu.Lock()
	defer c.batcher.mu.Unlock()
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
