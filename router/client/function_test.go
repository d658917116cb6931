package client_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"testing"

	"lockstep/router/client"
)

// A node answers contended if a slow log uses up its time between two evaluations of a commit.
func TestAFunctionRunsAgainAfterAContendedCommit(t *testing.T) {
	for _, outcome := range []string{client.NotApplied, client.Unknown} {
		var n *node
		n = newNode(t, func(i int, w http.ResponseWriter, _ *http.Request) {
			if i == 0 {
				refuse(w, client.Problem{Status: http.StatusConflict, Code: "contended", Outcome: outcome})
				return
			}
			var commit struct{ Attempt string }
			if err := json.Unmarshal([]byte(n.requests()[i].body), &commit); err != nil {
				t.Error(err)
			}
			fmt.Fprintf(w, `{"id":"mine","revision":1,"status":"committed","result":{"attempt":%q}}`, commit.Attempt)
		})
		calls := 0
		done, err := client.InTransaction(t.Context(), newClient(t, client.Config{}, n.URL), "shop", "mine", func(*client.Tx) (int, error) {
			calls++
			return calls, nil
		})
		if err != nil || done.Value != 2 {
			t.Errorf("after the outcome %s: %+v, %v", outcome, done, err)
		}
	}
}
