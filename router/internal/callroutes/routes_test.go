package callroutes

import (
	"testing"

	"go.uber.org/goleak"

	"lockstep/router"
	"lockstep/router/client"
	"lockstep/router/testkit/described"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestEveryMemberIsDescribed(t *testing.T) {
	description, err := described.New(router.OpenAPI())
	if err == nil {
		err = description.CheckMembers(map[string]any{
			"CallStatistics": client.CallStatistics{}, "CallsNode": client.CallsNode{}, "CallTotals": client.CallTotals{}, "RecentCall": client.RecentCall{},
		})
	}
	if err != nil {
		t.Error(err)
	}
}
