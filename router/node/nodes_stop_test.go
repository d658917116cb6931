package node_test

import (
	"context"
	"fmt"
	"io"
	"net"
	"testing"
	"time"
)

// Clients keep spare connections by address. If one outlived its node, the stopped node would answer
// in place of the next one at that address, and say that its catalog is closed.
func TestAStoppedNodeAnswersNobody(t *testing.T) {
	t.Parallel()
	m := cluster(t, 1, 0)[0]
	spare, err := net.Dial("tcp", m.cfg.HTTP)
	if err != nil {
		t.Fatal(err)
	}
	defer spare.Close()
	m.must("GET", "/healthz", "") // connections are accepted in order, so the node has the spare one now

	overdue, cancel := context.WithCancel(t.Context())
	cancel()
	_ = m.Stop(overdue) // it reports that it had no time
	m.Node = nil

	const body = `{"name": "bank", "nodes": ["n1"]}`
	_ = spare.SetDeadline(time.Now().Add(patience))
	fmt.Fprintf(spare, "POST /v1/groups HTTP/1.1\r\nHost: %s\r\nContent-Length: %d\r\n\r\n%s", m.cfg.HTTP, len(body), body)
	answer, _ := io.ReadAll(spare)
	if len(answer) > 0 {
		t.Errorf("the stopped node answers:\n%s", answer)
	}
}
