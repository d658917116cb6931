package node_test

import (
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"

	"lockstep/router"
	"lockstep/router/node"
	"lockstep/router/testkit/described"
	"lockstep/testdata/bank"
	"lockstep/txlog/testkit/wait"
)

// Real answers match /openapi.yaml, and every operation is requested at least once.
func TestAnswersAreAsDescribed(t *testing.T) {
	t.Parallel()
	n1 := cluster(t, 3, 0, func(cfg *node.Config) {
		if cfg.Name == "n1" {
			cfg.BackupDir, cfg.BackupCluster = t.TempDir(), "0 0 1 1 *"
			// This keeper only claims that its command runs.
			cfg.Commands, cfg.Keeper = []string{"/bin/true"}, []string{"/bin/sh", "-c", `echo "pid $$"; while read order && [ "$order" = hold ]; do :; done`}
		}
	})[0]
	n1.failTimers()
	c, err := described.New(router.OpenAPI())
	if err != nil {
		t.Fatal(err)
	}
	client := &http.Client{Transport: c, Timeout: patience}
	epoch, token, secret, backup, receipt, stored := "", "", "", "", "", "" // as they were told
	for _, step := range strings.Split(strings.TrimSpace(describedSteps), "\n") {
		request, body, _ := strings.Cut(step, "  ")
		method, path, _ := strings.Cut(request, " ")
		path, header, _ := strings.Cut(path, " ")
		known := strings.NewReplacer("BANK", bank.Schema, "EPOCH", epoch, "TOKEN", token, "SECRET", secret, "BACKUP", backup, "RECEIPT", receipt, "STORED", stored)
		url, headers := n1.url(known.Replace(path)), strings.Split(known.Replace(header), " | ")
		send := func() (status int, text string) {
			status, text, err := readWhole(roundTrip(t.Context(), client, method, url, strings.NewReader(known.Replace(body)), headers...))
			if err != nil {
				t.Fatalf("%s: %v", request, err)
			}
			return status, text
		}
		if path == "/v1/tasks/web/health" || path == "/v1/cluster/backup" {
			wait.Until(t, "the task or the backup runs", func() (string, bool) { status, text := send(); return text, status == http.StatusOK })
		}
		status, text := send()
		if status/100 != 2 && !refusedWhileWell.MatchString(path) {
			t.Errorf("%s: %d %s", request, status, text)
		}
		if found := regexp.MustCompile(`"task":"report".*?"epoch":(\d+)`).FindStringSubmatch(text); found != nil {
			epoch = found[1]
		}
		if found := regexp.MustCompile(`"token":.*"id":"([^"]+)"`).FindStringSubmatch(text); found != nil {
			token = found[1]
		}
		if found := regexp.MustCompile(`"token":"([^"]+)"`).FindStringSubmatch(text); found != nil {
			secret = found[1]
		}
		if found := regexp.MustCompile(`"file":"([^"]+)"`).FindStringSubmatch(text); found != nil {
			backup = found[1]
		}
		if found := regexp.MustCompile(`"receipt":"([^"]+)"`).FindStringSubmatch(text); found != nil {
			receipt = found[1]
		}
		if found := regexp.MustCompile(`"stored":"([^"]+)"`).FindStringSubmatch(text); found != nil {
			stored = found[1]
		}
	}
	if err := c.Wrong(); err != nil {
		t.Error(err)
	}
	// A healthy group without PostgreSQL and TLS refuses these. Package router checks their types against the description.
	if refused := []string{"continueClusterRestore", "failOver", "forkSetAside", "listLostTransactions", "planRecovery", "recoverGroup", "repairPart", "revokeCertificates", "skipTransaction", "trustCopy", "verifyMirror"}; !slices.Equal(c.Unseen(), refused) {
		t.Errorf("never succeeded: %v; want only %v", c.Unseen(), refused)
	}
}

var refusedWhileWell = regexp.MustCompile(`/(cluster/restore|failover|recover|repair|trust|skip)$`)

// describedSteps are requests, with " | " between their headers, and after two spaces their bodies.
const describedSteps = `
GET /healthz
OPTIONS /healthz
GET /readyz
OPTIONS /readyz
OPTIONS /
GET /metrics
GET /openapi.yaml
GET /openapi.yaml Accept: application/json
GET /console/
GET /problems/no_quorum
GET /alerts/LockstepGroupNoQuorum
GET /v1/auth
PUT /v1/auth  {"enabled": false}
PUT /v1/roles/teller  {"role": "teller", "group": "bank", "call": [{"procedure": "transfer"}], "files": {"read": ["*"], "write": ["slips/"]}}
GET /v1/roles/teller
GET /v1/roles/teller Accept: application/yaml
GET /v1/roles
POST /v1/auth/tokens  {"name": "Alice", "roles": ["reader"]}
POST /v1/auth/session Authorization: Bearer SECRET  {"role": "reader"}
GET /v1/auth/tokens
PUT /v1/auth/tokens/Alice  {"concurrency": 4, "cost": 1000000}
DELETE /v1/auth/tokens/Alice
DELETE /v1/roles/teller
GET /v1/audit
GET /v1/audit Accept: application/x-ndjson
POST /v1/groups  {"name": "bank", "nodes": ["n1"]}
PUT /v1/groups/bank/schema  {"tables": {"old": {"columns": {"id": {"type": "int"}}, "key": ["id"]}}}
PUT /v1/groups/bank/schema  BANK
GET /v1/groups/bank/schema
GET /v1/groups/bank/openapi.yaml
POST /v1/groups/bank/schema/restore?name=old
PUT /v1/groups/bank/schema  BANK
POST /v1/groups/bank/schema/purge?name=old
POST /v1/groups/bank/transactions  {"id": "first", "procedure": "open", "params": {"id": "a", "owner": "A", "balance": 100}}
GET /v1/groups/bank/transactions/first
GET /v1/groups/bank/transactions/first/owners/shop
POST /v1/groups/bank/transactions Content-Type: application/x-ndjson  {"steps": []}
POST /v1/groups/bank/batch Content-Type: application/x-ndjson  {"transaction": {"steps": []}}
POST /v1/groups/bank/procedures/deposit  {"id": "a", "amount": 1}
POST /v1/groups/bank/transactions  {"id": "yes", "hold": "1m", "parts": [{"group": "bank", "steps": [], "as": "a"}]}
POST /v1/groups/bank/transactions/yes/commit
POST /v1/groups/bank/transactions  {"id": "no", "hold": "1m", "parts": [{"group": "bank", "steps": []}]}
GET /v1/groups/bank/holds
GET /v1/groups/bank/rights?role=reader
POST /v1/groups/bank/holds/no/abort
POST /v1/groups/bank/transactions/no/abort
GET /v1/groups/bank/tables?name=accounts
POST /v1/groups/bank/sql  {"sql": "select *, null from accounts where id = ?", "params": ["a"]}
POST /v1/groups/bank/watch  {"queries": [{"sql": {"sql": "select 1"}, "hash": "old"}, {"query": {"procedure": "balance", "params": {"id": "nobody"}}}]}
POST /v1/groups/bank/execute  {"id": "sql", "statements": [{"sql": "update accounts set balance = balance where id = ? returning *", "params": ["a"], "expect_changes": 1}]}
POST /v1/groups/bank/execute  {"statements": [{"sql": "update accounts set balance = balance"}], "batches": {"run": 1, "rows": 10, "skip_failed": true}}
POST /v1/groups/bank/evaluate  {"id": "function", "statements": [{"sql": "select 1"}, {"rollback_to": 0}, {"sql": "delete from accounts", "expect_changes": 99}]}
POST /v1/groups/bank/execute  {"id": "function", "attempt": "first", "statements": []}
POST /v1/groups/bank/evaluate  {"id": "function", "statements": [{"sql": "select 1"}]}
POST /v1/groups/bank/dry-run?trace=true  {"steps": [{"update": {"table": "accounts", "key": ["'a'"], "set": {"balance": 1}}}, {"emit": {"topic": "tried", "value": 1}}, {"forget": {"id": "'x'"}}]}
POST /v1/groups/bank/query?explain=true  {"procedure": "balance", "params": {"id": "a"}}
POST /v1/groups/bank/transactions  {"import": {"table": "accounts", "id": "first", "to": 1}}
GET /v1/groups/bank/tables/accounts/imports
GET /v1/groups/bank/tables/accounts/sequences
GET /v1/groups/bank/tables/accounts/rows?key=a
GET /v1/groups/bank/tables/accounts/rows
GET /v1/groups/bank/tables/accounts/rows Accept: text/csv
GET /v1/groups/bank/tables/accounts/rows Accept: application/x-ndjson
POST /v1/groups/bank/verify
POST /v1/groups/bank/erasure
GET /v1/groups/bank/erasure
GET /v1/groups/bank/export
GET /v1/groups/bank/changes?from=0&follow=false
GET /v1/groups/bank/history
POST /v1/cluster/backup
GET /v1/cluster/backup?since=2026-01-31T12:00:00Z
DELETE /v1/cluster/backup/bank?drops=allow
GET /v1/cluster/logs
GET /v1/cluster/logs/system?shard=1
GET /v1/cluster/restore
POST /v1/cluster/restore  {"finish": true}
POST /v1/cluster/resume
POST /v1/groups/copied/restore?history=true&from=bank&nodes=n1
GET /v1/groups/bank/past
POST /v1/groups/present/restore/no-history?from=bank&nodes=n1
POST /v1/groups  {"name": "queue", "nodes": ["n1"]}
PUT /v1/groups/queue/schema  {"topics": {"jobs": {}}}
POST /v1/groups/queue/topics/jobs  {"value": 1, "key": "a"}
GET /v1/groups/queue/topics/jobs?follow=false
PUT /v1/groups/queue/topics/jobs/consumers/work
POST /v1/groups/queue/topics/jobs/consumers/work/receive
POST /v1/groups/queue/topics/jobs/consumers/work/extend  {"receipts": ["RECEIPT"]}
POST /v1/groups/queue/topics/jobs/consumers/work/retry  {"receipts": ["RECEIPT"], "reason": "busy"}
POST /v1/groups/queue/topics/jobs/consumers/work/receive  {"wait": "10s"}
POST /v1/groups/queue/topics/jobs/consumers/work/ack  {"receipts": ["RECEIPT"]}
POST /v1/groups/queue/topics/jobs/consumers/work/pause
POST /v1/groups/queue/topics/jobs/consumers/work/resume
POST /v1/groups/queue/topics/jobs/consumers/work/seek  {"from": "start"}
PUT /v1/groups/queue/topics/jobs/consumers/work  {"attempts": 1}
POST /v1/groups/queue/topics/jobs/consumers/work/receive
POST /v1/groups/queue/topics/jobs/consumers/work/retry  {"receipts": ["RECEIPT"], "reason": "broken"}
GET /v1/groups/queue/topics/jobs/consumers/work/dead
POST /v1/groups/queue/topics/jobs/consumers/work/discard  {"offsets": [0]}
POST /v1/groups/queue/topics/jobs/consumers/work/redrive
GET /v1/groups/queue/topics/jobs/consumers/work
GET /v1/groups/queue/topics/jobs/consumers
GET /v1/groups/queue/topics
DELETE /v1/groups/queue/topics/jobs/consumers/work
PUT /v1/groups/queue/settings  {"file_quota": "1GiB", "file_folders": {"logs": {"quota": "1MiB", "retain": "30d"}}}
PUT /v1/groups/queue/files/logs%2Fa Content-Type: text/plain  first
PUT /v1/groups/queue/files/logs%2Fa Content-Type: text/plain | If-Match: *  second
PUT /v1/groups/queue/files/logs%2Fb Idempotency-Key: b | Content-Range: bytes 0-2/*  one
GET /v1/groups/queue/uploads?prefix=logs/
DELETE /v1/groups/queue/uploads/logs%2Fb?id=another
PUT /v1/groups/queue/files/logs%2Fb Idempotency-Key: b | Content-Range: bytes 3-5/6  two
GET /v1/groups/queue/files/logs%2Fa
GET /v1/groups/queue/files/logs%2Fb Range: bytes=1-2
HEAD /v1/groups/queue/files/logs%2Fa
GET /v1/groups/queue/files?prefix=logs/&limit=1
GET /v1/groups/queue/changes?from=0&follow=false&topics=$files
DELETE /v1/groups/queue/files/logs%2Fa
POST /v1/groups/timed/schedules/nightly/run
POST /v1/groups/timed/timers/pause
GET /v1/groups/timed/timers
GET /v1/groups/timed/calls
DELETE /v1/groups/bank/calls
POST /v1/groups/timed/schedules/often/pause
POST /v1/groups/timed/schedules/often/retry
POST /v1/groups/timed/schedules/nightly/resume
GET /v1/groups/timed/schedules/often
GET /v1/groups/timed/later?limit=1
GET /v1/groups/timed/later/doomed?stored=true
POST /v1/groups/timed/later/doomed/retry
DELETE /v1/groups/timed/later/doomed
PUT /v1/groups/timed/later/doomed  {"stored": "STORED", "overdue": true}
POST /v1/groups/timed/timers/resume  {"skip_missed": true}
PUT /v1/groups/bank/labels?dry_run=true  {"labels": {"tier": "gold", "old": null}}
GET /v1/groups/bank/settings
PUT /v1/groups/bank/settings  {"replace_after": "30m"}
POST /v1/groups/bank/partitions  {"node": "n2"}
GET /v1/groups/bank/partitions
GET /v1/groups/bank/partitions/n2
POST /v1/groups/bank/partitions  {"node": "n3", "kind": "standby"}
PATCH /v1/groups/bank/partitions/n3  {"kind": "data"}
DELETE /v1/groups/bank/partitions/n3
POST /v1/groups/bank/primary  {"node": "n2"}
POST /v1/groups/bank/primary  {"node": "n1"}
DELETE /v1/groups/bank/primary
POST /v1/groups/bank/trust  {"node": "n1"}
POST /v1/groups/bank/skip  {"revision": 2, "reason": "none"}
GET /v1/groups/bank/repair
POST /v1/groups/bank/repair  {"revision": 2}
GET /v1/groups/bank/recover
POST /v1/groups/bank/recover  {"token": "none"}
GET /v1/groups
GET /v1/groups/bank
GET /v1/groups/bank/health
OPTIONS /v1/groups/bank/health
GET /v1/status
GET /v1/nodes
GET /v1/nodes/n2
PATCH /v1/nodes/n2  {"labels": {"zone": "eu-1", "old": null}}
GET /v1/format
PUT /v1/format  {"version": 10}
GET /v1/tokens
PUT /v1/tokens  {"required": false}
POST /v1/tokens  {"ttl": "1h"}
DELETE /v1/tokens/TOKEN
PUT /v1/tasks/report  {"group": "bank", "payload": {"at": 5}}
GET /v1/tasks/report?after_epoch=0
POST /v1/tasks/report/release  {"epoch": EPOCH}
GET /v1/tasks
GET /v1/tasks/report/logs
GET /v1/tasks/report/versions
POST /v1/tasks/verify/run?group=bank
GET /v1/tasks/verify?group=bank
POST /v1/tasks/backup/run?group=bank
GET /v1/salvage
DELETE /v1/salvage/bank
GET /v1/backups?group=bank
POST /v1/backups/BACKUP/verify
PUT /v1/policies/near  {"policy": "near", "task": "report", "prefer": [{"expr": "node.labels.zone == 'eu-1'", "weight": 10}]}
GET /v1/policies/near
GET /v1/policies
POST /v1/placements/explain  {"group": "bank", "task": "report"}
GET /v1/moves
POST /v1/moves/explain  {"as": "balance", "group": "bank"}
PUT /v1/moves/pause  {"paused": false}
DELETE /v1/policies/near
DELETE /v1/tasks/report
PUT /v1/tasks/web  {"group": "bank", "run": ["true"]}
GET /v1/tasks/web/health
OPTIONS /v1/tasks/web/health
DELETE /v1/tasks/web
DELETE /v1/groups/bank/partitions/n2
DELETE /v1/groups/copied
DELETE /v1/groups/present
DELETE /v1/groups/queue
DELETE /v1/groups/timed
PATCH /v1/nodes/n1  {"labels": {"site": "east"}}
PATCH /v1/nodes/n2  {"labels": {"site": "east"}}
PATCH /v1/nodes/n3  {"labels": {"site": "west"}}
PUT /v1/sites/west/standby
GET /v1/sites
POST /v1/sites/east/switch
GET /v1/sites/east/failover
POST /v1/sites/east/failover  {"token": "none"}
POST /v1/sites/east/override
DELETE /v1/sites/west/standby
DELETE /v1/groups/bank/partitions/n3
POST /v1/nodes/n2/drain
POST /v1/nodes/n2/undrain
POST /v1/nodes/n2/replace  {"with": "n3"}
DELETE /v1/nodes/n3?wait=false
DELETE /v1/groups/bank
`
