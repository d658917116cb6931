package selection

import (
	"errors"
	"fmt"
	"strings"
	"testing"
	"time"

	"lockstep/router/client"
)

func TestAPrefixIsAFolder(t *testing.T) {
	for text, want := range map[string]Prefix{
		"clinic/1": "clinic/1/", "clinic/1/": "clinic/1/", "a": "a/",
		"": "", "/": "", "//": "", "/a": "", "a//": "", "a/../b": "", ".": "",
	} {
		got, err := ParsePrefix(text)
		if got != want || (err != nil) != (want == "") {
			t.Errorf("%q gives %q, %v; want %q", text, got, err, want)
		}
	}
}

func TestACallIsSelectedOrNotOrUndecided(t *testing.T) {
	d := &client.DelayedCall{ID: "north/7", Procedure: "remind", Status: "failed", Due: time.Unix(86400, 0), Params: []byte(`{"clinic":"north","n":7,"big":"9007199254740993"}`)}
	for expression, want := range map[string]string{
		"params.clinic == 'north' && params.n == 7":                 "true",
		"params.clinic == 'northwest'":                              "false",
		"id.startsWith('north/') && status == 'failed'":             "true",
		"due == timestamp('1970-01-02T00:00:00Z')":                  "true",
		"params.big == 9007199254740993":                            "beyond 2^53",
		"params.big == 9007199254740992":                            "false",
		"string(params.big) == '9007199254740993' && params.n == 7": "true",
		"params.tenant != 'north'":                                  "no such key",
		"has(params.tenant) && params.tenant == 'north'":            "false",
		"procedure == 'bill' && params.tenant == 'x'":               "false",
	} {
		calls, err := ParseCalls(expression)
		if err != nil {
			t.Fatalf("%s: %v", expression, err)
		}
		if got := fmt.Sprint(calls.Matches(d)); !strings.Contains(got, want) || want == "false" && got != "false <nil>" {
			t.Errorf("%s gives %s, want %s", expression, got, want)
		}
	}
	for _, wrong := range []string{"", " ", "id", "row.clinic == 1", "id =="} {
		if _, err := ParseCalls(wrong); err == nil {
			t.Errorf("%q is accepted", wrong)
		}
	}
}

func TestHiddenParamsSelectNothing(t *testing.T) {
	calls, err := ParseCalls("params.clinic != 'north'")
	if err != nil {
		t.Fatal(err)
	}
	if _, err := calls.Matches(&client.DelayedCall{Params: []byte(`{"clinic":"(hidden)"}`), ParamsHidden: new(false)}); err != nil {
		t.Errorf("a tenant's own text: %v", err)
	}
	matches, err := calls.Matches(&client.DelayedCall{Params: []byte(`{"clinic":"(hidden)"}`)})
	if matches || !errors.Is(err, ErrHidden) {
		t.Errorf("got %v, %v", matches, err)
	}
}
