package client_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"lockstep/router/client"
)

// The first release ignores unknown parameters, so it takes a part for the whole recording.
func TestARestoreNamesTheProxyIfTheNodeTakesNoParts(t *testing.T) {
	for _, answer := range []string{
		`{"code":"malformed","detail":"offset is not a parameter of this request"}`,
		`{"code":"invalid","detail":"the recording is damaged: it was cut: it ends after 1048576 bytes"}`,
	} {
		node := newServer(t, func(w http.ResponseWriter, r *http.Request) {
			if !r.URL.Query().Has("upload") {
				w.WriteHeader(http.StatusRequestEntityTooLarge)
				return
			}
			w.WriteHeader(http.StatusBadRequest)
			io.WriteString(w, answer)
		})
		_, err := newClient(t, client.Config{}, node.URL).Restore(t.Context(), "bank", client.RestoreOptions{}, strings.NewReader("recording"))
		if !client.OverProxyLimit(err) || strings.Contains(err.Error(), "damaged") {
			t.Errorf("%s: %v", answer, err)
		}
	}
}
