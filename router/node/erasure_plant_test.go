package node_test

import (
	"bytes"
	"crypto/rand"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"lockstep/engine"
	"lockstep/router/api"
	"lockstep/router/node"
	"lockstep/router/node/internal/simkit"
)

const (
	// erasureSpeed lets the feed's hour pass in six seconds.
	erasureSpeed = 600
	// erasureKeyRetention is longer than the feed, so an erasure must wait for the ids in particular.
	erasureKeyRetention = 2 * time.Hour

	erasurePath = "/v1/groups/bank/erasure"

	erasedSchema = `
tables:
  accounts: {key: [id], columns: {id: {type: string}, owner: {type: string}, balance: {type: int}}}
  people: {key: [id], columns: {id: {type: string}, name: {type: string, default: "''"}, note: {type: string, default: "''"}, code: {type: string, default: "''"}}, indexes: {by_name: {columns: [name]}}}
  queue: {key: [id], columns: {id: {type: string}}}
  old: {key: [id], columns: {id: {type: string}}}
topics: {mail: {retain: {age: 1s}}, jobs: {retain: {age: 1s}}, archive: {retain: {age: 7d}}}
procedures:
  open: {params: {id: string, owner: string, balance: int}, steps: [{insert: {table: accounts, row: {id: params.id, owner: params.owner, balance: params.balance}}}]}
  look: {params: {id: string}, return: "1"}
  fail: {params: {id: string}, steps: [{require: {expr: "false", code: never, message: params.id}}]}
`
)

// plantedValue is a random text that only one place has got.
type plantedValue struct {
	place, text string
	// file is a part of the path of a file that has it before the erasure.
	file string
	// stays has the kinds of remains that may have it afterwards. It is empty if the value must go.
	stays []string
}

// plantation is a cluster whose group bank has a value in each place of which the page on erasures speaks.
type plantation struct {
	t      *testing.T
	nodes  []*member
	copies int // the first nodes have them
	clock  wrongClock
	halt   atomic.Pointer[func(node, step string) bool]
	flawed atomic.Bool // n3 then executes an entry wrongly
	values []plantedValue
	disks  []*simkit.Disk // if there are any, crashAll cuts their power
	// anyStays has the kinds of remains that may have every value.
	anyStays []string
}

// newPlantation starts a cluster whose time is not fast yet, so that nothing ends before it is found.
func newPlantation(t *testing.T, nodes, copies int, change ...func(*node.Config)) *plantation {
	p := &plantation{t: t, copies: copies}
	p.nodes = cluster(t, nodes, 0, append([]func(*node.Config){p.configure}, change...)...)
	n1 := p.nodes[0]
	n1.awaitFormat(engine.NewestFormat)
	n1.must("POST", "/v1/groups", fmt.Sprintf(`{"name": "bank", "nodes": ["%s"]}`, strings.Join([]string{"n1", "n2", "n3"}[:copies], `", "`)))
	n1.must("PUT", "/v1/groups/bank/schema", erasedSchema)
	n1.must("PUT", "/v1/groups/bank/settings", fmt.Sprintf(`{"key_retention": %q}`, erasureKeyRetention))
	return p
}

func (p *plantation) configure(cfg *node.Config) {
	name := cfg.Name
	node.SetClock(cfg, p.clock.now)
	cfg.Overrides.MaxSleep = time.Second
	cfg.BackupDir = p.t.TempDir()
	node.Halt(cfg, func(step string) bool {
		halt := p.halt.Load()
		return halt != nil && (*halt)(name, step)
	})
	node.Plant(cfg, "bank", func(cmd []byte) []byte {
		if name != "n3" || !p.flawed.Load() {
			return cmd
		}
		return bytes.ReplaceAll(cmd, []byte("is right"), []byte("is wrong"))
	})
}

// plant returns a new value that the group's store will have.
func (p *plantation) plant(place string, stays ...string) string {
	return p.plantIn("groups/", place, stays...)
}

func (p *plantation) plantIn(file, place string, stays ...string) string {
	v := plantedValue{place: place, text: "v" + rand.Text(), file: filepath.FromSlash(file), stays: stays}
	p.values = append(p.values, v)
	return v.text
}

func (p *plantation) must(method, path, format string, args ...any) string {
	p.t.Helper()
	return p.nodes[0].must(method, "/v1/groups/bank"+path, fmt.Sprintf(format, args...))
}

func (p *plantation) do(steps string, args ...any) {
	p.t.Helper()
	p.must("POST", "/transactions", `{"steps": [`+steps+`]}`, args...)
}

func (p *plantation) put(table, id string) {
	p.t.Helper()
	p.do(`{"insert": {"table": %q, "row": {"id": "'%s'"}}}`, table, id)
}

func (p *plantation) remove(table, id string) {
	p.t.Helper()
	p.do(`{"delete": {"table": %q, "key": ["'%s'"]}}`, table, id)
}

// plantInState fills the places of the group's own state.
func (p *plantation) plantInState() {
	p.plantInSchemas()
	p.plantInRows()
	p.plantInTopics()
	p.plantInCalls()
	p.plantInFiles()
}

func (p *plantation) plantInSchemas() {
	p.do(`{"insert": {"table": "people", "row": {"id": "'stays'", "name": "'twin'", "note": "'%s'", "code": "'%s'"}}}`,
		p.plant("a dropped column"), p.plant("a converted column"))
	p.put("old", p.plant("a dropped table"))

	twin := p.plant("a violation")
	p.do(`{"insert": {"table": "people", "row": {"id": "'%s'", "name": "'twin'"}}}`, twin)
	unique := strings.Replace(erasedSchema, "columns: [name]", "columns: [name], unique: true", 1)
	p.nodes[0].send("PUT", "/v1/groups/bank/schema", unique, "Content-Type: application/yaml").is(422, twin)
	p.remove("people", twin)

	p.must("PUT", "/schema", "%s", strings.NewReplacer(
		`note: {type: string, default: "''"}, `, "",
		`code: {type: string, default: "''"}`, `code: {type: int, default: 0, from: "size(old.code)"}`,
		"  old: {key: [id], columns: {id: {type: string}}}\n", "",
	).Replace(erasedSchema))
}

// purgeDrops spares the day for which they are kept.
func (p *plantation) purgeDrops() {
	var schema struct {
		Derived struct{ Dropped []struct{ Name string } }
	}
	decode(p.t, p.must("GET", "/schema", ""), &schema)
	if len(schema.Derived.Dropped) == 0 {
		p.t.Fatal("the drops have ended early")
	}
	for _, d := range schema.Derived.Dropped {
		p.must("POST", "/schema/purge?name="+d.Name, "")
	}
}

func (p *plantation) plantInRows() {
	key := p.plant("the key of a deleted row")
	p.do(`{"insert": {"table": "people", "row": {"id": "'%s'", "name": "'%s'"}}}`, key, p.plant("the entry of an index"))
	p.remove("people", key)
	p.do(`{"insert": {"table": "accounts", "row": {"id": "'changes'", "owner": "'%s'", "balance": 0}}}`, p.plant("an overwritten value"))
	p.do(`{"update": {"table": "accounts", "key": ["'changes'"], "set": {"owner": "''"}}}`)
	p.must("POST", "/transactions", `{"id": %q, "steps": [], "return": "'%s'"}`, p.plant("an id"), p.plant("a result"))

	cursor := p.plant("the cursor of a run")
	p.put("queue", cursor)
	p.must("POST", "/transactions", `{"procedure": "look", "over": {"table": "queue", "run": 1, "rows": 9}}`)
	p.remove("queue", cursor)
}

func (p *plantation) plantInTopics() {
	p.must("POST", "/topics/mail", `{"id": %q, "key": %q, "value": %q}`, p.plant("a message's id"), p.plant("a message's key"), p.plant("an ended message"))
	p.must("POST", "/topics/archive", `{"value": %q}`, p.plant("a kept message", engine.LeftMessages))

	const worker = "/topics/jobs/consumers/worker"
	p.must("PUT", worker, `{"attempts": 1}`)
	p.must("POST", "/topics/jobs", `{"value": %q}`, p.plant("a dead message", engine.LeftDeadMessages))
	p.must("POST", worker+"/retry", `{"receipts": [%s]}`, fieldIn(p.must("POST", worker+"/receive", "{}"), "receipt"))
}

func (p *plantation) plantInCalls() {
	const later = `{"later": {"id": "'%s'", "in": %q, "call": "fail", "params": {"id": "'%s'"}}}`
	forgotten := p.plant("the id of a forgotten call")
	p.do(later, forgotten, "30d", p.plantIn("raft/", "the params of a forgotten call"))
	p.do(`{"forget": {"id": "'%s'"}}`, forgotten)
	p.do(later, "delayed", "30d", p.plant("a delayed call", engine.LeftDelayedCalls))
	p.do(later, "failed", "duration('0s')", p.plant("a failed call", engine.LeftFailedCalls))
	p.nodes[0].awaitText("/v1/groups/bank/timers", `"pending":1,"failed":1`)
}

func (p *plantation) plantInFiles() {
	path := "/files/" + p.plant("the path of a removed file")
	p.must("PUT", path, "%s", p.plant("a removed file"))
	p.must("DELETE", path, "")

	const largeBytes = 200 << 10 // such an entry gets a file of its own
	p.must("PUT", "/files/large", "%s", p.plantIn(".large", "a large entry")+strings.Repeat("x", largeBytes))
	p.must("DELETE", "/files/large", "")

	begun := p.plant("an abandoned upload")
	headers := []string{"Idempotency-Key: " + p.plant("the key of an upload"), fmt.Sprintf("Content-Range: bytes 0-%d/*", len(begun)-1)}
	p.nodes[0].send("PUT", "/v1/groups/bank/files/left", begun, headers...).is(202)
}

// plantInCluster fills the places outside of the group's copies. It needs five nodes: n4 gets a standby, and n5 loses a copy.
// Set-aside data, backups and forks have all that came before them. So this comes first, and they have nothing else.
func (p *plantation) plantInCluster() {
	n1, n3 := p.nodes[0], p.nodes[2]
	passes := func(text string) {
		p.put("people", text)
		p.remove("people", text)
	}
	passes(p.plantIn("n3/checks/", "set-aside data", api.RemainsSetAside, api.RemainsInBackups, api.RemainsInFork))
	p.flawed.Store(true)
	p.put("people", "is right")
	n3.answerHas("", "/v1/groups/bank/tables/people/rows?consistency=local", "is wrong")
	p.flawed.Store(false)
	n1.verify()
	n1.rebuilt("n3")

	passes(p.plantIn(".lockstep", "a backup", api.RemainsInBackups, api.RemainsInFork))
	n1.run("/v1/tasks/backup/run?group=bank", 200)
	passes(p.plantIn("n5/groups/", "a fork", api.RemainsInFork))
	n1.must("POST", "/v1/groups/staging/restore?history=true&from=bank&nodes=n5", "")

	n1.must("POST", bankCopies, `{"node": "n4", "kind": "standby"}`)
	n1.must("POST", bankCopies, `{"node": "n5"}`)
	n1.untilKinds("bank", "n1 n2 n3 (n4) n5")
	passes(p.plantIn("n4/groups/", "a standby"))
	passes(p.plantIn("n5/raft/", "a former holder's log"))
	p.must("POST", "/verify", "") // n5 has it all
	n1.must("DELETE", bankCopies+"/n5", "")
	n1.untilKinds("bank", "n1 n2 n3 (n4)")

	for _, group := range []string{"gone", "shop", "depot"} {
		n1.must("POST", "/v1/groups", fmt.Sprintf(`{"name": %q, "nodes": ["n5"]}`, group))
		n1.must("PUT", "/v1/groups/"+group+"/schema", erasedSchema)
	}
	const look = `"procedure": "look", "params": {"id": %q}`
	n1.must("POST", "/v1/groups/gone/transactions", fmt.Sprintf("{"+look+"}", p.plantIn("n5/raft/", "a deleted group's log")))
	n1.must("DELETE", "/v1/groups/gone", "")

	// The depot coordinates nothing, but its receipt has all parts too.
	const across = `{"id": %q, "parts": [{"group": "bank", "steps": [], "return": "'%s'"}, {"group": %q, "steps": []}]}`
	p.must("POST", "/transactions", across, "led by bank", p.plant("a coordinator's record", api.RemainsInSharingGroup), "depot")
	ledByShop := fmt.Sprintf(across, p.plant("a receipt", api.RemainsInSharingGroup), p.plant("another coordinator's record", api.RemainsInSharingGroup), "shop")
	n1.must("POST", "/v1/groups/shop/transactions", ledByShop)
}

// findAndHurry checks that each value is on a disk. Then the nodes start again, with fast time.
func (p *plantation) findAndHurry() {
	p.t.Helper()
	for _, m := range p.nodes {
		m.must("GET", "/v1/groups/bank/tables/people/rows", "") // its copy has everything
	}
	each(p.nodes, (*member).stop) // the stores write their tables
	p.wantFound(p.values)
	for _, m := range p.nodes {
		m.cfg.Overrides.TickSpeed = erasureSpeed
	}
	each(p.nodes, (*member).start)
	each(p.nodes, (*member).awaitReady)

	// A start replaces the journals and empties the memory.
	planted := len(p.values)
	aborted := p.plantIn(".log", "a recent abort")
	p.nodes[0].send("POST", transactions, fmt.Sprintf(`{"procedure": "fail", "params": {"id": %q}}`, aborted), jsonBody).is(409)
	p.nodes[0].awaitText("/v1/groups/bank/calls", aborted)
	p.wantFound(p.values[planted:])
}

func (p *plantation) filesWith(v plantedValue) (files []string) {
	p.t.Helper()
	for _, m := range p.nodes {
		files = append(files, m.filesWith(v.text)...)
	}
	return files
}

func (p *plantation) wantFound(values []plantedValue) {
	p.t.Helper()
	for _, v := range values {
		files := p.filesWith(v)
		if !slices.ContainsFunc(files, func(path string) bool { return strings.Contains(path, v.file) }) {
			p.t.Errorf("before the erasure, %s is not in %s, only in %q", v.place, v.file, files)
		}
	}
}

// wantErased checks that each value is gone, or that the status names every place that has it.
func (p *plantation) wantErased(e api.Erasure) {
	p.t.Helper()
	calls := p.must("GET", "/calls", "")
	for _, v := range p.values {
		files := p.filesWith(v)
		if len(v.stays) > 0 && len(files) == 0 {
			p.t.Errorf("%s was deleted, although somebody may want it", v.place)
		}
		allowed := slices.Concat(v.stays, p.anyStays)
		for _, path := range files {
			names := func(r api.Remainder) bool { return slices.Contains(allowed, r.Kind) && p.covers(r, path) }
			if !slices.ContainsFunc(e.Remains, names) {
				p.t.Errorf("%s is still in %s", v.place, path)
			}
		}
		if strings.Contains(calls, v.text) {
			p.t.Errorf("%s is still among the recent calls", v.place)
		}
	}
	if p.t.Failed() {
		p.t.Logf("the status is %+v", e)
	}
}

// covers reports whether a file belongs to a place that the status names.
func (p *plantation) covers(r api.Remainder, path string) bool {
	isIn := func(folder ...string) bool {
		return strings.HasPrefix(path, filepath.Join(folder...)+string(filepath.Separator))
	}
	return slices.ContainsFunc(p.nodes, func(m *member) bool {
		hasCopy := func(group string) bool { return slices.Contains(p.nodes[0].copies(group), m.cfg.Name) }
		switch r.Kind {
		case api.RemainsInBackups:
			return r.Node == m.cfg.Name && filepath.Dir(path) == r.Name
		case api.RemainsSetAside:
			hasLog := func() bool { return strings.HasPrefix(r.Name, "aside/") && m.HasLogOf(r.Name) }
			return r.Node == m.cfg.Name && (isIn(m.cfg.Data, r.Name) || isIn(m.cfg.Data, "raft") && hasLog())
		case api.RemainsInFork, api.RemainsInSharingGroup:
			return hasCopy(r.Name) && (isIn(m.CopyFolder(r.Name)) || isIn(m.cfg.Data, "raft"))
		}
		return hasCopy("bank") && isIn(m.CopyFolder("bank"))
	})
}
