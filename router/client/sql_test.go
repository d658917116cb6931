package client_test

import (
	"encoding/json"
	"errors"
	"fmt"
	"math"
	"net/http"
	"reflect"
	"strings"
	"testing"
	"time"

	"lockstep/router/client"
)

func answering(t *testing.T, body string) (*client.Client, *node) {
	n := newNode(t, func(_ int, w http.ResponseWriter, _ *http.Request) { fmt.Fprint(w, body) })
	return newClient(t, client.Config{}, deadAddress(t), n.URL), n
}

func TestSelectConvertsValues(t *testing.T) {
	for _, c := range []struct {
		kind, value string
		want        any
		err         string
	}{
		{"int", `"9007199254740993"`, int64(9007199254740993), ""},
		{"any", `"18446744073709551615"`, uint64(math.MaxUint64), ""},
		{"double", `"9007199254740994"`, 9007199254740994.0, ""},
		{"timestamp", `"2026-03-01T12:00:00.000000001Z"`, time.Date(2026, 3, 1, 12, 0, 0, 1, time.UTC), ""},
		{"string", `"2026-03-01"`, time.Date(2026, 3, 1, 0, 0, 0, 0, time.UTC), ""},
		{"duration", `"-9223372036.854775807s"`, -time.Duration(math.MaxInt64), ""},
		{"int", `1000`, new(time.Microsecond), ""},
		{"bytes", `"aGk="`, []byte("hi"), ""},
		{"int", `1`, true, ""},
		{"json", `{"a":9007199254740993}`, map[string]any{"a": json.Number("9007199254740993")}, ""},
		{"json", `"1"`, json.RawMessage(`"1"`), ""},
		{"string", `"[1,2]"`, []int{1, 2}, ""},
		{"string", `"null"`, "null", ""},
		{"string", `null`, (*string)(nil), ""},
		{"int", `null`, 0, `row 1, column "the_value", field TheValue (int): the value is null`},
		{"int", `300`, int8(0), "300"},
		{"double", `1.5`, 0, "1.5"},
		{"string", `"12 apples"`, 0, "use a string"},
		{"string", `"aGk="`, []byte{}, "not bytes"},
	} {
		cl, _ := answering(t, fmt.Sprintf(`{"columns":[{"name":"the_value","type":%q}],"rows":[[%s]]}`, c.kind, c.value))
		rows := reflect.New(reflect.SliceOf(reflect.StructOf([]reflect.StructField{{Name: "TheValue", Type: reflect.TypeOf(c.want)}})))
		_, err := cl.Select(t.Context(), "bank", rows.Interface(), client.Statement{}, client.SQLOptions{})
		if err != nil || c.err != "" {
			if c.err == "" || !strings.Contains(fmt.Sprint(err), c.err) {
				t.Errorf("%s into %T: got the error %v, want %q", c.value, c.want, err, c.err)
			}
		} else if got := rows.Elem().Index(0).Field(0).Interface(); !reflect.DeepEqual(got, c.want) {
			t.Errorf("%s: got %#v, want %#v", c.value, got, c.want)
		}
	}
}

func TestSelectSendsParamsAndFindsFields(t *testing.T) {
	type Account struct{ ID string }
	var rows []*struct {
		*Account
		N int `json:"count(*)"`
	}
	cl, n := answering(t, `{"revision":7,"columns":[{"name":"id"},{"name":"count(*)"}],"rows":[["a",2]]}`)
	s := client.Statement{SQL: "select", Params: []any{2.0, uint64(math.MaxUint64), time.Second, nil}}
	revision, err := cl.Select(t.Context(), "bank", &rows, s, client.SQLOptions{ReadOptions: client.ReadOptions{Consistency: "local"}})
	if err != nil || revision != 7 || rows[0].ID != "a" || rows[0].N != 2 {
		t.Fatalf("got %v at revision %d: %v", rows, revision, err)
	}
	if got := n.requests()[0]; got.query != "consistency=local" || got.body != `{"params":[2.0,18446744073709551615,1000000000,null],"sql":"select"}` {
		t.Errorf("sent %+v", got)
	}
	cl, _ = answering(t, `{"columns":[{"name":"id"},{"name":"id"}],"rows":[]}`)
	for want, into := range map[string]any{`"id" has no field`: &[]struct{}{}, "two columns": &rows, "needs a struct": &[]int{}, "needs a pointer": nil} {
		if _, err := cl.Select(t.Context(), "bank", into, s, client.SQLOptions{}); !strings.Contains(fmt.Sprint(err), want) {
			t.Errorf("%T: got %v, want %q", into, err, want)
		}
	}
}

// Amsterdam's offset had seconds until 1937. Without them, the text would mean another instant.
func TestSQLSendsTheInstantOfATimeInAnyZone(t *testing.T) {
	noon := time.Date(1930, 1, 1, 12, 0, 0, 0, time.UTC)
	amsterdam, berlin := noon.In(time.FixedZone("AMT", 19*60+32)), noon.In(time.FixedZone("CET", 3600))
	cl, n := answering(t, `{"columns":[],"rows":[]}`)
	s := client.Statement{SQL: "select", Params: []any{amsterdam, &amsterdam, berlin, (*time.Time)(nil)}}
	if _, err := cl.SQL(t.Context(), "bank", s, client.SQLOptions{}); err != nil {
		t.Fatal(err)
	}
	want := `{"params":["1930-01-01T12:00:00Z","1930-01-01T12:00:00Z","1930-01-01T13:00:00+01:00",null],"sql":"select"}`
	if got := n.requests()[0].body; got != want {
		t.Errorf("sent %s", got)
	}
}

func TestStreamSQLReportsEveryEarlyEnd(t *testing.T) {
	for end, want := range map[string]string{
		`{"complete":true,"rows":2}`: "<nil>",
		`{"complete":true,"rows":3}`: "after 2 rows: the server sent 3",
		`{"code":"limit_exceeded"}`:  "after 2 rows: limit_exceeded",
		``:                           "unexpected EOF",
		`[3`:                         "unexpected line",
	} {
		cl, n := answering(t, `{"revision":7,"columns":[{"name":"n"}]}`+"\n[1]\n[2]\n"+end)
		rows, err := cl.StreamSQL(t.Context(), "bank", client.Statement{}, client.SQLOptions{})
		if err != nil {
			t.Fatal(err)
		}
		sum := 0
		for rows.Next() {
			var row struct{ N int }
			if err := rows.Scan(&row); err != nil {
				t.Fatal(err)
			}
			sum += row.N
		}
		if err := rows.Err(); sum != 3 || !strings.Contains(fmt.Sprint(err), want) || err != nil && !errors.Is(err, client.ErrIncomplete) {
			t.Errorf("after %s: got the sum %d and %v, want 3 and %q", end, sum, err, want)
		}
		if got := n.requests(); len(got) != 1 || got[0].timeout != "" {
			t.Errorf("want one request without a deadline, got %+v", got)
		}
	}
}
