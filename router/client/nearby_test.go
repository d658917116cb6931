package client_test

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"io"
	"maps"
	"net/http"
	"os"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/router/client"
)

// nearbyStep is a step of a case in testdata/nearby.json. testdata/README.md explains the fields.
type nearbyStep struct {
	Call, Group, Code string
	After             millis `json:"after_ms"`
	Attempts          []struct {
		Server   int
		Response string
	}
}

func TestSharedNearbyCases(t *testing.T) {
	var shared struct {
		Responses map[string]scriptedResponse
		Cases     json.RawMessage
	}
	var file struct {
		Responses map[string]scriptedResponse
		Cases     []struct {
			Name   string
			Nearby []int
			Steps  []nearbyStep
		}
	}
	for name, into := range map[string]any{"retries.json": &shared, "nearby.json": &file} {
		text, err := os.ReadFile("testdata/" + name)
		if err != nil {
			t.Fatal(err)
		}
		decoder := json.NewDecoder(bytes.NewReader(text))
		decoder.DisallowUnknownFields()
		if err := decoder.Decode(into); err != nil {
			t.Fatal(err)
		}
	}
	maps.Copy(shared.Responses, file.Responses)
	for _, one := range file.Cases {
		t.Run(one.Name, func(t *testing.T) {
			inFakeTime(t, func(t *testing.T) {
				var s script
				c := nearbyClient(t, &s, one.Nearby...)
				for _, step := range one.Steps {
					step.run(t, c, &s, shared.Responses)
				}
			})
		})
	}
}

// nearbyClient returns a client with four servers.
func nearbyClient(t *testing.T, s *script, nearby ...int) *client.Client {
	var cfg client.Config
	for n := range 4 {
		cfg.Servers = append(cfg.Servers, newServer(t, s.serve(n)).URL)
	}
	for _, n := range nearby {
		cfg.Nearby = append(cfg.Nearby, strings.TrimPrefix(cfg.Servers[n], "http://"))
	}
	return newClient(t, cfg, cfg.Servers...)
}

func (step nearbyStep) run(t *testing.T, c *client.Client, s *script, responses map[string]scriptedResponse) {
	var handlers []http.Handler
	var want []int
	for _, a := range step.Attempts {
		handlers, want = append(handlers, responses[a.Response]), append(want, a.Server)
	}
	<-time.After(step.After.duration()) // the time is fake
	s.load(handlers...)
	if err := step.call(t.Context(), c); resultOf(err).Code != step.Code || resultOf(err).OK != (step.Code == "") {
		t.Fatalf("%+v: got %v", step, err)
	}
	wantAsked(t, s, want...)
}

func wantAsked(t *testing.T, s *script, want ...int) {
	t.Helper()
	var got []int
	for _, a := range s.load() {
		got = append(got, a.server)
	}
	if !slices.Equal(got, want) {
		t.Fatalf("the servers %v were asked, want %v", got, want)
	}
}

func (step nearbyStep) call(ctx context.Context, c *client.Client) (err error) {
	group := cmp.Or(step.Group, "bank")
	switch step.Call {
	case "write":
		_, err = c.Transact(ctx, group, []byte(transfer), "")
	case "query":
		_, err = c.Query(ctx, group, []byte(transfer), client.ReadOptions{})
	case "local":
		_, err = c.Query(ctx, group, []byte(transfer), client.ReadOptions{Consistency: "local"})
	case "row":
		_, _, err = c.Row(ctx, group, "accounts", []string{"a"}, client.ReadOptions{})
	case "sql":
		_, err = c.SQL(ctx, group, client.Statement{SQL: "select 1"}, client.SQLOptions{})
	case "sql stream":
		var rows *client.SQLRows
		if rows, err = c.StreamSQL(ctx, group, client.Statement{SQL: "select 1"}, client.SQLOptions{}); err == nil {
			rows.Close()
		}
	case "changes", "history", "now":
		for _, err = range c.Changes(ctx, group, client.ChangesOptions{Once: step.Call == "history", Now: step.Call == "now"}) {
			break
		}
	case "topic", "messages":
		for _, err = range c.Topic(group, "mail").Read(ctx, client.TopicReadOptions{Follow: step.Call == "topic"}) {
			break
		}
	case "file":
		var r *client.FileReader
		if r, err = c.Files(group).Get(ctx, "a.txt", client.GetFileOptions{}); err == nil {
			defer r.Close()
			_, err = io.ReadAll(r)
		}
	}
	return err
}

func TestANearbyServerMustBeOneOfTheServers(t *testing.T) {
	_, err := client.New(client.Config{Servers: []string{"127.0.0.1:1"}, Nearby: []string{"127.0.0.1:2"}})
	if err == nil || !strings.Contains(err.Error(), `"127.0.0.1:2" is not one of the servers`) {
		t.Errorf("got %v", err)
	}
}

func TestACancelledReadIsNoFailureOfANearbyServer(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		var s script
		c := nearbyClient(t, &s, 2)
		for _, call := range []string{"query", "changes", "file", "query"} {
			ctx, cancel := context.WithCancel(t.Context())
			s.load(http.HandlerFunc(func(_ http.ResponseWriter, r *http.Request) { cancel(); <-r.Context().Done() }))
			if err := (nearbyStep{Call: call}).call(ctx, c); err == nil {
				t.Fatalf("%s was not cancelled", call)
			}
			wantAsked(t, &s, 2)
		}
	})
}

func TestATableStreamLeavesOnlyTheSilentNearbyServer(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		var s script
		c := nearbyClient(t, &s, 2, 3)
		s.load(scriptedResponse{Fault: "hang"}, scriptedResponse{Status: 200, Headers: map[string]string{"Content-Type": "application/x-ndjson"}})
		rows, err := c.StreamTable(t.Context(), "bank", "accounts", client.TableOptions{})
		if err != nil {
			t.Fatal(err)
		}
		rows.Close()
		wantAsked(t, &s, 2, 3)
	})
}

// oneLine is a whole answer to a query or a statement, and the first line of any stream.
var oneLine = scriptedResponse{
	Status: 200, Headers: map[string]string{"Content-Type": "application/x-ndjson"},
	Text: `{"revision":7,"id":"a","columns":[{"name":"n","type":"int"}]}` + "\n",
}

func TestAFeedFromNowDoesNotBeginAtANearbyServer(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		var s script
		c := nearbyClient(t, &s, 2)
		s.load(oneLine)
		if err := (nearbyStep{Call: "now"}).call(t.Context(), c); err != nil {
			t.Fatal(err)
		}
		wantAsked(t, &s, 0)
	})
}

func TestReadsLeaveAFrozenServerInTime(t *testing.T) {
	for call, asked := range map[string][]int{
		"changes": {2, 0}, "topic": {2, 0}, "sql": {2, 0}, "sql stream": {2, 0},
	} {
		t.Run(call, func(t *testing.T) {
			inFakeTime(t, func(t *testing.T) {
				var s script
				c := nearbyClient(t, &s, 2)
				s.load(scriptedResponse{Fault: "hang"}, oneLine)
				ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
				defer cancel()
				if err := (nearbyStep{Call: call}).call(ctx, c); err != nil {
					t.Fatal(err)
				}
				wantAsked(t, &s, asked...)
			})
		})
	}
}

func TestAnExpiredReadIsNoFailureOfANearbyServer(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		var s script
		c := nearbyClient(t, &s, 2)
		expired, cancel := context.WithTimeout(t.Context(), 0)
		defer cancel()
		for _, call := range []string{"query", "sql", "sql stream", "changes", "file"} {
			if err := (nearbyStep{Call: call}).call(expired, c); err == nil {
				t.Fatalf("%s has not expired", call)
			}
			s.load(oneLine)
			if err := (nearbyStep{Call: "query"}).call(t.Context(), c); err != nil {
				t.Fatal(err)
			}
			wantAsked(t, &s, 2)
		}
	})
}

// A server sends the headers of a feed only when its search has found something.
func TestAFeedWaitsForALongSearch(t *testing.T) {
	inFakeTime(t, func(t *testing.T) {
		var s script
		c := nearbyClient(t, &s, 2)
		s.load(scriptedResponse{Fault: "hang"}, oneLine)
		ctx, cancel := context.WithTimeout(t.Context(), time.Hour)
		defer cancel()
		_ = nearbyStep{Call: "history"}.call(ctx, c)
		wantAsked(t, &s, 0)
	})
}
