package dev

import (
	"strings"
	"sync/atomic"
	"time"

	"lockstep/txlog/child"
)

// childEnvironment removes the variables that dev passes as flags, and the configuration file,
// which is meant for a single node.
func childEnvironment(environment []string) []string {
	var kept []string
	for _, pair := range environment {
		name, _, _ := strings.Cut(pair, "=")
		switch name {
		case "LOCKSTEP_CONFIG", "LOCKSTEP_NAME", "LOCKSTEP_DATA", "LOCKSTEP_HTTP", "LOCKSTEP_RAFT", "LOCKSTEP_BOOTSTRAP", "LOCKSTEP_JOIN", "LOCKSTEP_MEMORY",
			"LOCKSTEP_CACERT", "LOCKSTEP_CERT", "LOCKSTEP_KEY", "LOCKSTEP_HTTP_CERT", "LOCKSTEP_HTTP_KEY", "LOCKSTEP_CLIENT_CERT_AUTH", "LOCKSTEP_DEBUG":
		default:
			kept = append(kept, pair)
		}
	}
	return kept
}

// survivors counts the nodes that still run during shutdown.
type survivors struct {
	running  atomic.Int64
	majority int64         // a majority of all nodes
	few      chan struct{} // closed when no majority runs
}

func newSurvivors(running, all int) *survivors {
	r := &survivors{majority: int64(all/2 + 1), few: make(chan struct{})}
	r.running.Store(int64(running))
	if r.running.Load() < r.majority {
		close(r.few)
	}
	return r
}

func (r *survivors) ended() {
	if r.running.Add(-1) == r.majority-1 {
		close(r.few)
	}
}

// stop asks the process to exit, resumes it if it is paused, and waits. If that takes too long, it
// kills the process and returns true. few is closed once the majority has stopped. Pending work
// can't finish then, so stop only waits briefly.
func stop(p *child.Process, few <-chan struct{}) (tooLong bool) {
	if p.Ended() {
		return false
	}
	p.AskToEnd()
	select {
	case <-p.Done:
		return false
	case <-time.After(stopTime):
		tooLong = true
	case <-few:
		if p.EndsWithin(minorityStopTime) {
			return false
		}
	}
	_ = p.Kill()
	<-p.Done
	return tooLong
}

// logTail returns indented log lines of the last run that explain its exit: the start of the panic
// if there was one, or else the end of the log.
func logTail(p *child.Process) string {
	words := p.LogTail(searchedBytes)
	for _, mark := range []string{"panic: ", "fatal error: "} {
		if at := strings.Index("\n"+words, "\n"+mark); at >= 0 {
			words = words[at:]
			words = words[:min(len(words), tailBytes)]
		}
	}
	words = words[max(0, len(words)-tailBytes):]
	return "  " + strings.ReplaceAll(strings.TrimSpace(words), "\n", "\n  ")
}
