package topics

import (
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/engine/topic"
	"lockstep/router/api"
)

func TestPausedPushDeliveryIsReportedAtOnce(t *testing.T) {
	push := topic.Config{Push: &topic.Push{}}
	got := diagnose("shop", []topic.Status{{Name: "orders", MaxSize: 1, Consumers: []topic.ConsumerStatus{
		{Name: "running", Config: push}, {Name: "pulled", Paused: true}, {Name: "crm", Config: push, Paused: true},
	}}}, time.Now())
	if len(got) != 1 || !strings.HasSuffix(got[0].Do, "lockstep consumer resume shop orders crm") {
		t.Errorf("got %+v", got)
	}
}

func TestNoticesDoNotCrowdOutAWarning(t *testing.T) {
	consumers := slices.Repeat([]topic.ConsumerStatus{{Name: "lossy", Dead: 1}}, maxTroubles+1)
	consumers = append(consumers, topic.ConsumerStatus{Name: "crm", Broken: "its filter"})
	got := diagnose("shop", []topic.Status{{Name: "orders", MaxSize: 1, Consumers: consumers}}, time.Now())
	if len(got) != maxTroubles+1 || got[0].Severity != api.Warning || !strings.HasSuffix(got[maxTroubles].What, "2 more troubles") {
		t.Errorf("got %+v", got)
	}
}

// Before format 7, a fork or a restored group inherits the last error.
func TestEveryPauseOfAPushAdvisesToCheckTheURL(t *testing.T) {
	for _, lastError := range []string{"", "crm answered 410 Gone, which asks for no more messages"} {
		c := topic.ConsumerStatus{Config: topic.Config{Push: &topic.Push{}}, Paused: true, LastError: lastError}
		got := diagnose("shop", []topic.Status{{MaxSize: 1, Consumers: []topic.ConsumerStatus{c}}}, time.Now())
		if len(got) != 1 || !strings.Contains(got[0].Do, "check its URL") || strings.Contains(got[0].What, "410") != (lastError != "") ||
			strings.Contains(got[0].Do, "after a fork") != (lastError == "") {
			t.Errorf("after %q: %+v", lastError, got)
		}
	}
}
