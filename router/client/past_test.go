package client_test

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"lockstep/router/client"
)

func TestAnswerFromAnotherRevisionIsAnError(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Lockstep-Revision", "9")
		_, _ = w.Write([]byte("{}"))
	}))
	defer server.Close()
	c := newClient(t, client.Config{}, server.URL)
	if _, _, err := c.Row(t.Context(), "g", "t", []string{"a"}, client.ReadOptions{AtRevision: 9}); err != nil {
		t.Error(err)
	}
	if _, _, err := c.Row(t.Context(), "g", "t", []string{"a"}, client.ReadOptions{AtRevision: 5}); err == nil || !strings.Contains(err.Error(), "without at_revision") {
		t.Errorf("got %v", err)
	}
}
