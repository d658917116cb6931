package client

import (
	"errors"
	"io"
	"net/http"
	"net/http/httptest"
	"testing"
	"time"
)

func TestStreamTableContinues(t *testing.T) {
	const a, b = `{"_revision":1,"id":"a"}` + "\n", `{"_revision":1,"id":"b"}` + "\n"
	for name, c := range map[string]struct {
		first, second, want string
		err                 error
	}{
		"cut in a row": {a + b[:20], a + b, a + b, nil},
		"cut at once":  {"", a + b, a + b, nil},
		"silent":       {a, a + b, a + b, nil},
		"stopping":     {a + `{"code":"draining","retryable":true}` + "\n", a + b, a + b, nil},
		"forbidden":    {a + `{"code":"forbidden"}` + "\n", a + b, a, ErrIncomplete},
		"other rows":   {a, b + b, a, errRowsDiffer},
		"fewer rows":   {a + b, a, a + b, errRowsDiffer},
	} {
		t.Run(name, func(t *testing.T) {
			server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
				w.Header().Set("Content-Type", typeNDJSON)
				w.Header().Set("Lockstep-Revision", "7")
				if r.FormValue("at_revision") == "7" {
					_, _ = io.WriteString(w, c.second)
					return
				}
				_, _ = io.WriteString(w, c.first)
				if w.(http.Flusher).Flush(); name == "silent" {
					<-r.Context().Done()
				}
				panic(http.ErrAbortHandler)
			}))
			defer server.Close()
			cl, err := New(Config{Servers: []string{server.URL}})
			if err != nil {
				t.Fatal(err)
			}
			defer cl.Close()
			rows, err := cl.StreamTable(t.Context(), "g", "t", TableOptions{})
			if err != nil {
				t.Fatal(err)
			}
			if name == "silent" {
				rows.body.patience = time.Millisecond
			}
			got := ""
			for rows.Next() {
				got += string(rows.Row()) + "\n"
			}
			if got != c.want || !errors.Is(rows.Err(), c.err) {
				t.Errorf("got %q, %v; want %q, %v", got, rows.Err(), c.want, c.err)
			}
		})
	}
}
