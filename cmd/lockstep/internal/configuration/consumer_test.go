package configuration

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"lockstep/router/client"
)

func TestAGuardDoesNotReviveABrokenFilter(t *testing.T) {
	// Like a group, it refuses only the very text that a schema has broken.
	node := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		sent, _ := io.ReadAll(r.Body)
		if strings.Contains(string(sent), `"value.old"`) {
			w.Header().Set("Content-Type", "application/problem+json")
			w.WriteHeader(http.StatusUnprocessableEntity)
			fmt.Fprint(w, `{"code": "invalid", "status": 422, "detail": "it was written for an earlier type"}`)
			return
		}
		if r.Method != http.MethodGet {
			t.Errorf("the consumer is revived by %s %s %s", r.Method, r.URL.Path, sent)
		}
		w.Header().Set("Content-Type", "application/json")
		fmt.Fprint(w, `{"name": "c", "topic": "events", "mode": "shared", "lease": "30s", "filter": "value.old"}`)
	}))
	defer node.Close()
	cl, err := client.New(client.Config{Servers: []string{node.URL}})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	editor := &consumerEditor{Consumer: cl.Topic("bank", "events").Consumer("c"), group: "bank", ownPause: true}
	info, err := editor.Info(t.Context())
	if err != nil {
		t.Fatal(err)
	}
	editor.known = liveConsumer("bank", &info)
	if _, err := editor.store(t.Context(), editor.known.consumerConfig()); !client.HasCode(err, "invalid") {
		t.Errorf("the filter should be refused: %v", err)
	}
}
