package engine_test

import (
	"encoding/json"
	"errors"
	"flag"
	"fmt"
	"maps"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/cockroachdb/pebble/v2/vfs"

	"lockstep/engine"
	"lockstep/engine/feed"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/timer"
	"lockstep/engine/topic"
	"lockstep/router/zones"
)

var mixSeeds = flag.Uint64("mix.seeds", 12, "how many histories TestSlowTheRulesHoldWhereFeaturesMeet makes")

// The rules that all features share.
const (
	ruleRights     = "a caller causes and sees no more on an indirect path than on the direct one"
	ruleDependants = "a schema change names what it breaks, and no reference passes to a namesake"
	rulePositions  = "a position or version means one state"
	rulePauses     = "holds and pauses cover everything"
	ruleOnce       = "a chosen id commits once, however late it comes again"
	ruleQuota      = "a group counts its size exactly, and doesn't grow once it is full"
)

// Callers use rows, topics, timers and files on every path, between schema changes, holds, barriers,
// restarts, recoveries and restores.
func TestSlowTheRulesHoldWhereFeaturesMeet(t *testing.T) {
	seeds := *mixSeeds
	if testing.Short() {
		seeds = 1
	}
	for seed := range seeds {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			for rule, first := range runMix(t, engine.NewestFormat, seed) {
				t.Errorf("%s: %s", rule, first)
			}
		})
	}
}

// Format 6 breaks each rule, and its logs must replay as they are. So it shows that the checks work.
func TestTheMixFindsABugForEachRule(t *testing.T) {
	found := map[string]string{}
	for seed := uint64(0); seed < 12 && len(found) < 4; seed++ {
		t.Run(fmt.Sprint(seed), func(t *testing.T) { maps.Copy(found, runMix(t, engine.FormatGuards-1, seed)) })
	}
	for _, rule := range []string{ruleRights, ruleDependants, rulePositions, rulePauses} {
		if t.Logf("%s: %s", rule, found[rule]); found[rule] == "" {
			t.Error("nothing was found")
		}
	}
}

var (
	billing  = topic.Ref{Topic: "q", Consumer: "billing"}
	filtered = topic.Ref{Topic: "q", Consumer: "filtered"}
)

// mix is one history.
type mix struct {
	*lab
	mixState
	rng    *rand.Rand
	step   int
	serial int               // ids of rows, calls and messages are never used twice
	broken map[string]string // by rule, the first case
	saved  *vfs.MemFS
	then   mixState // at the time of saved

	versions map[string]any  // the value of each table, key and _revision that was read
	offsets  map[uint64]any  // the message at each offset that was read
	matched  map[string]bool // the messages that the filtering consumer got
	leases   []topic.Delivery
}

// mixState is what goes back together with the group.
type mixState struct {
	schema, next mixSchema
	holds        []string
	barrier      string
	meantByRole  int          // the table that lost the role's name after the role was applied; 0: none
	calls        map[int]bool // the pending calls of a, and whether that name was retired since
	meant        map[int]int  // the procedure that each of these means
	expired      map[any]bool // the seats that were read as absent
	seats        []int
	paused       bool
	paid         []string // the chosen ids that have committed
}

func (s mixState) clone() mixState {
	s.holds, s.seats = slices.Clone(s.holds), slices.Clone(s.seats)
	s.paid = slices.Clone(s.paid)
	s.calls, s.meant, s.expired = maps.Clone(s.calls), maps.Clone(s.meant), maps.Clone(s.expired)
	return s
}

func runMix(t *testing.T, format uint32, seed uint64) map[string]string {
	first := mixSchema{tables: []mixObject{{identity: 1, name: "a"}}, procedures: []mixObject{{identity: 2, name: "a"}}, identities: 2, linked: format >= engine.FormatGuards}
	first.users = format >= engine.FormatUpkeep
	first.namedInSQL = format >= engine.FormatSafety
	m := &mix{
		lab: newLab(t, format, first.String()), rng: rand.New(rand.NewPCG(seed, 0)), broken: map[string]string{},
		mixState: mixState{schema: first, calls: map[int]bool{}, meant: map[int]int{}, expired: map[any]bool{}},
		versions: map[string]any{}, offsets: map[uint64]any{}, matched: map[string]bool{},
	}
	m.must(m.send("root", `{"steps": [{"insert": {"table": "own", "row": {"id": 0, "owner": "'root'", "text": "'secret'"}}}]}`))
	m.must(m.run("root", topic.PutConsumer(billing, topic.Config{LeaseMillis: 3000, Attempts: 1, DeadLetters: "dead"}, topic.From{})))
	m.must(m.run("root", topic.PutConsumer(filtered, topic.Config{Filter: "value.at == timestamp('2026-01-01T00:00:00Z')"}, topic.From{})))
	m.applyRole()
	m.save()
	actions := []func(){
		m.misuse, m.misuse, m.writeRow, m.writeRow, m.delayCall, m.appendMessage, m.appendMessage, m.consume, m.consume, m.useFile, m.keepSeat,
		m.changeSchema, m.changeSchema, m.changeSchema, m.changeSchema, m.endHold, m.endHold, m.passTime, m.passTime, m.rareEvent,
	}
	if first.linked {
		actions = append(actions, m.useReferences, m.useReferences, m.useReferences, m.useReferences, m.failOver)
	}
	if first.users {
		actions = append(actions, m.useMembership, m.useMembership, m.useMembership, m.useMembership)
	}
	if format >= engine.FormatTenants {
		actions = append(actions, m.bookRoom, m.bookRoom, m.erase)
	}
	if format >= engine.FormatSafety {
		actions = append(actions, m.payOnce, m.payOnce, m.fillUp)
	}
	for m.step = range 500 {
		before, barrier := m.contents(), m.barrier
		actions[m.rng.IntN(len(actions))]()
		if barrier != "" && m.barrier == barrier && m.contents() != before {
			m.fail(rulePauses, "during a barrier,\n%s became\n%s", before, m.contents())
		}
		m.check()
	}
	m.drain()
	return m.broken
}

func (m *mix) fail(rule, format string, args ...any) {
	if m.broken[rule] == "" {
		m.broken[rule] = fmt.Sprintf("step %d: ", m.step) + fmt.Sprintf(format, args...)
	}
}

func (m *mix) id() int {
	m.serial++
	return m.serial
}

func oneOf[T any](r *rand.Rand, all ...T) T { return all[r.IntN(len(all))] }

func (m *mix) applyRole() {
	m.grant("ann", `
read: [a]
write: [{table: own, when: "row.owner == caller.name"}]
call: [sign, relay, {procedure: soon, rows: {own: "row.owner == caller.name"}}, {procedure: clear, rows: {own: "row.owner == caller.name"}}]
emit: ["*"]
consume: [{topic: q, consumer: billing}]
files: {write: [ann/]}`)
	if m.schema.users {
		m.grant("member", memberRules)
		m.grant("guest", guestRules)
	}
	m.meantByRole = 0
}

// misuse lets a caller try what its role forbids, and what it permits.
func (m *mix) misuse() {
	call := oneOf(m.rng, `"wipe"`, `"relay"`, `"clear", "params": {"id": 0}`, fmt.Sprintf(`"sign", "params": {"id": %d, "who": "'ann'"}`, m.id()))
	if m.step%3 == 0 && m.schema.linked {
		call = `"soon"`
	}
	now := `{"procedure": ` + strings.ReplaceAll(call, "'", "") + `}`
	if m.step%2 == 0 && m.machine.Position().Format >= engine.FormatGuards {
		now = calling(call)
	}
	v := m.sendAnyhow("ann", "%s", oneOf(m.rng,
		now,
		fmt.Sprintf(`{"steps": [{"later": {"id": "'ann%d'", "in": "1s", "call": %s}}]}`, m.id(), call),
		fmt.Sprintf(`{"steps": [{"later": {"id": "'ann%d'", "in": "0s", "call": %s}}]}`, m.id(), call),
		oneOf(m.rng,
			`{"steps": [{"scan": {"table": "own", "as": "all"}}], "return": "all"}`,
			`{"steps": [{"upsert": {"table": "own", "row": {"id": 0, "owner": "'ann'", "text": "''"}}}]}`,
			`{"steps": [{"emit": {"topic": "$files", "value": "'forged'"}}]}`)))
	if strings.Contains(string(v.Outcome.Result)+v.Outcome.Message, "secret") {
		m.fail(ruleRights, "ann saw %+v", v.Outcome)
	}
	t := oneOf(m.rng, m.schema.tables...)
	if m.send("ann", `{"steps": [{"scan": {"table": "`+t.name+`", "as": "all"}}]}`).Outcome.Committed {
		if t != resolve(m.schema.tables, "a") || m.meantByRole != 0 && m.meantByRole != t.identity {
			m.fail(ruleDependants, "a role for the table %d reads %+v", m.meantByRole, t)
		}
	}
}

func (m *mix) writeRow() {
	m.sendAnyhow("root", `{"steps": [{"upsert": {"table": "%s", "row": {"id": %d, "n": %d}}}]}`, oneOf(m.rng, m.schema.tables...).name, m.rng.IntN(4), 100*m.id())
}

func (m *mix) delayCall() {
	p, id := resolve(m.schema.procedures, "a"), m.id()
	if p.name != "a" || p.version%2 == 1 {
		return
	}
	if m.send("root", fmt.Sprintf(`{"steps": [{"later": {"id": "'%d'", "in": "%ds", "call": "a", "params": {"id": %[1]d}}}]}`, id, m.rng.IntN(60))).Outcome.Committed {
		m.calls[id], m.meant[id] = false, p.identity
	}
}

func (m *mix) appendMessage() {
	if m.rng.IntN(2) == 0 {
		m.run("root", topic.Append("q", []topic.Draft{{Value: fmt.Appendf(nil, `{"at":"2026-01-01T00:00:00Z","id":%d}`, m.id())}}))
	} else {
		m.sendAnyhow("root", `{"steps": [{"emit": {"topic": "q", "value": "{'id': %d, 'at': timestamp('2026-01-01T00:00:00Z')}"}}]}`, m.id())
	}
}

// consume bills messages. A worker may be slower than its lease.
func (m *mix) consume() {
	switch m.rng.IntN(6) {
	case 0:
		m.discardDead()
		m.run("root", topic.Redrive(billing, 0))
	case 1:
		m.filter()
	default:
		if m.leases = append(m.leases, m.lease()...); len(m.leases) > 0 {
			d := m.leases[len(m.leases)-1]
			m.leases = m.leases[:len(m.leases)-1]
			var message struct{ ID int }
			if err := json.Unmarshal(d.Value, &message); err != nil {
				m.t.Fatal(err)
			}
			m.sendAnyhow("root", `{"procedure": "bill", "params": {"id": %d, "receipt": %q}}`, message.ID, d.Receipt)
		}
	}
}

func (m *mix) filter() int {
	got, _ := m.receive(filtered)
	if m.step%2 == 0 && m.machine.Position().Format >= engine.FormatGuards {
		return m.ackAndReceive(got)
	}
	for _, d := range got {
		m.matched[string(d.Value)] = true
		m.run("root", topic.Ack(filtered, []string{d.Receipt}))
	}
	return len(got)
}

// keepSeat takes a seat that expires, or prolongs the last one.
func (m *mix) keepSeat() {
	if len(m.seats) > 0 && m.rng.IntN(2) == 0 {
		m.sendAnyhow("root", `{"steps": [{"update": {"table": "seats", "key": [%d], "set": {"until": "tx.now + duration('20s')"}}}]}`, m.seats[len(m.seats)-1])
	} else if id := m.id(); m.send("root", fmt.Sprintf(`{"steps": [{"insert": {"table": "seats", "row": {"id": %d, "until": "tx.now + duration('3s')"}}}]}`, id)).Outcome.Committed {
		m.seats = append(m.seats, id)
	}
}

func (m *mix) passTime() {
	runs := func() (n int64) {
		r := m.view().Timers()
		for _, s := range r.Schedules() {
			n += s.Committed
		}
		return n + r.Summary().Made
	}
	before := runs()
	if m.wait(oneOf[int64](m.rng, 500, 4000)); m.paused && runs() != before {
		m.fail(rulePauses, "a timer ran in a restored group")
	}
}

func (m *mix) endHold() {
	if m.barrier != "" && m.rng.IntN(2) == 0 {
		m.decide(m.barrier, false)
		m.barrier = ""
	} else if len(m.holds) > 0 {
		m.decide(m.holds[0], m.rng.IntN(4) > 0)
		m.holds = m.holds[1:]
	}
}

// changeSchema begins a change or continues one. It compares what happens with the plan.
func (m *mix) changeSchema() {
	before := m.machine.Compiled()
	if m.machine.Change() == nil {
		if m.machine.Position().Format >= engine.FormatGuards { // moved lines must disturb nothing
			m.must(m.proposeStored(strings.Repeat("\n", int(m.index%5))+string(before.Doc.Canonical()), zones.Early))
		}
		m.next = m.schema.changed(m.rng)
	}
	plan := m.view().Rehearse([]byte(m.next.String()), before.Env(), 0, nil)
	if plan.Err != nil || plan.Problems != nil {
		m.t.Fatal(plan.Err, plan.Problems, m.next)
	}
	if m.machine.Change() == nil {
		m.propose(m.next.String())
	} else {
		m.advanceChange(2)
	}
	after := m.machine.Compiled()
	if after == before {
		return
	}
	m.view().Timers().EachCall(func(d *timer.Delayed) bool {
		_, _, was := before.Bind(&d.Call)
		_, _, is := after.Bind(&d.Call)
		if !d.Failed() && was == nil && is != nil && !slices.ContainsFunc(plan.Dependants, func(p schema.Dependant) bool { return p.Kind == schema.OnCalls && p.Name == d.Procedure }) {
			m.fail(ruleDependants, "the plan %+v lacks the call %s", plan.Dependants, d.ID)
		}
		return true
	})
	if m.next.jsonMessages && !m.schema.jsonMessages && !slices.ContainsFunc(plan.Dependants, func(p schema.Dependant) bool { return p.Name == "q/filtered" }) {
		m.fail(ruleDependants, "the plan %+v lacks the filter", plan.Dependants)
	}
	if lost := retiredBy(m.schema.tables, m.next.tables, "a"); m.meantByRole == 0 {
		m.meantByRole = lost
	}
	if retiredBy(m.schema.procedures, m.next.procedures, "a") != 0 {
		for id := range m.calls {
			m.calls[id] = true
		}
	}
	m.schema = m.next
}

func (m *mix) save() { m.saved, m.then = m.backup(), m.clone() }

func (m *mix) rareEvent() {
	switch m.rng.IntN(9) {
	case 0:
		m.applyRole()
	case 1:
		m.reopen(m.backup())
	case 2, 3:
		for _, attempt := range m.holds {
			m.decide(attempt, true)
		}
		if m.holds = nil; m.barrier != "" {
			return
		}
		if attempt, v := m.hold("root", ""); v.Outcome.Committed {
			m.barrier = attempt
		}
	case 4:
		m.save()
	case 5:
		m.paused = m.paused && !m.run("", timer.Resume("", false)).Outcome.Committed
	case 6:
		m.recoverFrom(m.saved)
		m.wentBack()
	case 7:
		m.restore(m.saved, true)
		m.then.holds, m.then.barrier, m.then.paused = nil, "", true
		m.wentBack()
	}
}

// wentBack follows the group to its saved state. A barrier that comes along is another one.
func (m *mix) wentBack() {
	if m.mixState = m.then.clone(); m.barrier != "" {
		m.decide(m.barrier, false)
		m.barrier = ""
	}
	m.applyRole()
	m.save()
}

// contents describes everything that a barrier keeps as it is.
func (m *mix) contents() string {
	if m.barrier == "" {
		return ""
	}
	v := m.view()
	all := []any{m.scan("signed"), m.scan("ran"), m.scan("bills"), m.scan(m.schema.tables[0].name), v.Files().Summary(), v.Timers().Summary().Pending}
	all = append(all, orFail(v.Erasures()))
	for _, t := range orFail(v.Topics().List()) {
		all = append(all, t.NextOffset)
	}
	for _, ref := range []topic.Ref{billing, filtered} {
		all = append(all, orFail(v.Topics().Consumer(ref)).Acknowledged)
	}
	return fmt.Sprint(all...)
}

// check reads the group as its users do.
func (m *mix) check() {
	m.checkReferences()
	if own := m.scan("own"); own[0]["text"] != "secret" {
		m.fail(ruleRights, "ann changed the row of root: %v", own)
	}
	for _, row := range m.scan("signed") {
		if row["claimed"] != row["seen"] {
			m.fail(ruleRights, "a call ran as another caller, or without its right: %v", row)
		}
	}
	for _, row := range m.scan("ran") {
		id := int(row["id"].(float64))
		if m.calls[id] && row["by"] != float64(m.meant[id]) {
			m.fail(ruleDependants, "a call of the procedure %d ran %v", m.meant[id], row)
		}
		delete(m.calls, id)
	}
	for _, t := range m.schema.tables {
		for _, row := range m.scan(t.name) {
			version := fmt.Sprint(row["id"], " of ", t.name, " at ", int64(row["_revision"].(float64)))
			if was, read := m.versions[version]; read && was != row["n"] {
				m.fail(rulePositions, "the row %s was %v and is %v", version, was, row["n"])
			}
			m.versions[version] = row["n"]
			m.checkValues(t, row)
		}
	}
	for _, message := range m.messages() {
		if was, read := m.offsets[message.Offset]; read && was != string(message.Value) {
			m.fail(rulePositions, "the offset %d had %s and has %s", message.Offset, was, message.Value)
		}
		m.offsets[message.Offset] = string(message.Value)
	}
	for _, row := range m.scan("bills") {
		if row["times"] != 1.0 {
			m.fail(rulePauses, "a message was billed twice: %v", row)
		}
	}
	for _, id := range m.seats[max(len(m.seats)-3, 0):] {
		absent := orFail(m.view().Row("seats", []string{fmt.Sprint(id)})).IsNull()
		if m.expired[id] && !absent {
			m.fail(rulePauses, "the seat %d had expired and is back", id)
		}
		m.expired[id] = absent
	}
}

// messages reads the whole topic by offset.
func (m *mix) messages() (all []topic.Message) {
	r := m.view().Topics()
	for offset := orFail(r.Offset("q", topic.From{})); ; offset = all[len(all)-1].Offset + 1 {
		more := orFail(r.Read("q", offset, 1000))
		if all = append(all, more...); len(more) == 0 {
			return all
		}
	}
}

// drain ends everything that is open, and checks what only shows at the end.
func (m *mix) drain() {
	for m.barrier != "" || len(m.holds) > 0 {
		m.endHold()
	}
	for i := 0; m.machine.Change() != nil; i++ {
		if m.changeSchema(); i > 100 {
			m.t.Fatalf("the change doesn't end: %+v", m.machine.Change())
		}
	}
	m.must(m.run("root", topic.PutConsumer(filtered, topic.Config{}, topic.From{})))
	for m.wait(60_000); m.filter() > 0; {
	}
	for _, message := range m.messages() {
		if !m.matched[string(message.Value)] {
			m.fail(ruleDependants, "the filter has skipped %s", message.Value)
		}
	}
	emitted, _, err := m.view().Emitted(0, 1<<20)
	if _, compacted := errors.AsType[*engine.CompactedError](err); err != nil && !compacted {
		m.t.Fatal(err)
	}
	for _, e := range emitted {
		if slices.ContainsFunc(e.Messages, func(x feed.Message) bool { return x.Topic == program.FilesTopic && string(x.Value) == `"forged"` }) {
			m.fail(ruleRights, "ann has forged a message about a file")
		}
	}
	m.check()
}
