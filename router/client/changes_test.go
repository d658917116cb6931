package client_test

import (
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"slices"
	"testing"
	"time"

	"lockstep/router/client"
)

// A long search sends its position as a heartbeat. Neither that nor a closed connection is the end.
func TestAFiniteFeedEndsOnlyWhenItIsComplete(t *testing.T) {
	for _, promised := range []bool{false, true} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			if promised {
				w.Header().Set("Lockstep-End", r.Header.Get("Lockstep-End"))
			}
			if r.URL.Query().Get("from") == "0" {
				fmt.Fprintln(w, `{"revision":7}`+"\n"+`{"revision":8,"id":"a"}`)
			}
			fmt.Fprintln(w, `{"revision":9}`)
		}))
		defer server.Close()
		c := newClient(t, client.Config{Timeout: 50 * time.Millisecond}, server.URL)
		events := 0
		var err error
		for _, err = range c.Changes(t.Context(), "bank", client.ChangesOptions{Once: true}) {
			if err == nil {
				events++
			}
		}
		if events != 1 || (err != nil) != promised {
			t.Errorf("promised=%v: %d events, %v", promised, events, err)
		}
	}
}

// If the caller loses the right to read a feed, it ends with the server's error after the last
// event. What the feed shows is reported once, although every server repeats it.
func TestChangesEndWithTheRightToThem(t *testing.T) {
	var asked []string
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		asked = append(asked, r.URL.Query().Get("from"))
		const shown = `,"tables":["accounts"],"messages":false}` + "\n"
		switch len(asked) {
		case 1:
			_, _ = io.WriteString(w, `{"revision":7`+shown+`{"revision":8,"id":"a","changes":[],"emitted":[]}`+"\n")
		default:
			_, _ = io.WriteString(w, `{"revision":8`+shown+`{"revision":9,"id":"b","changes":[],"emitted":[]}`+"\n"+
				`{"title":"Who is asking is not known","status":401,"code":"unauthenticated","outcome":"not_applied","retryable":false,"revision":9}`+"\n")
		}
	}))
	defer server.Close()
	c := newClient(t, client.Config{}, server.URL)
	var events, shown []string
	var ended error
	o := client.ChangesOptions{Now: true, OnShown: func(tables []string, messages bool) { shown = append(shown, fmt.Sprint(tables, messages)) }}
	for e, err := range c.Changes(t.Context(), "bank", o) {
		if ended = err; err == nil {
			events = append(events, e.ID)
		}
	}
	var p *client.Problem
	if !errors.As(ended, &p) || p.Code != "unauthenticated" || p.Status != 401 || p.Revision != 9 {
		t.Errorf("the feed ends with %+v", ended)
	}
	if !slices.Equal(events, []string{"a", "b"}) || !slices.Equal(asked, []string{"", "8"}) || !slices.Equal(shown, []string{"[accounts] false"}) {
		t.Errorf("events %v, asked from %q, shown %v", events, asked, shown)
	}
}

func TestAFeedTellsWhatItLacksAndAgainOnlyIfThatChanges(t *testing.T) {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		if r.URL.Query().Get("from") == "0" {
			fmt.Fprintln(w, `{"revision":1,"id":"a","lacks":["$files"]}`)
			return
		}
		fmt.Fprintln(w, `{"revision":1,"lacks":["$files"]}`)
		fmt.Fprintln(w, `{"revision":2,"lacks":["$tasks/"]}`)
	}))
	defer server.Close()
	var told []string
	o := client.ChangesOptions{Once: true, OnLacks: func(what []string) { told = append(told, what...) }}
	for _, err := range newClient(t, client.Config{}, server.URL).Changes(t.Context(), "bank", o) {
		if err != nil {
			t.Fatal(err)
		}
	}
	if want := []string{"$files", "$tasks/"}; !slices.Equal(told, want) {
		t.Errorf("got %q, want %q", told, want)
	}
}

// A server that hangs closes no connection. It first does so within an answer, and then before one.
func TestAFeedLeavesASilentServer(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		node := newNode(t, func(n int, w http.ResponseWriter, r *http.Request) {
			if n != 1 {
				fmt.Fprintf(w, `{"revision":%d,"id":"after %s"}`+"\n", n+1, r.URL.Query().Get("from"))
				w.(http.Flusher).Flush()
			}
			<-r.Context().Done()
		})
		ctx, cancel := context.WithTimeout(t.Context(), 70*time.Second)
		defer cancel()
		var ids []string
		for e, err := range newClient(t, client.Config{}, node.URL).Changes(ctx, "bank", client.ChangesOptions{}) {
			if err == nil {
				ids = append(ids, e.ID)
			}
		}
		if !slices.Equal(ids, []string{"after 0", "after 1"}) {
			t.Errorf("got %q", ids)
		}
	})
}
