package client_test

import (
	"fmt"
	"net/http"
	"testing"
	"time"

	"lockstep/router/client"
)

func TestAppendIsRepeatedUnderOneID(t *testing.T) {
	n := newNode(t, func(n int, w http.ResponseWriter, _ *http.Request) {
		if n == 0 {
			panic(http.ErrAbortHandler)
		}
		fmt.Fprint(w, `{"appended":2}`)
	})
	got, err := newClient(t, client.Config{}, n.URL).Topic("g", "t").Append(t.Context(),
		client.NewMessage{Value: 1}, client.NewMessage{Value: "x", Key: "k", Delay: time.Minute})
	if err != nil || got.Appended != 2 {
		t.Fatalf("got %+v, %v", got, err)
	}
	const want = `{"value":1}` + "\n" + `{"value":"x","key":"k","delay":"60s"}` + "\n"
	if r := n.requests(); r[0].key == "" || r[0].key != r[1].key || r[1].body != want {
		t.Errorf("the requests were %+v", r)
	}
}

func TestTopicReadContinuesWithinARevision(t *testing.T) {
	n := newNode(t, func(n int, w http.ResponseWriter, _ *http.Request) {
		fmt.Fprintf(w, `{"id":"m%d","offset":%d,"revision":9}`+"\n", n, n)
		if n == 0 {
			w.(http.Flusher).Flush()
			panic(http.ErrAbortHandler)
		}
	})
	ids := ""
	for m, err := range newClient(t, client.Config{}, n.URL).Topic("g", "t").Read(t.Context(), client.TopicReadOptions{}) {
		if err != nil {
			t.Fatal(err)
		}
		ids += m.ID
	}
	if r := n.requests(); ids != "m0m1" || r[1].query != "follow=false&offset=1" {
		t.Errorf("got %s after %+v", ids, r)
	}
}
