package coordinator

import (
	"errors"
	"maps"
	"reflect"
	"slices"
	"strings"
	"testing"

	"lockstep/engine/across/participant"
	"lockstep/engine/entry"
	"lockstep/engine/outcome"
	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/value"
)

// memory is a Host.
type memory struct {
	records     map[string][]byte
	outcomes    map[entry.ID]outcome.Outcome
	now         int64
	incarnation uint64
	applied     bool
}

func (m *memory) Get(key []byte) ([]byte, error) { return m.records[string(key)], nil }
func (m *memory) Set(key, record []byte)         { m.records[string(key)] = record }
func (m *memory) Retain(o outcome.Outcome)       { m.outcomes[o.ID] = o }
func (m *memory) MarkUsed(entry.ID)              {}
func (m *memory) IsUsed(entry.ID) (bool, error)  { return false, nil }
func (m *memory) Now() (int64, uint64)           { return m.now, m.incarnation }

func (m *memory) Scan(prefix, _ []byte, visit func(key, record []byte) bool) error {
	for _, key := range slices.Sorted(maps.Keys(m.records)) {
		if m.records[key] != nil && strings.HasPrefix(key, string(prefix)) && !visit([]byte(key), m.records[key]) {
			break
		}
	}
	return nil
}

func (m *memory) Outcome(id entry.ID) (outcome.Outcome, bool, error) {
	o, ok := m.outcomes[id]
	return o, ok, nil
}

func (m *memory) Decide(d participant.Decide) (participant.Decided, error) {
	m.applied = m.applied || d.Commit
	return participant.Decided{Revision: 9}, nil
}

// Run ends as the part's token says.
func (m *memory) Run(part *participant.Prepare) (Ran, error) {
	switch part.Token {
	case "held":
		return Ran{}, refuse(outcome.CodeHeld)
	case "failed":
		return Ran{Abort: &program.Abort{Code: "no_funds"}}, nil
	case "large":
		return Ran{Result: value.OfString(strings.Repeat("x", MaxRecordBytes))}, nil
	}
	return Ran{Revision: 9}, nil
}

func (m *memory) Confirm(*participant.Prepare, []byte) { m.applied = true }

func example() *Record {
	eu := Group{"eu", 2}
	return &Record{
		ID: entry.ID{Key: "order-7"}, Attempt: "first", Coordinator: eu, Revision: 4,
		Parts: []Part{{Group: eu, As: "paid", Document: []byte("{}"), Result: []byte("30")}, {Group: Group{"us", 3}}},
	}
}

// step runs VERB or VERB/VARIANT on a freshly loaded Coordinator, and returns the code of a refusal.
func (m *memory) step(t *testing.T, step string) string {
	var c Coordinator
	if err := c.Load(m, 1); err != nil {
		t.Fatal(err)
	}
	verb, variant, _ := strings.Cut(step, "/")
	r, incarnation := example(), m.incarnation
	switch variant {
	case "second":
		r.Attempt, r.Revision = "second", 5
	case "other":
		r.Fingerprint[0]++
	case "named":
		r.ID.Caller = "shop"
	case "failed":
		r.Failure = &Failure{Code: "no_funds"}
	case "unaware":
		incarnation--
	}
	switch verb {
	case "wait":
		m.now += PrepareMillis
	case "rewind":
		m.now -= MaxHoldMillis
	case "recover":
		m.incarnation++
	case "detach":
		c.Detach()
	case "finish":
		c.finish(record.AppendNumbers(record.AppendTexts(nil, r.ID.Key, r.ID.Caller, r.Attempt), uint64(2), 9, 12))
	default:
		shape := value.NewShape("params", []string{"hold", "incarnation", "record"})
		params := []value.Value{value.OfInt(2 * PrepareMillis), value.OfUint(incarnation), value.OfBytes(string(r.Encode()))}
		if verb == "conclude" {
			r.Incarnation, r.Failure = incarnation, nil
			shape = value.NewShape("params", []string{"request"})
			params = []value.Value{value.OfBytes(string(participant.Encode(&participant.Prepare{Token: variant, Note: r.Encode()})))}
		}
		_, err := c.Run("coordinator."+verb, value.OfObject(shape, params))
		if abort, ok := errors.AsType[*program.Abort](err); ok {
			return abort.Code
		} else if err != nil {
			t.Fatal(err)
		}
	}
	return ""
}

func TestHistories(t *testing.T) {
	for _, c := range []struct{ steps, want string }{
		{"begin finish expire:stale", "preparing"},
		{"begin commit abort:stale abort/failed:stale wait expire:stale finish/second", "committed"},
		{"begin commit finish finish abort:stale begin/second:id_taken begin/other:id_reused", "committed finished"},
		{"begin begin/second:id_taken begin/named:id_taken begin/other:id_reused commit/second:stale", "preparing"},
		{"begin abort/failed commit:stale finish", "aborted no_funds finished"},
		{"begin abort commit:stale", ""},
		{"begin wait commit:stale hold:stale expire", ""},
		{"begin rewind expire", ""},
		{"abort begin:stale begin/second commit:stale", "preparing"},
		{"begin hold abort:stale wait expire:stale commit", "committed"},
		{"begin hold wait wait commit:stale expire", "aborted hold_expired"},
		{"begin recover abort/unaware:stale wait expire/unaware:stale adopt", "committed"},
		{"recover begin/second adopt commit/second:stale adopt:id_taken", "committed"},
		{"begin hold detach", ""},
		{"conclude abort:stale conclude/second:id_taken conclude/other:id_reused begin/second:id_taken", "committed"},
		{"conclude finish abort:stale conclude/named:id_taken", "committed finished"},
		{"conclude/failed conclude/second:id_taken commit:stale", "aborted no_funds"},
		{"conclude/held:row_held conclude/large:record_too_large begin", "preparing"},
		{"begin/second conclude:id_taken", "preparing"},
		{"abort conclude:stale conclude/second", "committed"},
		{"recover conclude/unaware:stale", ""},
		{"conclude detach", "committed finished"},
		{"begin commit detach", "committed finished"},
	} {
		m := &memory{records: map[string][]byte{}, outcomes: map[entry.ID]outcome.Outcome{}, now: 1e12}
		for word := range strings.FieldsSeq(c.steps) {
			step, want, _ := strings.Cut(word, ":")
			if got := m.step(t, step); got != want {
				t.Errorf("%s: %s gave %q", c.steps, word, got)
			}
		}
		r, err := Reader{m, 1}.Find(example().ID)
		if got := describe(r); err != nil || got != c.want || m.applied != strings.HasPrefix(got, "committed") {
			t.Errorf("%s: got %q, applied %v, error %v; want %q", c.steps, got, m.applied, err, c.want)
		}
	}
}

func describe(r *Record) string {
	if r == nil {
		return ""
	}
	text := r.Status.String()
	if r.Failure != nil {
		text += " " + r.Failure.Code
	}
	if r.Finished {
		text += " finished"
	}
	return text
}

func FuzzDecode(f *testing.F) {
	r := example()
	r.Status, r.Failure = Aborted, &Failure{Part: 1, Code: "no_funds", Step: "steps[0]", Message: "too little"}
	if got, err := Decode(r.Encode()); err != nil || !reflect.DeepEqual(got, r) {
		f.Fatalf("got %+v, %v; want %+v", got, err, r)
	}
	for n := range r.Encode() {
		f.Add(r.Encode()[:n+1])
	}
	f.Fuzz(func(t *testing.T, raw []byte) {
		r, err := Decode(raw)
		if err != nil {
			return
		}
		if again, err := Decode(r.Encode()); err != nil || !reflect.DeepEqual(again, r) || len(r.Encode()) > r.Size() {
			t.Fatalf("got %+v, %v; want %+v", again, err, r)
		}
	})
}
