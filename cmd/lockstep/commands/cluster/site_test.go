package cluster

import (
	"context"
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"lockstep/router/client"
)

func TestASwitchDoesNotWaitForALostSite(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		began := time.Now()
		_, err := changeSites(ctx, func(ctx context.Context, _ string, _ bool) (json.RawMessage, error) {
			<-ctx.Done() // the client repeats this refusal
			return nil, &client.Problem{Code: "node_unavailable"}
		}, "west", true)
		if took := time.Since(began); !client.HasCode(err, "node_unavailable") || took != nodePatience {
			t.Errorf("%v after %v", err, took)
		}
	})
}

// The second request would wait for an hour, and begin the switch when the operator has long gone.
func TestASwitchEndsIfItsFirstRequestFails(t *testing.T) {
	calls := 0
	_, err := changeSites(t.Context(), func(context.Context, string, bool) (json.RawMessage, error) {
		calls++
		return nil, &client.Problem{Code: "no_quorum"}
	}, "west", true)
	if !client.HasCode(err, "no_quorum") || calls != 1 {
		t.Errorf("%v after %d requests", err, calls)
	}
}
