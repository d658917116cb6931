package load

import (
	"net/http"
	"net/http/httptest"
	"testing"

	"lockstep/bench/cluster"
)

func TestOnlyEarlierNodesAndShortRunsNeedNoCombinedReads(t *testing.T) {
	const answered = `{"index":0,"status":200,"revision":7,"body":{}}`
	var none [len(crowdRoutes)]int64
	for _, c := range []struct {
		status   int
		answer   string
		reads    int64
		combined [len(crowdRoutes)]int64
		ok       bool
	}{
		{200, answered, crowdEnough, none, false},
		{200, answered, crowdEnough, [...]int64{1, 0}, false},
		{200, answered, crowdEnough, [...]int64{0, 1}, false},
		{200, answered, crowdEnough, [...]int64{1, 1}, true},
		{503, "", crowdEnough, none, false},
		{200, answered, crowdEnough - 1, none, true},
		{404, "", crowdEnough, none, true},
		{200, `{"index":0,"status":400,"body":{"code":"malformed","errors":[{"pointer":"/row"}]}}`, crowdEnough, none, true},
	} {
		node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { http.Error(w, c.answer, c.status) }))
		crowd := &Crowd{history: &History{cluster: &cluster.Cluster{}, group: "bank"}, combined: [][len(crowdRoutes)]int64{c.combined}}
		crowd.fresh.reads.Store(c.reads)
		if got := crowd.checkCombined(t.Context(), node.URL); got.OK != c.ok {
			t.Errorf("%+v: got %+v", c, got)
		}
		node.Close()
	}
}
