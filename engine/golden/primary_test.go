package golden

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"testing"

	"lockstep/engine"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// beginMillis is the time of the first entry.
const beginMillis = 1_790_000_000_000

// primary orders and executes transactions like a group's primary. There are gaps in the
// log, clocks that jump, repeated transactions, reused ids, transactions typed against
// another schema, and damaged entries.
type primary struct {
	*replica
	rng      *rand.Rand
	report   *report
	log      []logged
	index    uint64
	sequence uint64
	counter  uint64
	points   uint64
	epoch    uint64
	now      int64
	pace     int // maximum number of milliseconds between two entries
	sent     []entry.Item
	deferred []entry.Item
}

func newPrimary(t testing.TB, seed uint64, pace int) *primary {
	return &primary{
		replica: newReplica(t), rng: rand.New(rand.NewPCG(seed, 7)), report: newReport(), now: beginMillis, pace: pace,
	}
}

// order logs a command and returns its replies.
func (p *primary) order(cmd []byte) []outcome.Reply {
	p.index += 1 + uint64(p.rng.IntN(3))
	e := logged{Raw: entry.Raw{Index: p.index, Cmd: cmd}}
	done := p.applied(e.Raw)
	p.log = append(p.log, e)
	if len(done) == 0 {
		return nil
	}
	p.report.add(done[0])
	return done[0].Replies
}

func (p *primary) origin() entry.Origin {
	p.sequence++
	p.now += int64(p.rng.IntN(p.pace + 1))
	if p.rng.IntN(100) == 0 {
		p.now -= int64(p.rng.IntN(50)) // a clock that was set back, or that of another primary
	}
	return entry.Origin{Proposer: session, Sequence: p.sequence}
}

// schema applies a document. If existing rows must be checked, there are other
// transactions between the steps. It returns true if the document is now the schema.
func (p *primary) schema(text string, meanwhile func()) bool {
	doc, problems := schema.Parse([]byte(text))
	if problems != nil {
		p.t.Fatal(problems)
	}
	return p.change(doc, doc.Canonical(), meanwhile)
}

// change is schema for a document in the form that the log gets.
func (p *primary) change(doc *schema.Document, logged []byte, meanwhile func()) bool {
	for _, v := range p.order(entry.Encode(&entry.Schema{Origin: p.origin(), TimeMillis: p.now, Document: logged})) {
		if !v.Outcome.Committed {
			p.t.Fatal(v.Outcome.Message)
		}
	}
	p.completeChange(meanwhile)
	return string(p.Compiled().Doc.Canonical()) == string(doc.Canonical())
}

// completeChange orders the steps of the change in progress, and calls meanwhile between them.
func (p *primary) completeChange(meanwhile func()) {
	for {
		now, _ := p.Change()
		if now == nil {
			return
		}
		if now.Phase != engine.PhaseBuilding {
			p.order(entry.Encode(&entry.Finish{Origin: p.origin(), TimeMillis: p.now, Change: now.ID}))
			continue
		}
		p.order(entry.Encode(&entry.Backfill{Origin: p.origin(), TimeMillis: p.now, Change: now.ID, Step: now.Step, Rows: 5}))
		meanwhile()
	}
}

// checkpoint orders a checkpoint.
func (p *primary) checkpoint() {
	p.points++
	c := entry.Checkpoint{Origin: p.origin(), TimeMillis: p.now, ID: p.points, Contents: entry.ContentsAsked}
	p.order(entry.Encode(&c))
	e := &p.log[len(p.log)-1]
	e.checkpoint, e.millis = c.ID, p.Position().NowMillis
	e.digests, p.report.checkpoints[c.ID] = p.digestLine(c.ID)
}

// assign assigns a task to a node, with the next epoch or a wrong one.
func (p *primary) assign(task string, holder uint64) {
	epoch := p.epoch + 1
	if p.rng.IntN(4) == 0 {
		epoch += uint64(p.rng.IntN(3))
	}
	for _, v := range p.order(entry.Encode(&entry.Assign{Origin: p.origin(), TimeMillis: p.now, Task: task, Holder: holder, Epoch: epoch, Reason: entry.Reason(1 + epoch%4), Text: "as the kitchen wants it"})) {
		if v.Outcome.Committed {
			p.epoch = epoch
		}
	}
}

// item types a document.
func (p *primary) item(doc string) entry.Item {
	typed, refusal := program.ParseTransaction([]byte(doc), p.Compiled())
	if refusal != nil {
		p.t.Fatalf("%.600s\n%v", doc, refusal)
	}
	fingerprint, err := value.Fingerprint([]byte(doc))
	p.must(err)
	it := entry.Item{Fingerprint: fingerprint, Proc: int32(typed.Proc), Params: typed.Params, Source: typed.Source}
	// Parsers reuse their buffers.
	it.Params, it.Source = bytes.Clone(it.Params), bytes.Clone(it.Source)
	p.counter += 1 + uint64(p.rng.IntN(2))
	if p.rng.IntN(2000) == 0 {
		p.counter += 2 * outcome.WindowSize // older ids are then outside of the window
	}
	it.ID = entry.ID{Session: session + uint64(p.rng.IntN(3)), Counter: p.counter}
	if p.rng.IntN(4) == 0 {
		it.ID = entry.ID{Key: fmt.Sprintf("key-%d", p.counter)}
	}
	return it
}

// send orders documents in one entry and returns the outcome of the first one.
func (p *primary) send(docs ...string) outcome.Outcome {
	b := entry.Batch{Origin: p.origin(), TimeMillis: p.now, SchemaVersion: p.Compiled().Version}
	for i := range b.Seed {
		b.Seed[i] = byte(p.rng.Uint32())
	}
	fresh := len(p.deferred)
	b.Items, p.deferred = append(b.Items, p.deferred...), nil
	for _, doc := range docs {
		b.Items = append(b.Items, p.item(doc))
	}
	if p.rng.IntN(8) == 0 && len(p.sent) > 0 {
		b.Items = append(b.Items, p.again())
	}
	p.sent = append(p.sent, b.Items...)
	replies := p.order(entry.AppendBatch(nil, &b))
	if len(replies) != len(b.Items) {
		p.t.Fatalf("%d replies of %d items", len(replies), len(b.Items))
	}
	for i, v := range replies {
		if v.Kind == outcome.Deferred {
			p.deferred = append(p.deferred, b.Items[i])
		}
	}
	p.disturb(b)
	if len(docs) == 0 {
		return outcome.Outcome{}
	}
	return replies[fresh].Outcome
}

// again repeats an earlier item, sometimes with another document.
func (p *primary) again() entry.Item {
	it := p.sent[p.rng.IntN(len(p.sent))]
	if p.rng.IntN(4) == 0 {
		it.Fingerprint[0]++
	}
	return it
}

// disturb occasionally logs an entry without effect: typed against another schema,
// damaged, or empty.
func (p *primary) disturb(b entry.Batch) {
	switch p.rng.IntN(400) {
	case 0:
		b.Origin = p.origin()
		b.SchemaVersion++
		b.Items = []entry.Item{p.item(`{"steps": [], "return": "1"}`)}
		p.order(entry.AppendBatch(nil, &b))
	case 1:
		cmd := entry.AppendBatch(nil, &b)
		p.order(cmd[:len(cmd)-1-p.rng.IntN(len(cmd)/2)])
	case 2:
		p.order(nil)
	}
}
