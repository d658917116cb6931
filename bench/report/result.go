package report

import (
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"time"

	"lockstep/txlog/outfile"
)

// Result has the measurements of one system, from one run or from several of the same kind.
type Result struct {
	System    string           `json:"system"` // with its version
	Kind      string           `json:"kind"`   // what was measured, such as "throughput" or "failover"
	Began     time.Time        `json:"began"`
	Settings  []Fact           `json:"settings"`
	Machine   []Fact           `json:"machine,omitempty"`
	Figures   []Figure         `json:"figures,omitempty"`  // none if a check failed
	Timeline  []Moment         `json:"timeline,omitempty"` // of the throughput
	Events    []Event          `json:"events,omitempty"`   // shown in the timeline
	Latency   []Percentile     `json:"latency,omitempty"`  // of all runs together
	Tables    []Table          `json:"tables,omitempty"`   // of events, with figures
	Errors    map[string]int64 `json:"errors,omitempty"`   // answers that were no outcome, by code
	Aborted   map[string]int64 `json:"aborted,omitempty"`  // aborted transactions, by code
	Processes []Process        `json:"processes,omitempty"`
	Notes     []string         `json:"notes,omitempty"` // remarks on the figures
	Checks    []Check          `json:"checks"`

	// Label is the name in a comparison; empty: System.
	Label string `json:"label,omitempty"`
}

// Fact is a setting or a property, as text.
type Fact struct {
	Name  string `json:"name"`
	Value string `json:"value"`
}

// Figure is a measured value. Results are compared by the figures of the same name.
type Figure struct {
	Name string `json:"name"`
	Unit string `json:"unit"`
	// Value is the value for all runs, usually their median.
	Value float64 `json:"value"`
	// Runs are the values of the single runs. A significance test needs several.
	Runs []float64 `json:"runs,omitempty"`
	// More: larger values are better.
	More bool `json:"more_is_better,omitempty"`
}

// GapName is the name of the figure whose runs are the gaps that clients saw after the faults. The
// page shows their distribution.
const GapName = "gap at a fault"

// Moment is the throughput at a time.
type Moment struct {
	At        float64 `json:"seconds"`
	PerSecond float64 `json:"per_second"`
}

// Event is something that happened during the run.
type Event struct {
	At    float64 `json:"seconds"`
	Until float64 `json:"until_seconds,omitempty"` // end of the recovery
	What  string  `json:"what"`
	Fault bool    `json:"fault,omitempty"` // an injected fault
}

// Table has a row for each event or fault of a run. A cell is a string or a float64.
type Table struct {
	Title   string   `json:"title"`
	Columns []string `json:"columns"`
	Rows    [][]any  `json:"rows"`
}

// Percentile is a point of the latency distribution.
type Percentile struct {
	Percent float64 `json:"percent"`
	Millis  float64 `json:"ms"`
}

// Process is what a process used of its machine.
type Process struct {
	Name    string  `json:"name"`
	Seconds float64 `json:"cpu_seconds"`
	Percent float64 `json:"cpu_percent"` // of the machine
	Memory  float64 `json:"memory_mb"`
}

// Check is the result of a check at the end of the run.
type Check struct {
	Name      string   `json:"name"`
	OK        bool     `json:"ok"`
	Detail    string   `json:"detail"`
	Anomalies []string `json:"anomalies,omitempty"`
}

// OK reports whether all checks passed. It is false if there are none: that proves nothing.
func (r *Result) OK() bool {
	for _, c := range r.Checks {
		if !c.OK {
			return false
		}
	}
	return len(r.Checks) > 0
}

// checked returns the result, without figures if a check failed.
func (r Result) checked() Result {
	if !r.OK() {
		r.Figures, r.Timeline, r.Latency, r.Events, r.Tables = nil, nil, nil, nil, nil
	}
	return r
}

// name returns the name in a comparison.
func (r *Result) name() string {
	if r.Label != "" {
		return r.Label
	}
	return r.System
}

func (r *Result) figure(name string) (Figure, bool) {
	for _, f := range r.Figures {
		if f.Name == name {
			return f, true
		}
	}
	return Figure{}, false
}

// The files that Save writes.
const (
	ResultFile = "result.json"
	PageFile   = "report.html"
)

// format is the version of the file format. A change that old readers would misread increases it.
const format = 1

type document struct {
	Format  int      `json:"format"`
	Results []Result `json:"results"`
}

// Save writes results and their page to a folder, which it creates.
func Save(folder string, results ...Result) error {
	checked := make([]Result, len(results))
	for i, r := range results {
		checked[i] = r.checked()
	}
	text, err := json.MarshalIndent(document{Format: format, Results: checked}, "", " ")
	if err != nil {
		return fmt.Errorf("writing %s: %w", ResultFile, err)
	}
	if err := write(folder, ResultFile, append(text, '\n')); err != nil {
		return err
	}
	return SavePage(folder, results...)
}

// SavePage writes only the page.
func SavePage(folder string, results ...Result) error {
	page, err := Page(results...)
	if err != nil {
		return err
	}
	return write(folder, PageFile, page)
}

func write(folder, name string, text []byte) error {
	if err := os.MkdirAll(folder, 0o755); err != nil {
		return fmt.Errorf("creating the report's folder: %w", err)
	}
	if err := outfile.Write(filepath.Join(folder, name), text, outfile.Public); err != nil {
		return fmt.Errorf("writing the report: %w", err)
	}
	return nil
}

// maxFileBytes is the largest file that is read. A long run's result has some hundred kilobytes.
const maxFileBytes = 64 << 20

// Load reads result files that Save wrote, or those in the given folders. If there are several, the
// results are labelled with the names of their files; if a file has the default name, with that of
// its folder.
func Load(paths ...string) ([]Result, error) {
	var all []Result
	for _, path := range paths {
		some, err := load(path)
		if err != nil {
			return nil, err
		}
		for i := range some {
			switch r := &some[i]; {
			case len(paths) == 1 || r.Label != "":
			case len(some) == 1:
				r.Label = nameOf(path)
			default:
				r.Label = nameOf(path) + ", " + r.System
			}
		}
		all = append(all, some...)
	}
	return all, nil
}

func load(path string) ([]Result, error) {
	info, err := os.Stat(path)
	if err == nil && info.IsDir() {
		path = filepath.Join(path, ResultFile)
		info, err = os.Stat(path)
	}
	if err == nil && info.Size() > maxFileBytes {
		err = errors.New("too large for a result")
	}
	if err != nil {
		return nil, fmt.Errorf("reading the result %s: %w", path, err)
	}
	text, err := os.ReadFile(path)
	if err != nil {
		return nil, fmt.Errorf("reading the result: %w", err)
	}
	var d document
	if err := json.Unmarshal(text, &d); err != nil {
		return nil, fmt.Errorf("%s is not a result of bench: %w", path, err)
	}
	if d.Format != format || len(d.Results) == 0 {
		return nil, fmt.Errorf("this version of bench can't read the result %s: give the %s that --out wrote", path, ResultFile)
	}
	return d.Results, nil
}

// nameOf returns the label for a file: bench/old/result.json is "old", new.json is "new".
func nameOf(path string) string {
	base := filepath.Base(path)
	if base == ResultFile {
		if full, err := filepath.Abs(path); err == nil {
			return filepath.Base(filepath.Dir(full))
		}
	}
	return strings.TrimSuffix(base, filepath.Ext(base))
}
