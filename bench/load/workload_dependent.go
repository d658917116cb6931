package load

import (
	"encoding/json"
	"maps"
	"strings"
)

// dependentGenerator generates documents that depend on the answers to the documents before. The
// caller must pass each result to Answer before it calls Next again; nil stands for an abort.
type dependentGenerator interface {
	Next() string
	Answer(result []byte)
}

// dependentDocuments are the documents of such generators. They can't be made again, so they are
// kept.
type dependentDocuments struct {
	run    string
	batch  int // transactions in a request; each has a generator of its own
	begin  func(seed uint64, stem string) dependentGenerator
	seed   uint64
	states []generatorState // by worker; only that worker uses its own
}

// generatorState is the part of one worker.
type generatorState struct {
	generators []dependentGenerator
	made       int            // number of documents so far
	kept       map[int]string // by number: the multiples of stride, and the last documents
	stride     int
	commits    map[string]int // number of commits by procedure
}

// keptDocuments is the most documents that are kept for a worker. If there are more, only a sample
// of them can be sent again at the end.
const keptDocuments = 20_000

func newDependentDocuments(cfg *Options, begin func(seed uint64, stem string) dependentGenerator) *dependentDocuments {
	return &dependentDocuments{run: NewRun(), batch: cfg.Batch, begin: begin, seed: cfg.Seed, states: make([]generatorState, cfg.Connections)}
}

func (d *dependentDocuments) appendID(dst []byte, worker, number int) []byte {
	return appendNumbers(dst, d.run, worker, number)
}

func (d *dependentDocuments) appendDocument(dst []byte, worker, number int) []byte {
	t := &d.states[worker]
	if number >= t.made {
		t.made = number + 1
		t.keep(number, t.generator(d, worker, number).Next(), d.batch)
	}
	return appendWithID(dst, d.appendID(nil, worker, number), t.kept[number])
}

// generator returns the generator for a document. A request has one document of each generator.
func (t *generatorState) generator(d *dependentDocuments, worker, number int) dependentGenerator {
	if t.generators == nil {
		t.kept, t.stride, t.commits = map[int]string{}, 1, map[string]int{}
		for i := range d.batch {
			t.generators = append(t.generators, d.begin(hash(d.seed, worker, i), string(appendNumbers(nil, d.run, worker, i))))
		}
	}
	return t.generators[number%d.batch]
}

func (t *generatorState) keep(number int, document string, batch int) {
	t.kept[number] = document
	if len(t.kept) <= keptDocuments+2*batch {
		return
	}
	t.stride *= 2
	maps.DeleteFunc(t.kept, func(n int, _ string) bool { return n%t.stride != 0 && n <= number-batch })
}

// has reports whether a document can be sent again.
func (d *dependentDocuments) has(worker, number int) bool {
	_, ok := d.states[worker].kept[number]
	return ok
}

// heard passes a result to the generator that waits for it.
func (d *dependentDocuments) heard(worker, number int, outcome []byte, committed bool) {
	t := &d.states[worker]
	var o struct{ Result json.RawMessage }
	if committed {
		_, procedure, _ := strings.Cut(t.kept[number], `"procedure":"`)
		t.commits[strings.TrimSuffix(procedure, `"}`)]++
		// An outcome that isn't valid JSON was rejected before it came here.
		_ = json.Unmarshal(outcome, &o)
	}
	t.generator(d, worker, number).Answer(o.Result)
}

// commits returns the number of calls of a procedure that were acknowledged as committed.
func (d *dependentDocuments) commits(procedure string) (n int) {
	for i := range d.states {
		n += d.states[i].commits[procedure]
	}
	return n
}
