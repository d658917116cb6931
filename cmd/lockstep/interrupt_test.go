package main

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"os/signal"
	"strings"
	"syscall"
	"testing"
)

func TestCtrlCSaysHowFarAnOperationIs(t *testing.T) {
	// A script's background job ignores Ctrl-C. The command inherits that, unless this process catches it.
	caught := make(chan os.Signal, 1)
	signal.Notify(caught, os.Interrupt)
	defer signal.Stop(caught)
	for line, want := range map[string][]string{
		"site switch west --yes": {"interrupted while switching to site west", "The active site is west, and the standby is east. Pending: move the votes of bank.", "run the command again", "lockstep site status"},
		"node drain n1":          {"interrupted while", "run the command again", "lockstep status"},
	} {
		var asked outputBuffer
		s := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if r.Method == http.MethodGet || r.URL.Query().Get("wait") == "false" {
				fmt.Fprint(w, `{"active": "west", "standby": "east", "pending": ["move the votes of bank"]}`)
				return
			}
			_, _ = io.Copy(io.Discard, r.Body) // or the server wouldn't notice that the command has left
			fmt.Fprint(&asked, "it waits")
			untilDeadline(r)
		}))
		p := begin(t, append(strings.Fields(line), "--server", s.URL)...)
		asked.await(t, "it waits")
		p.end(syscall.SIGINT)
		s.Close()
		wantParts(t, p.errs.String(), want...)
		if status := p.cmd.ProcessState.Sys().(syscall.WaitStatus); status.Signal() != syscall.SIGINT {
			t.Errorf("%s: a script would go on with its next command: %v", line, p.cmd.ProcessState)
		}
	}
}
