package certroutes

import (
	"testing"

	"go.uber.org/goleak"

	"lockstep/router"
	"lockstep/router/api"
	"lockstep/router/testkit/described"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func TestEveryMemberIsDescribed(t *testing.T) {
	description, err := described.New(router.OpenAPI())
	if err == nil {
		err = description.CheckMembers(map[string]any{
			"RevocationList": api.RevocationList{}, "Revocation": api.Revocation{}, "NodeRevocation": api.NodeRevocation{},
		})
	}
	if err != nil {
		t.Error(err)
	}
}
