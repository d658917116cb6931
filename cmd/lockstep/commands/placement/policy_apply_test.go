package placement

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"lockstep/router/client"
)

func TestADryRunShowsAMoveWhoseRestThePolicyEnds(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		restsNow := r.Method == http.MethodGet
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprintf(w, `{"moves": [
			{"group": "a", "from": "n4", "to": "n3", "rests": %t},
			{"group": "b", "from": "n4", "to": "n3", "rests": true}]}`, restsNow)
	}))
	defer server.Close()
	cl, err := client.New(client.Config{Servers: []string{server.URL}})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	moves, err := movesUnder(t.Context(), cl, []byte(`{}`))
	if err != nil || len(moves) != 1 || moves[0].Group != "a" {
		t.Errorf("the dry run shows %+v, %v", moves, err)
	}
}
