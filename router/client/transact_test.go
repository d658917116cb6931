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
