package node_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
	"time"
)

// openStream begins a stream to the bank. finish sends its only transaction, and returns the answer.
func (m *member) openStream() (finish func() string) {
	lines, feed := io.Pipe()
	m.t.Cleanup(func() { feed.Close() })
	stream, err := http.Post("http://"+m.cfg.HTTP+"/v1/groups/bank/transactions", "application/x-ndjson", lines)
	if err != nil {
		m.t.Fatal(err)
	}
	m.t.Cleanup(func() { stream.Body.Close() })
	finishing := make(chan struct{})
	go func() {
		defer feed.Close()
		for tick := time.Tick(time.Second); ; {
			select {
			case <-tick:
				fmt.Fprintln(feed) // a slow test must not make the stream idle
			case <-finishing:
				fmt.Fprintln(feed, `{"steps": []}`)
				return
			case <-m.t.Context().Done():
				return
			}
		}
	}()
	return func() string {
		close(finishing)
		answer, err := io.ReadAll(stream.Body)
		return fmt.Sprint(string(answer), err)
	}
}

func TestAStreamDoesNotGoOnInANamesake(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	finish := m.openStream()
	m.must("DELETE", "/v1/groups/bank", "")
	m.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"]}`)
	if answer := finish(); !strings.Contains(answer, "recreated since the stream began") {
		t.Error(answer)
	}
}
