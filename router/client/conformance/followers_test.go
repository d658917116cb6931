//go:build clients

package conformance

import (
	"bufio"
	"context"
	"fmt"
	"net/http"
	"net/http/httptest"
	"os"
	"os/exec"
	"strings"
	"sync/atomic"
	"testing"

	"lockstep/txlog/testkit/wait"
)

// Ctrl-C is the normal end of a follower, also in an outage. A finite feed is incomplete then.
func TestInterruptedFeeds(t *testing.T) {
	for command, notice := range map[string]string{
		"changes g --from 0 --once":          "",
		"changes g --from 0":                 "lockstep: waiting for a node",
		"topic read g t --offset 0 --follow": "lockstep: waiting for a node",
	} {
		t.Run(command, func(t *testing.T) {
			t.Parallel()
			var down atomic.Bool
			node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
				if down.Swap(true) {
					w.WriteHeader(http.StatusBadGateway)
					return
				}
				fmt.Fprintln(w, `{"revision":1,"offset":0,"id":"first"}`)
			}))
			defer node.Close()
			ctx, cancel := context.WithTimeout(t.Context(), wait.Patience)
			defer cancel()
			cmd := exec.CommandContext(ctx, lockstepBin(t), strings.Fields(command+" -o json --server "+node.URL)...)
			out, _ := cmd.StdoutPipe()
			notices, _ := cmd.StderrPipe()
			if err := cmd.Start(); err != nil {
				t.Fatal(err)
			}
			if line, err := bufio.NewReader(out).ReadString('\n'); !strings.Contains(line, "first") {
				t.Errorf("it prints %q, %v", line, err)
			}
			follows := notice != ""
			if follows {
				if line, err := bufio.NewReader(notices).ReadString('\n'); !strings.HasPrefix(line, notice) {
					t.Errorf("it says %q, %v", line, err)
				}
			}
			_ = cmd.Process.Signal(os.Interrupt) // Wait reports an earlier end
			if err := cmd.Wait(); (err == nil) != follows || ctx.Err() != nil {
				t.Errorf("after Ctrl-C: %v", err)
			}
		})
	}
}
