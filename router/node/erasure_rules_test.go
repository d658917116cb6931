package node_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node"
)

func fastTicks(cfg *node.Config) { cfg.Overrides.TickSpeed = erasureSpeed }

func TestSlowErasuresRepeatUnlessTheGroupIsIdle(t *testing.T) {
	simulate(t, testErasuresRepeatUnlessTheGroupIsIdle)
}

func testErasuresRepeatUnlessTheGroupIsIdle(t *testing.T) {
	p := newPlantation(t, 1, 1, fastTicks)
	n1 := p.nodes[0]
	p.must("PUT", "/settings", `{"key_retention": "1m", "erase_every": "24h"}`)
	last := n1.erasureIs(api.ErasureDone)
	wantNoNewOne := func(when string) {
		t.Helper()
		staysIdle(t, time.Second) // the primary looks many times
		if e := n1.erasure(); e.Revision != last.Revision {
			t.Fatalf("an erasure began %s: %+v", when, e)
		}
	}
	wantNewOne := func() {
		t.Helper()
		last = n1.untilErasure("is repeated", func(e api.Erasure) bool { return e.ErasedRevision > last.Revision })
		p.wantErased(last)
	}
	deleteRow := func(place string) {
		key := p.plantIn("raft/", place)
		p.put("people", key)
		p.remove("people", key)
		p.wantFound(p.values[len(p.values)-1:])
	}

	deleteRow("a row of the first day")
	var planned api.Erasure
	n1.send("GET", "/v1/groups/bank/erasure?revision=1000000", "").is(200).into(&planned)
	if wait := planned.Next.Sub(last.Began); planned.Status != api.ErasureNone || wait != 24*time.Hour {
		t.Errorf("before the next erasure: %+v", planned)
	}
	p.clock.off.Add(int64(23 * time.Hour))
	wantNoNewOne("before its time")
	p.clock.off.Add(int64(time.Hour))
	wantNewOne()

	p.clock.off.Add(int64(48 * time.Hour))
	wantNoNewOne("in an idle group")
	p.put("people", "news")
	wantNewOne()
}

func TestARestoredClusterErasesNothing(t *testing.T) { simulate(t, testARestoredClusterErasesNothing) }

func testARestoredClusterErasesNothing(t *testing.T) {
	m := cluster(t, 1, 0, fastTicks)[0]
	m.restoreEmptyBackup()
	m.must("POST", "/v1/groups", `{"name": "bank", "nodes": ["n1"]}`)
	m.refuses("POST", erasurePath, "", 422, "invalid", "no schema")
	m.must("PUT", "/v1/groups/bank/schema", erasedSchema)
	m.must("PUT", "/v1/groups/bank/settings", `{"erase_every": "24h"}`)
	m.refuses("POST", erasurePath, "", 422, "invalid", "lockstep cluster resume")
	staysIdle(t, 2*time.Second)
	if e := m.erasure(); e.Status != api.ErasureNone {
		t.Errorf("in the pause, the erasure is %+v", e)
	}
	m.must("POST", "/v1/cluster/resume", "")
	m.erasureIs(api.ErasureWaiting)
}

func TestErasuresNeedTheirFormat(t *testing.T) { simulate(t, testErasuresNeedTheirFormat) }

func testErasuresNeedTheirFormat(t *testing.T) {
	m := cluster(t, 1, 1, func(cfg *node.Config) { node.KnowFormat(cfg, engine.FormatTenants-1) })[0]
	m.awaitFormat(engine.FormatTenants - 1)
	const remedy = "lockstep cluster format 9"
	m.denies("POST", erasurePath, "", remedy)
	m.denies("GET", erasurePath, "", remedy)
	m.denies("PUT", "/v1/groups/bank/settings", `{"erase_every": "24h"}`, remedy)
}

func TestAnErasureShowsATenantNoOtherNames(t *testing.T) {
	simulate(t, testAnErasureShowsATenantNoOtherNames)
}

func testAnErasureShowsATenantNoOtherNames(t *testing.T) {
	p := newPlantation(t, 1, 1)
	m := p.nodes[0]
	m.run("/v1/tasks/backup/run?group=bank", 200)
	m.must("POST", "/v1/groups/staging/restore?history=true&from=bank&nodes=n1", "")
	admin, tenant, writer := m.grant("", "admin", "admin"), m.grant("", "tenant", "operator@bank"), m.grant("", "app", "writer")
	m.enableAuthentication(admin)

	for _, method := range []string{"POST", "GET"} {
		m.answers(writer, method, erasurePath, "", 403)
		m.answers(tenant, method, "/v1/groups/staging/erasure", "", 403)
		var seen, whole api.Erasure
		text := m.answers(tenant, method, erasurePath, "", 200)
		decode(t, text, &seen)
		decode(t, m.answers(admin, method, erasurePath, "", 200), &whole)
		for kind, name := range map[string]string{api.RemainsInBackups: m.cfg.BackupDir, api.RemainsInFork: "staging"} {
			if !slices.ContainsFunc(whole.Remains, func(r api.Remainder) bool { return r.Kind == kind && r.Name == name }) {
				t.Errorf("an admin doesn't see the %s in %+v", kind, whole.Remains)
			}
			if !slices.ContainsFunc(seen.Remains, func(r api.Remainder) bool { return r.Kind == kind && r.Name == "" }) || strings.Contains(text, name) {
				t.Errorf("a tenant must learn of the %s, but not the name: %s", kind, text)
			}
		}
	}
}

func TestSlowThePastOfAQuietGroupEndsOnTime(t *testing.T) {
	t.Parallel()
	// An election takes a few seconds, and ticks come a quarter of an hour apart at most. A failover loses both.
	const speed, usualDelay, failoverDelay = 120, 10 * time.Minute, 25 * time.Minute
	for name, failsOver := range map[string]bool{"with a wrong date": false, "across a failover": true} {
		simulateCase(t, name, func(t *testing.T) {
			p := newPlantation(t, 3, 3, func(cfg *node.Config) { cfg.Overrides.TickSpeed = speed })
			n1, n2 := p.nodes[0], p.nodes[1]
			p.must("PUT", "/settings", `{"key_retention": "30m"}`)
			n1.handOver("bank", "n2")
			began := time.Now()
			revision := fieldIn(p.must("POST", "/transactions", `{"id": "once", "procedure": "open", "params": {"id": "a", "owner": "Ann", "balance": 1}}`), "revision")
			p.remove("accounts", "a")
			p.put("people", "last") // the feed keeps the record of the latest revision
			age := func() time.Duration { return time.Since(began) * speed }

			delay := usualDelay
			awaits(t, "some time has passed", func() bool { return age() > 20*time.Minute })
			if failsOver {
				delay += failoverDelay
				n2.crash()
			} else {
				p.clock.off.Store(int64(365 * 24 * time.Hour))
				awaits(t, "the group has the wrong date", func() bool { return time.Until(n1.txNow()) > time.Hour })
			}
			for _, past := range []struct {
				path   string
				stated time.Duration
			}{
				{"/transactions/once", 30 * time.Minute},
				{fmt.Sprintf("/tables/accounts/rows?key=a&consistency=local&at_revision=%s", revision), time.Hour},
			} {
				awaits(t, past.path+" ends", func() bool { return n1.send("GET", n1.bankPath()+past.path, "").status/100 == 4 })
				if ended := age(); ended < past.stated || ended > past.stated+delay {
					t.Errorf("%s ended after %s instead of %s", past.path, ended, past.stated)
				}
			}

			// Ticks have no revisions, and they stop when nothing is left to end.
			before := n1.Follows("bank")
			awaits(t, "all has ended", func() bool { return n1.Follows("bank").TickWaitMillis == 0 })
			quiet := n1.Follows("bank")
			staysIdle(t, 20*time.Minute/speed)
			if now := n1.Follows("bank"); now.Index != quiet.Index || now.Revision != before.Revision {
				t.Errorf("the idle group went from %+v to %+v", quiet, now)
			}
		})
	}
}
