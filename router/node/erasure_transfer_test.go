package node_test

import (
	"crypto/rand"
	"encoding/base64"
	"net/http"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/txlog/testkit/wait"
)

func TestSlowAnErasureOutlastsABrokenTransfer(t *testing.T) {
	simulate(t, testAnErasureOutlastsABrokenTransfer)
}

// Raft's library would keep the first part of the state for a quarter of an hour, which is longer than this test waits.
func testAnErasureOutlastsABrokenTransfer(t *testing.T) {
	p := newPlantation(t, 2, 1, fastTicks)
	n1, n2 := p.nodes[0], p.nodes[1]
	p.must("PUT", "/settings", `{"key_retention": "1m"}`)
	p.outgrowTransferWindow()
	n1.beginErasure() // it drops the log, so a new copy needs the state
	n1.erasureIs(api.ErasureDone)

	partialStates := func() []string {
		found, _ := filepath.Glob(filepath.Join(n2.cfg.Data, "raft", "*", "*", "snapshot-part-*", "snapshot-*", "*.receiving"))
		return found
	}
	simulated.network.SetDelay(simulated.address, simulated.address, 50*time.Millisecond)
	go func() { // the answer would come after the transfer, so the crash ends the request
		_, _, _ = readWhole(roundTrip(t.Context(), http.DefaultClient, "POST", n1.url(bankCopies), strings.NewReader(`{"node": "n2"}`)))
	}()
	wait.Until(t, "n2 receives a state", func() ([]string, bool) {
		found := partialStates()
		return found, found != nil
	})
	n1.crash()
	simulated.network.SetDelay(simulated.address, simulated.address, hopTime)
	n1.start()
	n1.untilKinds("bank", "n1 n2")

	n1.beginErasure()
	n1.erasureIs(api.ErasureDone)
	if left := partialStates(); left != nil {
		t.Errorf("the erasure is done, but n2 has %q", left)
	}
}

// outgrowTransferWindow writes more than the 16 MiB that a transfer sends without an answer.
func (p *plantation) outgrowTransferWindow() {
	noise := make([]byte, 256<<10)
	for i := range 96 {
		rand.Read(noise)
		const open = `{"procedure": "open", "params": {"id": "%d", "owner": %q, "balance": 0}}`
		p.must("POST", "/transactions", open, i, base64.StdEncoding.EncodeToString(noise))
	}
}
