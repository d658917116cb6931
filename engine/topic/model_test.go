package topic_test

import (
	"fmt"
	"math/rand/v2"
	"slices"
	"strconv"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/topic"
)

// job is an unfinished message of the model.
type job struct {
	value, key, receipt      string
	notBefore, leasedUntil   int64
	attempts, failures       int
	failed, returned, latest bool
}

// model is a naive consumer: a list that every request searches.
type model struct {
	*group
	topic.Config
	rng         *rand.Rand
	jobs        []*job
	receipts    []string
	sent        int
	acked, dead uint64
}

func (m *model) send() {
	var drafts []topic.Draft
	for range 1 + m.rng.IntN(3) {
		m.sent++
		d := topic.Draft{Key: []string{"", "a", "b", "c"}[m.rng.IntN(4)], Value: []byte(strconv.Itoa(m.sent)), DelayMillis: max(m.rng.Int64N(8000)-6000, 0)}
		if drafts = append(drafts, d); m.sent%7 != 0 {
			m.jobs = append(m.jobs, &job{value: string(d.Value), key: d.Key, notBefore: m.now + d.DelayMillis})
		}
	}
	m.do(topic.Append("jobs", drafts))
}

func (m *model) leased() (all []*job) {
	return slices.DeleteFunc(slices.Clone(m.jobs), func(j *job) bool { return j.leasedUntil == 0 })
}

func (m *model) receive() {
	var want []*job
	limit, seen := 1+m.rng.IntN(5), map[string]bool{}
	for _, j := range m.jobs {
		if len(want) == limit || m.Mode == topic.Ordered && (len(m.leased()) > 0 || j.notBefore > m.now) {
			break
		}
		if j.leasedUntil == 0 && j.notBefore <= m.now && !seen[j.key] {
			want = append(want, j)
		}
		seen[j.key] = j.key != "" && m.Mode == topic.Shared
	}
	if len(want) > 0 {
		same(m.t, "ready before", must(m.read().Ready(worker)), true)
	}
	got := m.group.receive(limit)
	if same(m.t, "messages", len(got), len(want)); len(got) == 0 {
		same(m.t, "ready after", must(m.read().Ready(worker)), false)
		return
	}
	for _, j := range m.jobs {
		j.latest = slices.Contains(want, j)
	}
	for i, j := range want {
		j.attempts++
		j.receipt, j.leasedUntil, j.failed, j.returned = got[i].Receipt, m.now+m.LeaseMillis, false, false
		same(m.t, "delivery", []any{string(got[i].Value), got[i].Key, got[i].Attempt}, []any{j.value, j.key, j.attempts})
	}
	m.receipts = append(m.receipts, receipts(got)...)
}

func (m *model) fail(i int, notBefore int64) {
	j := m.jobs[i]
	if j.leasedUntil > 0 && !j.failed {
		j.failed, j.failures = true, j.failures+1
	}
	if j.leasedUntil > 0 && m.Mode == topic.Ordered {
		for _, later := range m.jobs[i:] {
			later.leasedUntil = 0
		}
	}
	if j.leasedUntil, j.notBefore = 0, notBefore; j.failures == m.Attempts {
		m.jobs, m.dead = slices.Delete(m.jobs, i, i+1), m.dead+1
	}
}

// settle uses a recent receipt, which may be stale.
func (m *model) settle() {
	list := []string{m.receipts[max(len(m.receipts)-1-m.rng.IntN(6), 0)]}
	i := slices.IndexFunc(m.jobs, func(j *job) bool { return j.receipt == list[0] })
	op, held := topic.Ack(worker, list), i >= 0
	switch m.rng.IntN(5) {
	case 0:
		after := m.rng.Int64N(2) * 900
		if op = topic.Retry(worker, list, after, ""); held {
			m.jobs[i].returned = true
			m.fail(i, m.now+after)
		}
	case 1:
		op = topic.Extend(worker, list, 0)
		if held = held && !m.jobs[i].returned && (m.Mode == topic.Shared || m.jobs[i].latest); held {
			m.jobs[i].leasedUntil = m.now + m.LeaseMillis
		}
	default:
		if held {
			m.jobs, m.acked = slices.Delete(m.jobs, i, i+1), m.acked+1
		}
	}
	same(m.t, "held", result[topic.Settled](m.group, op).Count == 1, held)
}

func (m *model) wait() {
	m.pass(m.rng.Int64N(2000))
	byExpiry := m.leased()
	slices.SortStableFunc(byExpiry, func(a, b *job) int { return int(a.leasedUntil - b.leasedUntil) })
	for _, j := range byExpiry {
		if j.leasedUntil > 0 && j.leasedUntil <= m.now {
			m.fail(slices.Index(m.jobs, j), 0)
		}
	}
}

func TestConsumersAgreeWithAModel(t *testing.T) {
	for seed := range uint64(12) {
		t.Run(fmt.Sprint(seed), func(t *testing.T) {
			m := &model{
				group: newGroup(t, "jobs: {value: int, retain: {age: 2s}}"), rng: rand.New(rand.NewPCG(seed, 1)), receipts: []string{"nonsense"},
				Config: topic.Config{Mode: []string{topic.Shared, topic.Ordered}[seed%2], LeaseMillis: 1500, Attempts: 2, Filter: "value % 7 != 0"},
			}
			m.consume(m.Config)
			actions := []func(){m.send, m.wait, m.receive, m.receive, m.settle, m.settle, m.settle, m.settle}
			for i := 0; i < 800 || len(m.jobs) > 0; i++ {
				if i == 800 {
					actions = actions[1:]
				}
				actions[m.rng.IntN(len(actions))]()
				s := m.status()
				same(t, "leased, acknowledged, dead", []uint64{s.Leased, s.Acknowledged, s.Dead}, []uint64{uint64(len(m.leased())), m.acked, m.dead})
			}
			m.receive()
			m.pass(hour)
			same(t, "records: header, names, consumer and the dead", m.records(), 3+int(m.dead))
			m.replayWithRestarts()
		})
	}
}

// replayWithRestarts checks that commits, restarts and cores don't affect the state.
func (m *model) replayWithRestarts() {
	d, opt := newDisk(m.t), engine.Options{Env: m.env, Cores: engine.Cores{Many: 2, From: 1, Always: true}}
	other := must(engine.Open(d, opt))
	for at := uint64(0); at < uint64(len(m.log)); at = other.Position().Index {
		check(other.Apply(entry.Raw{Index: at + 1, Cmd: m.log[at]}))
		switch n := m.rng.IntN(100); {
		case at < 2 || n < 2:
			must(other.Commit())
		case n < 4:
			must(other.CommitAsync())
		case n == 4:
			check(other.Wait())
			other = must(engine.Open(d, opt))
		}
	}
	must(other.Commit())
	same(m.t, "position", other.Position(), m.Position())
	same(m.t, "content", must(engine.ContentDigest(nil, d)), must(engine.ContentDigest(nil, m.disk)))
}
