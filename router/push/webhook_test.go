package push

import (
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
	"time"
)

func TestAFailureDoesNotQuoteTheReceiver(t *testing.T) {
	receiver := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if conn, _, err := http.NewResponseController(w).Hijack(); err == nil {
			_, _ = io.WriteString(conn, "4111-secret\r\n")
			conn.Close()
		}
	}))
	defer receiver.Close()
	w := webhook{client: receiver.Client(), url: receiver.URL, header: http.Header{}, timeout: time.Minute}
	if f := w.post(t.Context(), &delivery{}); f == nil || !strings.HasSuffix(f.reason, "its answer is not valid HTTP") {
		t.Error(f)
	}
}
