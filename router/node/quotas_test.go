package node_test

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/router/api"
	"lockstep/router/node"
)

func TestAQuotaStopsEveryRouteUntilDataIsDeleted(t *testing.T) { simulate(t, testAQuota) }

func testAQuota(t *testing.T) {
	const group = "/v1/groups/shop"
	nodes := cluster(t, 3, 0)
	m := nodes[0]
	m.createOnce("shop", `"n1", "n2", "n3"`)
	m.createOnce("other", `"n1"`)
	m.must("PUT", group+"/files/large", strings.Repeat("x", 9000))
	hasTrouble := func(severity, what string) {
		t.Helper()
		nodes[1].untilStatus(what, func(s *api.ClusterStatus) bool {
			return slices.ContainsFunc(s.Troubles, func(x api.Trouble) bool { return x.Severity == severity && strings.Contains(x.What, what) })
		})
	}
	wantParts(t, m.must("PUT", group+"/settings", `{"quota": "10KiB"}`), `"quota":"10KiB"`)
	hasTrouble(api.Warning, "of its quota")
	m.must("PUT", group+"/settings", `{"quota": "8KiB"}`)
	hasTrouble(api.Critical, "of its quota")
	m.awaitMetric(`lockstep_quota_limit_bytes{group="shop"} 8192`)

	requests := []struct{ id, method, path, body string }{
		{"procedure", "POST", "/transactions", `{"procedure": "bill"}`},
		{"sql", "POST", "/execute", `{"statements": [{"sql": "insert into bills (nr) values (100)"}]}`},
		{"own-part", "POST", "/transactions", `{"parts": [{"group": "other", "procedure": "bill"}, {"group": "shop", "procedure": "bill"}]}`},
		{"message", "POST", "/topics/mail", `{"value": 1}`},
		{"file", "PUT", "/files/small", `{}`},
	}
	sendAll := func(check func(reply)) {
		for i, r := range requests {
			check(nodes[i%3].send(r.method, group+r.path, r.body, "Content-Type: application/json", "Idempotency-Key: "+r.id))
		}
	}
	sendAll(func(a reply) { a.is(409, `"code":"group_full"`, `"outcome":"not_applied"`) })
	m.refuses("POST", "/v1/groups/other/transactions", requests[2].body, 409, "group_full", "quota")

	m.must("DELETE", group+"/files/large", "")
	sendAll(func(a reply) {
		if a.status/100 != 2 {
			t.Errorf("with room, the same id got %d %s", a.status, a.body)
		}
	})
	for name, bills := range map[string]int{"shop": 3, "other": 1} {
		wantParts(t, m.must("POST", "/v1/groups/"+name+"/sql", `{"sql": "select count(*) from bills"}`), fmt.Sprintf("[[%d]]", bills))
	}
	m.must("PUT", group+"/settings", `{"quota": "none"}`)
	m.untilStatus("no group has a quota", func(s *api.ClusterStatus) bool {
		return !slices.ContainsFunc(s.Groups, func(g api.GroupStatus) bool { return g.Quota != nil })
	})
}

// fillQuota gives a group a quota that it has exceeded.
func (m *member) fillQuota(group string) {
	m.t.Helper()
	m.must("PUT", "/v1/groups/"+group+"/files/ballast", strings.Repeat("x", 9000))
	m.must("PUT", "/v1/groups/"+group+"/settings", `{"quota": "4KiB"}`)
	m.untilStatus(group+" is full", func(s *api.ClusterStatus) bool {
		return slices.ContainsFunc(s.Groups, func(g api.GroupStatus) bool {
			return g.Name == group && g.Quota != nil && g.Quota.UsedBytes > g.Quota.LimitBytes
		})
	})
}

func TestOnlyWhoMayRaiseAQuotaRestoresBeyondIt(t *testing.T) { simulate(t, testRestoringBeyondAQuota) }

func testRestoringBeyondAQuota(t *testing.T) {
	const group, bill, restores = "/v1/groups/shop", `{"procedure": "bill"}`, "Lockstep-Restores: true"
	nodes := cluster(t, 2, 0)
	m := nodes[0]
	m.createOnce("shop", `"n1"`)
	m.fillQuota("shop")
	root, writer, keeper := m.grant("", "root", "admin"), m.grant("", "app", "writer"), m.grant("", "keeper", "writer", "operator")
	tenant := m.grant("", "tenant", "admin@shop")
	m.answers(root, "PUT", "/v1/auth", `{"enabled": true}`, 200)
	for i, at := range nodes { // n2 forwards
		awaits(t, "the node knows that authentication is on", func() bool {
			status, _ := at.as("", "GET", "/v1/groups", "")
			return status == 401
		})
		path := fmt.Sprint(group, "/files/", i)
		at.send("POST", group+"/transactions", bill, bearer(keeper), restores).is(200)
		at.send("POST", group+"/transactions", bill, bearer(keeper)).is(409, "group_full")
		at.send("POST", group+"/transactions", bill, bearer(writer), restores).is(409, "group_full")
		at.send("POST", group+"/transactions", bill, bearer(tenant), restores).is(409, "group_full")
		at.answers(tenant, "PUT", group+"/settings", `{"quota": "none"}`, 403, "whole cluster")
		at.answers(tenant, "PUT", group+"/settings", `{"quota": "4KiB", "key_retention": "2h"}`, 200)
		at.send("PUT", path, "x", bearer(writer), restores).is(409, "group_full")
		if a := at.send("PUT", path, "x", bearer(keeper), restores); a.status/100 != 2 {
			t.Errorf("a restored file got %d %s", a.status, a.body)
		}
	}
}

func TestSlowALostPartIsRepairedInAFullGroup(t *testing.T) { simulate(t, testRepairInAFullGroup) }

func testRepairInAFullGroup(t *testing.T) {
	const repair = "/v1/groups/us/repair"
	nodes := cluster(t, 6, 0)
	n1, n4 := nodes[0], nodes[3]
	n1.createBank("eu", `"n1"`)
	n1.createBank("us", `"n5", "n4", "n6"`, "old")
	n4.awaitBalance("us", "old", 100)
	n4.stop()
	const open = `"procedure": "open", "params": {"id": "new", "owner": "A", "balance": 7}`
	n1.must("POST", "/v1/groups/eu/transactions", `{"id": "lost", "parts": [{"group": "eu", `+open+`}, {"group": "us", `+open+`}]}`)
	nodes[4].crash()
	nodes[5].crash()
	n4.start()
	n1.answerHas("", "/v1/groups/us/recover", `"token"`)
	n1.rebuild("us")
	n1.answerHas("", repair, `"id":"lost"`)

	n1.fillQuota("us")
	n1.refuses("POST", "/v1/groups/us/transactions", "{"+open+"}", 409, "group_full", "quota")
	var list api.MissingParts
	if err := json.Unmarshal([]byte(n1.must("GET", repair, "")), &list); err != nil {
		t.Fatal(err)
	}
	n1.must("POST", repair, fmt.Sprintf(`{"revision": %d}`, list.Missing[0].Revision))
	n1.awaitBalance("us", "new", 7)
}

func TestWritesAreRefusedBesideAFullAndASilentNode(t *testing.T) {
	simulate(t, testAFullAndASilentNode)
}

func testAFullAndASilentNode(t *testing.T) {
	const total, path, bill = 100 << 30, "/v1/groups/shop/transactions", `{"procedure": "bill"}`
	var free atomic.Uint64
	free.Store(total / 2)
	nodes := cluster(t, 3, 0, func(c *node.Config) {
		if c.Name == "n2" {
			node.Disk(c, func() (uint64, uint64) { return free.Load(), total })
		}
	})
	m := nodes[0]
	m.createOnce("shop", `"n1", "n2", "n3"`)
	answers := func(want int) {
		t.Helper()
		awaits(t, fmt.Sprint("a write gets ", want), func() bool {
			status, _ := m.as("", "POST", path+"?timeout=1", bill)
			return status == want
		})
	}
	free.Store(total / 1000)
	m.untilStatus("n2 is full", func(s *api.ClusterStatus) bool {
		return slices.ContainsFunc(s.Troubles, func(x api.Trouble) bool { return strings.Contains(x.What, "the copies on n2 take no more data") })
	})
	answers(200)
	nodes[2].crash()
	answers(507)
	free.Store(total / 2)
	answers(200)
}

func TestSlowCopiesLeaveAFullDiskThatTheirMajorityNeeds(t *testing.T) {
	simulate(t, testLeavingAFullDisk)
}

func testLeavingAFullDisk(t *testing.T) {
	const total = 100 << 30
	var free atomic.Uint64
	free.Store(total / 2)
	m := cluster(t, 3, 0, func(c *node.Config) {
		if c.Name == "n3" {
			node.Disk(c, func() (uint64, uint64) { return free.Load(), total })
		}
	})[0]
	m.createOnce("alone", `"n3"`)
	m.createOnce("pair", `"n3", "n1"`)
	free.Store(12 << 20)
	for _, group := range []string{"alone", "pair"} {
		write := func() int {
			status, _ := m.as("", "POST", "/v1/groups/"+group+"/transactions?timeout=1", `{"procedure": "bill"}`)
			return status
		}
		awaits(t, group+" takes no writes", func() bool { return write() == 507 })
		m.must("POST", "/v1/groups/"+group+"/partitions?wait=false", `{"node": "n2", "replaces": "n3"}`)
		awaits(t, group+" takes writes again", func() bool { return write() == 200 })
		m.untilStatus("n3 has no copy of "+group, func(s *api.ClusterStatus) bool {
			return slices.ContainsFunc(s.Groups, func(g api.GroupStatus) bool {
				return g.Name == group && !slices.ContainsFunc(g.Partitions, func(p api.PartitionStatus) bool { return p.Node == "n3" })
			})
		})
	}
}

func TestAnIndexThatExceedsTheQuotaBlamesNoRow(t *testing.T) { simulate(t, testAnIndexInAFullGroup) }

func testAnIndexInAFullGroup(t *testing.T) {
	m := cluster(t, 1, 0)[0]
	m.createOnce("shop", `"n1"`)
	m.must("POST", "/v1/groups/shop/transactions", `{"procedure": "bill"}`)
	m.fillQuota("shop")
	indexed := strings.Replace(onceSchema, `"key": ["nr"],`, `"key": ["nr"], "indexes": {"by_n": {"columns": ["n"]}},`, 1)
	m.refuses("PUT", "/v1/groups/shop/schema", indexed, 409, "group_full", "quota")
}

func TestWritesStopAtOnceWhenTheOnlyDiskIsLow(t *testing.T) { simulate(t, testWritesStopAtOnce) }

func testWritesStopAtOnce(t *testing.T) {
	const total, path, bill = 100 << 30, "/v1/groups/shop/transactions", `{"procedure": "bill"}`
	var free atomic.Uint64
	free.Store(total / 2)
	m := cluster(t, 1, 0, func(c *node.Config) { node.Disk(c, func() (uint64, uint64) { return free.Load(), total }) })[0]
	m.createOnce("shop", `"n1"`)
	created := time.Now()
	awaits(t, "the node has looked at the group's copies", func() bool { return time.Since(created) > 2*time.Second })
	free.Store(4<<30 + 1<<20) // the reserve, and a little more
	m.refuses("PUT", "/v1/groups/shop/files/large", strings.Repeat("x", 600<<10), 507, "disk_full", "twice its size")
	m.must("PUT", "/v1/groups/shop/files/small", "x")
	free.Store(total / 50)
	m.as("", "POST", path, bill) // its write to the log finds that out
	m.refuses("POST", path, bill, 507, "disk_full", "nearly full")
	m.must("DELETE", "/v1/groups/shop/files/small", "")
}
