package client_test

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"net/http/httptest"
	"os"
	"slices"
	"strings"
	"sync/atomic"
	"testing"

	"lockstep/engine/access"
	"lockstep/router/callers"
	"lockstep/router/client"
)

// successions are the cases that all clients share.
type successions struct {
	Headers map[string]string
	Cases   []struct{ Held, Offered, Allowed string }
}

func readSuccessions(t *testing.T) (file successions) {
	t.Helper()
	raw, err := os.ReadFile("testdata/succession.json")
	if err == nil {
		err = json.Unmarshal(raw, &file)
	}
	if err != nil {
		t.Fatal(err)
	}
	return file
}

func TestWhichTokenMaySucceedWhich(t *testing.T) {
	file := readSuccessions(t)
	for _, c := range file.Cases {
		held, offered := file.Headers[c.Held], file.Headers[c.Offered]
		before, after := client.MaySucceed(held, offered, false), client.MaySucceed(held, offered, true)
		if before != (c.Allowed == "at once") || after != (c.Allowed != "never") {
			t.Errorf("%+v: got %t before a refusal and %t after it", c, before, after)
		}
	}
}

// The shared cases are written by hand, so this test compares them with what nodes sign.
func TestTheSharedCasesHaveTheFormOfRealSessions(t *testing.T) {
	token := callers.Token{ID: "t9", Name: "shop"}
	signed := "Bearer " + callers.NewSigner().SignWithName(token.InSession(access.Session{Role: "member", ExpiresMillis: 1}))
	headers := readSuccessions(t).Headers
	if !client.MaySucceed(headers["shop"], signed, true) || client.MaySucceed(headers["bank"], signed, true) {
		t.Errorf("%s must succeed the session of shop, but not that of bank", signed)
	}
}

// expiringClient gets the tokens t1, t2 and so on. Its node ends an answer to t1 with an expiry.
func expiringClient(t *testing.T, line string) *client.Client {
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		_, _ = io.Copy(io.Discard, r.Body)
		if r.Header.Get("Authorization") == "t2" {
			fmt.Fprintln(w, line)
		} else {
			fmt.Fprintln(w, `{"status":401,"code":"unauthenticated","outcome":"not_applied","retryable":false}`)
		}
	}))
	t.Cleanup(server.Close)
	var made atomic.Int64
	return newClient(t, client.Config{AddHeaders: func(_ context.Context, h http.Header) {
		h.Set("Authorization", fmt.Sprint("t", made.Add(1)))
	}}, server.URL)
}

func TestATokenIsRenewedWithinAnAnswer(t *testing.T) {
	for event, err := range expiringClient(t, `{"revision":7,"id":"a"}`).Changes(t.Context(), "bank", client.ChangesOptions{}) {
		if err != nil || event.ID != "a" {
			t.Errorf("the feed has %+v, %v", event, err)
		}
		break
	}
	s := expiringClient(t, `{"revision":7,"status":"committed"}`).Stream(t.Context(), "bank", client.StreamOptions{})
	defer s.Close()
	if err := s.Send([]byte(transfer)); err != nil {
		t.Fatal(err)
	}
	s.CloseSend()
	if line, err := s.Recv(); err != nil || line.Outcome == nil {
		t.Errorf("the stream has %+v, %v", line, err)
	}
}

func TestAHandlerMayCallForAnotherUser(t *testing.T) {
	type userKey struct{}
	requests := make(chan string, 10)
	server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		requests <- r.URL.Path[strings.LastIndex(r.URL.Path, "/"):] + " " + r.Header.Get("Authorization")
		fmt.Fprint(w, `{"lease":"1h","count":1,"messages":[{"receipt":"r","value":1}]}`)
	}))
	defer server.Close()
	c := newClient(t, client.Config{AddHeaders: func(ctx context.Context, h http.Header) {
		h.Set("Authorization", ctx.Value(userKey{}).(string))
	}}, server.URL)
	ctx, stop := context.WithCancel(context.WithValue(t.Context(), userKey{}, "worker"))
	defer stop()
	err := c.Topic("bank", "t").Consumer("c").Work(ctx, client.WorkOptions{}, func(ctx context.Context, _ *client.Delivery) error {
		defer stop()
		_, err := c.Groups(context.WithValue(ctx, userKey{}, "ann"))
		return err
	})
	if err != nil || len(requests) != 3 {
		t.Fatalf("got %v after %d requests", err, len(requests))
	}
	got := []string{<-requests, <-requests, <-requests}
	if want := []string{"/receive worker", "/groups ann", "/ack worker"}; !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
