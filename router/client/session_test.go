package client_test

import (
	"io"
	"net/http"
	"strings"
	"testing"
	"time"

	"lockstep/router/client"
)

func TestSessionsAreIssued(t *testing.T) {
	n := newNode(t, func(_ int, w http.ResponseWriter, _ *http.Request) {
		io.WriteString(w, `{"token":"secret","caller":"shop","role":"reader","expires":"2026-11-23T10:10:00Z"}`)
	})
	c := newClient(t, client.Config{}, n.URL)
	want := client.Session{Token: "secret", Caller: "shop", Role: "reader", Expires: time.Date(2026, 11, 23, 10, 10, 0, 0, time.UTC)}
	for body, o := range map[string]client.SessionOptions{`{}`: {}, `{"expires":"600s","role":"reader"}`: {Role: "reader", Expires: 10 * time.Minute}} {
		if s, err := c.Session(t.Context(), o); err != nil || *s != want {
			t.Errorf("got %+v, %v", s, err)
		}
		all := n.requests()
		if sent := all[len(all)-1]; sent.method != http.MethodPost || sent.path != "/v1/auth/session" || sent.body != body {
			t.Errorf("sent %+v, want %s", sent, body)
		}
	}
}

func TestAnUnreadableSessionShowsNoToken(t *testing.T) {
	c, _ := answering(t, `{"token":"secret","expires":"soon"}`)
	if _, err := c.Session(t.Context(), client.SessionOptions{}); err == nil || strings.Contains(err.Error(), "secret") {
		t.Errorf("got %v", err)
	}
}

// With their letters replaced, Müller and Möller in Latin-1 would see each other's rows.
func TestASessionRefusesAUserOrClaimThatIsNotUTF8(t *testing.T) {
	n := newNode(t, func(_ int, w http.ResponseWriter, _ *http.Request) { io.WriteString(w, `{"token":"secret"}`) })
	c := newClient(t, client.Config{}, n.URL)
	for _, user := range []client.SessionUser{
		{Name: "M\xfcller"},
		{Name: "ann", Claims: map[string]string{"tenant": "M\xfcller"}},
	} {
		_, err := c.Session(t.Context(), client.SessionOptions{Role: "member", User: &user})
		if err == nil || !strings.Contains(err.Error(), "is not UTF-8") {
			t.Errorf("%q: got %v", user.Name, err)
		}
	}
	if sent := n.requests(); len(sent) > 0 {
		t.Errorf("sent %+v", sent)
	}
	if _, err := c.Session(t.Context(), client.SessionOptions{Role: "member", User: &client.SessionUser{Name: "Müller"}}); err != nil {
		t.Error(err)
	}
}
