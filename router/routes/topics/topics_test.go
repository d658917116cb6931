package topics

import (
	"testing"

	"go.uber.org/goleak"

	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/order"
	"lockstep/router/testkit/described"
)

func TestCredentialsInAWebhookURLAreHidden(t *testing.T) {
	anybody := request{Request: &router.Request{}}
	for address, want := range map[string]string{
		"https://example.com/services/private":  "https://example.com/(hidden)",
		"http://example.com:8080?token=private": "http://example.com:8080/(hidden)",
		"https://example.com/%private":          "(hidden)",
	} {
		if got := anybody.hidePath(address); got != want {
			t.Errorf("%s: got %s, want %s", address, got, want)
		}
	}
}

func TestAnUnknownFieldListsTheKnownOnes(t *testing.T) {
	for body, want := range map[string]string{
		`{"leese": "1m"}`: "/leese: unknown field; " +
			"known here: attempts, dead_letters, expect, filter, from, lease, mode, only_create, push; did you mean lease?",
		`{"push": {"uri": "x"}}`: "/push/uri: unknown field; known here: headers, secret, url; did you mean url?",
		`[]`:                     "this value has the wrong JSON type: write an object",
	} {
		if p := router.DecodeJSON([]byte(body), new(consumerSpec)); p == nil || p.Detail != want {
			t.Errorf("%s: got %v, want %s", body, p, want)
		}
	}
}

func TestTextInAnotherEncodingIsNamedAsTheCause(t *testing.T) {
	const want = "/filter: this text is not UTF-8, or has half of a surrogate pair"
	for _, body := range []string{"{\"filter\": \"M\xfcller\"}", `{"filter": "ok \ud83d"}`} {
		if p := router.DecodeJSON([]byte(body), new(consumerSpec)); p == nil || p.Detail != want {
			t.Errorf("%q: got %v, want %s", body, p, want)
		}
	}
}

// These refusals don't look for an earlier attempt, except for that of a closed window.
func TestARefusedReceiveMayHaveLeasedEarlier(t *testing.T) {
	for p, want := range map[*api.Problem]bool{
		router.ProblemOf(order.ErrOverloaded):           true,
		router.ProblemOf(order.ErrHeld):                 true,
		router.ProblemOf(order.ErrNoPrimary):            true,
		{Code: "held", OpensAt: "2030-01-01T00:00:00Z"}: false,
		{Code: "invalid"}:                               false,
	} {
		if keyed, plain := mayHaveLeased(p, true), mayHaveLeased(p, false); keyed != want || plain {
			t.Errorf("%s (%s): got %t with a key, and %t without", p.Code, p.Detail, keyed, plain)
		}
	}
}

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// The fields in openapi.yaml match the Go types.
func TestEveryMemberIsDescribed(t *testing.T) {
	description, err := described.New(router.OpenAPI())
	if err == nil {
		err = description.CheckMembers(map[string]any{
			"Topic": topicStatus{}, "Consumer": consumerStatus{}, "ConsumerSpec": consumerSpec{}, "NewMessage": draftSpec{}, "Appended": appendResult{},
		})
	}
	if err != nil {
		t.Error(err)
	}
}
