package client_test

import (
	"encoding/json"
	"strings"
	"testing"
	"time"

	"lockstep/router/client"
)

// callsWith returns the calls that write a value of the program as JSON.
func callsWith(t *testing.T, value any) map[string]func(*client.Client) {
	ctx, params := t.Context(), map[string]any{"v": value}
	return map[string]func(*client.Client){
		"SQL": func(c *client.Client) {
			c.SQL(ctx, "g", client.Statement{SQL: "select ?", Params: []any{params}}, client.SQLOptions{})
		},
		"TransactAcross": func(c *client.Client) {
			c.TransactAcross(ctx, "g", client.Across{Parts: []client.Part{{Group: "g", Procedure: "p", Params: params}}})
		},
		"RunOver": func(c *client.Client) { c.RunOver(ctx, "g", &client.OverBatch{Params: params}) },
		"Param": func(c *client.Client) {
			c.Certify(ctx, "g", client.CertifyOptions{}, func(a *client.Attempt) error {
				a.Insert("t", map[string]any{"document": params})
				return nil
			})
		},
		"Step": func(c *client.Client) {
			c.Certify(ctx, "g", client.CertifyOptions{}, func(a *client.Attempt) error {
				a.Step(params)
				return nil
			})
		},
		"Append": func(c *client.Client) { c.Topic("g", "t").Append(ctx, client.NewMessage{Value: params}) },
		"Session": func(c *client.Client) {
			c.Session(ctx, client.SessionOptions{User: &client.SessionUser{Claims: params}})
		},
	}
}

func bodyOfCall(t *testing.T, call func(*client.Client)) string {
	cl, n := answering(t, `{"id":"a","status":"committed","revision":1}`)
	call(cl)
	return n.requests()[0].body
}

// Berlin's offset had seconds until 1893. Without them, the text would mean another instant.
func TestEveryCallSendsTheInstantOfATimeInAnyZone(t *testing.T) {
	noon := time.Date(1890, 1, 1, 12, 0, 0, 0, time.UTC)
	local, whole := noon.In(time.FixedZone("", 3208)), noon.In(time.FixedZone("", 3600))
	value := []any{local, &local, struct{ At time.Time }{local}, map[time.Time]int{local: 1}, whole}
	const want = `["1890-01-01T12:00:00Z","1890-01-01T12:00:00Z",{"At":"1890-01-01T12:00:00Z"},{"1890-01-01T12:00:00Z":1},"1890-01-01T13:00:00+01:00"]`
	for name, call := range callsWith(t, value) {
		if got := bodyOfCall(t, call); !strings.Contains(got, want) {
			t.Errorf("%s sent %s", name, got)
		}
	}
}

func TestAMessageHasAJSONNumberAsANumber(t *testing.T) {
	if got := bodyOfCall(t, callsWith(t, json.Number("12"))["Append"]); !strings.Contains(got, `{"v":12}`) {
		t.Errorf("sent %s", got)
	}
}

func TestATagThatEncodingJSONIgnoresIsIgnored(t *testing.T) {
	value := struct {
		//lint:ignore SA5008 the tag is wrong on purpose
		At time.Time `json:"at,case:unknown"`
	}{}
	if got := bodyOfCall(t, callsWith(t, value)["SQL"]); !strings.Contains(got, `"at":"0001-01-01T00:00:00Z"`) {
		t.Errorf("sent %s", got)
	}
}

func TestATagThatEncodingJSONRefusesIsNamed(t *testing.T) {
	value := struct {
		At time.Time `json:"at,format:unix"`
	}{}
	cl, n := answering(t, `{"id":"a","status":"committed","revision":1}`)
	_, err := cl.Topic("g", "t").Append(t.Context(), client.NewMessage{Value: value})
	if err == nil || !strings.Contains(err.Error(), "field At") || len(n.requests()) > 0 {
		t.Errorf("got %v after %d requests", err, len(n.requests()))
	}
}

func TestOtherValuesAreSentAsEncodingJSONWritesThem(t *testing.T) {
	type tagged struct {
		Quoted  json.Number `json:",string"`
		Missing time.Time   `json:",omitzero"`
		Empty   int         `json:",omitempty"`
		Zero    time.Time   `json:",omitempty"`
		Bare    *json.Number
	}
	value := []any{
		json.Number("9007199254740993"), json.Number(""), map[json.Number]int{"2": 1, "1": 2}, tagged{Quoted: "1", Bare: new(json.Number("2"))},
		json.RawMessage(`{"a": 1}`), []byte("hi"), [2]byte{1, 2}, []int(nil), (*time.Time)(nil), time.Second, 1e21, "<é\u2028>", client.Decimal("1.50"),
	}
	want, err := json.Marshal(value)
	if err != nil {
		t.Fatal(err)
	}
	calls := callsWith(t, value)
	delete(calls, "Append") // it writes durations as text
	for name, call := range calls {
		if got := bodyOfCall(t, call); !strings.Contains(got, string(want)) {
			t.Errorf("%s sent %s, want %s in it", name, got, want)
		}
	}
}
