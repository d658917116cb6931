package cluster

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"lockstep/router/client"
)

// Otherwise the command shows "0%" for an hour.
func TestProgressNamesANodeThatIsAway(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		_, _ = io.WriteString(w, `{"node": "n4", "role": "joining", "status": "unavailable", "progress": {"revision": 0, "of": 9}}`)
	}))
	defer server.Close()
	cl, err := client.New(client.Config{Servers: []string{server.URL}})
	if err != nil {
		t.Fatal(err)
	}
	defer cl.Close()
	if got := replicaProgress(t.Context(), cl, []string{"bank", "n4"}); !strings.Contains(got, "n4, which is away") {
		t.Errorf("the progress is %q", got)
	}
}
