package timers

import (
	"testing"

	"go.uber.org/goleak"

	"lockstep/router"
	"lockstep/router/testkit/described"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// The fields in openapi.yaml match the Go types.
func TestEveryMemberIsDescribed(t *testing.T) {
	description, err := described.New(router.OpenAPI())
	if err == nil {
		err = description.CheckMembers(map[string]any{
			"Timers": timersStatus{}, "Schedule": scheduleStatus{}, "ScheduleRun": runStatus{}, "DelayedCall": delayedStatus{}, "CallFailure": failureStatus{},
			"CallRestoration": restoration{},
		})
	}
	if err != nil {
		t.Error(err)
	}
}
