package programs

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"
)

func TestAReportLeavesOutNoVersion(t *testing.T) {
	var r Report
	for v := uint64(500); v > 0; v-- {
		r.Add(v, Unable, fmt.Sprint(v, strings.Repeat("é", 1000)))
	}
	r.Add(501, Ready, "")
	for v := uint64(1); v <= 500; v++ {
		if is, why := r.Of(v); is != Unable || why == "" {
			t.Fatalf("version %d is %s: %s", v, is, why)
		}
	}
	ready, _ := r.Of(501)
	unknown, _ := r.Of(502)
	if raw, _ := json.Marshal(r); ready != Ready || unknown != Fetching || len(raw) > 10<<10 {
		t.Errorf("got %s and %s in %d bytes", ready, unknown, len(raw))
	}
}
