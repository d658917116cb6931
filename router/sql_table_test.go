package router

import (
	"testing"
	"time"

	"lockstep/engine/access"
)

func (g *fakeGroup) PinnedView(who access.Who, revision uint64, poll func() error) (View, error) {
	if revision == 0 {
		return g.View(who)
	}
	return g.ViewAt(who, revision, poll)
}

func TestTableStreamsGetHalfOfTheTime(t *testing.T) {
	rq := &Request{sql: &sqlRequest{table: true, format: sqlCSV}}
	if got := rq.longestPause(time.Second); got != time.Second {
		t.Errorf("a second of work is followed by a pause of %v", got)
	}
}
