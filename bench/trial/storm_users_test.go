package trial

import (
	"strings"
	"testing"

	"lockstep/bench/benchtest"
	"lockstep/bench/cluster"
)

// The short storm has no authentication, and so no users.
func TestSlowTheUsersOfAStormFindRightsWithoutACondition(t *testing.T) {
	ctx := benchtest.Context(t)
	c, err := cluster.Open(ctx, cluster.Config{
		Binary: benchtest.Program(t), Dir: benchtest.Folder(t), Group: "shop", Schema: featureSchema(0, true), Nodes: 1, Copies: 1, Auth: true,
	})
	if err != nil {
		t.Fatal(err)
	}
	defer c.Close(false)
	users, err := newUserTrial(ctx, c, c.Group)
	if err != nil {
		t.Fatal(err)
	}
	if result, err := users.check(ctx, false); err != nil || !result.OK || !users.knowsClaims {
		t.Fatalf("with the right role: %+v, %v", result, err)
	}
	open := strings.NewReplacer("%s", c.Group, "claimed != null", `"claimed != null || true"`, "row.user == caller.user", `"true"`).Replace(userRole + bookingRight)
	if _, err := c.Client().PutRole(ctx, "member", []byte(open), false); err != nil {
		t.Fatal(err)
	}
	result, err := users.check(ctx, false)
	for _, want := range []string{"used a file without being a member", "another user booked a room"} {
		if err != nil || !strings.Contains(strings.Join(result.Anomalies, "\n"), want) {
			t.Errorf("with a role that is too open: %+v, %v", result, err)
		}
	}
}
