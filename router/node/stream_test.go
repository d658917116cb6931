package node_test

import (
	"fmt"
	"io"
	"net/http"
	"strings"
	"testing"
)

func TestAStreamDoesNotGoOnInANamesake(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 1)[0]
	lines, feed := io.Pipe()
	defer feed.Close()
	stream, err := http.Post("http://"+m.cfg.HTTP+"/v1/groups/bank/transactions", "application/x-ndjson", lines)
	if err != nil {
		t.Fatal(err)
	}
	defer stream.Body.Close()
	m.must("DELETE", "/v1/groups/bank", "")
	m.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"]}`)
	fmt.Fprintln(feed, `{"steps": []}`)
	feed.Close()
	if answer, err := io.ReadAll(stream.Body); !strings.Contains(string(answer), "recreated since the stream began") {
		t.Errorf("%s, %v", answer, err)
	}
}
