package topics

import (
	"strings"
	"testing"
	"time"

	"lockstep/engine/topic"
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
