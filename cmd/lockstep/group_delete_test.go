package main

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

func TestAConfirmedDeletionLosesOnlyWhatWasShown(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.Method != http.MethodDelete {
			http.NotFound(w, r)
			return
		}
		detail, query := "the writes up to revision 40", r.URL.Query()
		if query.Has("drops") {
			detail = "the consent ends at " + query.Get("drops_up_to")
		}
		w.Header().Set("Content-Type", "application/problem+json")
		w.WriteHeader(409)
		fmt.Fprintf(w, `{"status": 409, "code": "drops_data", "outcome": "not_applied", "detail": %q, "dropping": {"revision": 40}}`, detail)
	}))
	defer server.Close()
	code, shown := typed(t, "g", "group", "delete", "g", "--yes", "--server", server.URL)
	if code == 0 || !strings.Contains(shown, "the consent ends at 40") {
		t.Errorf("the exit code is %d:\n%s", code, shown)
	}
}
