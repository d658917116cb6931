package node_test

import (
	"fmt"
	"sync/atomic"
	"testing"

	"lockstep/router/node"
)

// The second node has no copy. A large upload asks before it sends, and a small one doesn't.
func TestSlowWhoGetsTheAnswerOfAFinishedUpload(t *testing.T) {
	t.Parallel()
	for _, format := range []uint32{6, 7} {
		t.Run(fmt.Sprint("format ", format), func(t *testing.T) {
			t.Parallel()
			nodes := cluster(t, 2, 1, func(cfg *node.Config) { node.KnowFormat(cfg, format) })
			n1 := nodes[0]
			for role, rights := range map[string]string{
				"clerk": `group: bank, files: {write: [a/]}`, "other": `group: bank, files: {write: [b/]}`, "away": `group: away, files: {write: ["*"]}`,
			} {
				n1.must("PUT", "/v1/roles/"+role, fmt.Sprintf("{role: %s, %s}", role, rights))
			}
			admin, writer, away, bob := n1.grant("", "admin", "admin"), n1.grant("", "ann", "writer"), n1.grant("", "ann", "away"), n1.grant("", "bob", "reader")
			awaits(t, "authentication is on", func() bool { status, _ := n1.as(admin, "PUT", "/v1/auth", `{"enabled": true}`); return status == 200 })
			session := func(role string) string { return n1.session(writer, fmt.Sprintf(`{"role": %q}`, role)) }
			for _, m := range nodes {
				awaits(t, "the node asks for tokens", func() bool { return m.files(t).get("a/none").status == 401 })
				for _, size := range []int{1, filePiece} {
					path := fmt.Sprint("a/", m.cfg.Name, "-", size)
					put := func(key, token string) fileAnswer {
						return m.files(t).put(path, fileContent(1, size), "Idempotency-Key: "+key, "Authorization: Bearer "+token)
					}
					first := put(path, writer).is(201)
					put(path, session("clerk")).has(201, first.body)
					put(path, away).has(201, first.body) // the caller has lost its role in the group
					put("new", away).is(403, "no role")
					put(path, bob).is(403, "may not write")
					for _, narrow := range []string{"other", "reader", "away"} {
						put(path, session(narrow)).is(403, `"outcome":"unknown"`, "sent under this id before")
					}
				}
			}
		})
	}
}

func TestAFullDiskDoesNotHideAFinishedUpload(t *testing.T) {
	t.Parallel()
	var used atomic.Uint64
	c := cluster(t, 1, 1, func(cfg *node.Config) {
		node.Disk(cfg, func() (free, total uint64) { return (100 - used.Load()) << 30, 100 << 30 })
	})[0].files(t)
	content := fileContent(1, filePiece)
	first := c.put("a", content, "Idempotency-Key: k").is(201)
	used.Store(100)
	awaits(t, "the disk is full", func() bool { return c.put("b", "").status == 507 })
	c.put("a", content, "Idempotency-Key: k").has(201, first.body)
	c.put("a", content, "Idempotency-Key: new").is(507)
}
