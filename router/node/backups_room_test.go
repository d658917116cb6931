package node_test

import (
	"net/http"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/node"
	"lockstep/txlog/sleep"
)

func TestSlowARestoreReservesItsRoom(t *testing.T) { simulate(t, testARestoreReservesItsRoom) }

// n1 stages both groups, and n2 has room for one of them.
func testARestoreReservesItsRoom(t *testing.T) {
	const reserve = 10 << 30
	var room atomic.Uint64
	room.Store(reserve)
	staged, goOn := make(chan struct{}), make(chan struct{})
	n1 := cluster(t, 2, 1, func(cfg *node.Config) {
		if cfg.Name == "n2" {
			cfg.DiskReserve = reserve
			node.Disk(cfg, func() (free, total uint64) { return reserve + room.Load(), 100 << 30 })
			return
		}
		node.Halt(cfg, func(step string) bool {
			if step == "restore first" {
				close(staged)
				<-goOn
			}
			return false
		})
	})[0]
	recording := []byte(n1.must("GET", "/v1/groups/bank/export?from=now", ""))
	room.Store(3 * uint64(len(recording)))
	sleep.For(t.Context(), 10*time.Second) // simulated time, in which n2 measures and reports its disk
	restore := func(group string) string {
		_, _, text := n1.ask("POST", "/v1/groups/"+group+"/restore?nodes=n2", "application/vnd.lockstep.recording", recording)
		return text
	}

	first := make(chan string, 1)
	go func() { first <- restore("first") }()
	select {
	case <-staged:
	case text := <-first:
		t.Fatalf("the first restore has ended early: %s", text)
	}
	second := restore("second")
	close(goOn)
	wantParts(t, second, "no_room", "node n2 can't take a copy of group second")
	wantParts(t, <-first, `"recording":"bank"`)

	n1.send("DELETE", "/v1/groups/first?wait=true", "").is(http.StatusOK)
	wantParts(t, restore("second"), `"recording":"bank"`)
}
