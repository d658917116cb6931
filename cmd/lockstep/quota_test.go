package main

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"lockstep/router/client"
	"lockstep/txlog/testkit/wait"
)

// limit sets a quota that the group live has exceeded.
func (r *writeBackRig) limit(quota string) {
	must(r.T, "group", "settings", "live", "quota="+quota, "--server", r.server)
	r.awaitFull(true)
}

func (r *writeBackRig) awaitFull(want bool) {
	wait.Until(r.T, fmt.Sprint("the group is full: ", want), func() (*client.Status, bool) {
		s, err := r.cl.Status(r.Context())
		return s, err == nil && slices.ContainsFunc(s.Groups, func(g client.GroupStatus) bool {
			return g.Name == "live" && g.Quota != nil && (g.Quota.UsedBytes >= g.Quota.LimitBytes) == want
		})
	})
}

func TestPurgingADroppedTableMakesRoomInAQuota(t *testing.T) {
	t.Parallel()
	r := newWriteBackRig(t)
	r.limit("1MiB")
	without, _, _ := strings.Cut(fmt.Sprintf(writeBackSchema, ""), "  kinds:")
	path := filepath.Join(t.TempDir(), "schema.yaml")
	if err := os.WriteFile(path, []byte(without), 0o600); err != nil {
		t.Fatal(err)
	}
	must(t, "schema", "apply", "live", path, "--drops=allow", "--server", r.server)
	must(t, "schema", "purge", "live", "kinds", "--yes", "--server", r.server)
	r.awaitFull(false)
	r.tx(`{"insert": {"table": "tags", "row": {"id": 2}}}`)
}

func TestAWriteBackPassesTheQuota(t *testing.T) {
	t.Parallel()
	r := newWriteBackRig(t)
	r.tx(`{"delete": {"table": "users", "key": [7]}}`)
	r.limit("4KiB")
	r.want("old --to live --tables users", 0, "users")
	r.wantUser("7", `"name":"7"`)
	_, err := r.cl.Transact(t.Context(), "live", []byte(`{"steps": [{"insert": {"table": "tags", "row": {"id": 2}}}]}`), "")
	if !client.HasCode(err, "group_full") {
		t.Errorf("another write got %v", err)
	}
}
