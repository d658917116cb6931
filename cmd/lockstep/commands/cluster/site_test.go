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
