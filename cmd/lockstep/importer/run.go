package importer

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"sync"
	"time"

	"lockstep/router/client"
)

const firstBatchRows = 500

// Client is the part of client.Client that an import uses.
type Client interface {
	Import(ctx context.Context, group string, b *client.ImportBatch) (*client.ImportResult, error)
	Imports(ctx context.Context, group, table string) ([]client.ImportProgress, error)
	Sequences(ctx context.Context, group, table string) (map[string]int64, error)
	Partitions(ctx context.Context, group string) (json.RawMessage, error)
}

// Options describe the import into one table. Several tables may share an ID.
type Options struct {
	Group, Table, ID string
	Existing         string // "", skip or update
	DryRun           bool
	Matcher          *Matcher // knows the table's key and defaults; without it, neither is watched
	// Counters are those of the source's sequences, by column. The table's own rise to them.
	Counters map[string]int64
	// Unwritten, if set, is shared by the tables of a dry run.
	Unwritten *Unwritten
	// Postponed names the references that a dry run leaves to Unwritten.Dangling.
	Postponed []string
	// Resume continues at the recorded position. There must be one, unless MayStart is set.
	Resume, MayStart bool
	// Rejects names the file for rejected rows, which starts with Header. Without one, the first
	// rejected row stops the import.
	Rejects string
	Header  []byte
	// Patience is how long a running import waits for servers that refuse connections.
	Patience time.Duration
	// Highest returns the highest value of a column, or 0. It is called if the import numbers the rows.
	Highest func(ctx context.Context, column string) (int64, error)
	// Interrupt, if set, makes a blocked Source.Next return. Run calls it at its end.
	Interrupt func()

	Notify   func(text string) // required
	Progress func(Progress)    // required
}

// Progress is the state of a running import.
type Progress struct {
	Records   int64
	Share     float64 // 0: unknown
	Comparing bool    // the records were imported earlier
	WaitsFor  string  // the node of a copy that is behind
}

// Report is the result of an import. The counts include its earlier runs.
type Report struct {
	ID     string `json:"id,omitempty"`
	Table  string `json:"table"`
	DryRun bool   `json:"dry_run,omitempty"`
	Done   bool   `json:"done"`
	Held   string `json:"held,omitempty"` // in a dry run: why the import would have to wait
	// Records is the position: the sum of the counts.
	Records int64 `json:"records"`
	client.ImportCounts
	Rejected int64 `json:"rejected"`
	// Repeated counts the updated or skipped rows whose key an earlier row of the input has.
	Repeated   int64             `json:"repeated,omitempty"`
	Rejections []*Rejection      `json:"first_rejections,omitempty"` // of this run
	Rows       []json.RawMessage `json:"first_rows,omitempty"`       // of a dry run
	Revision   uint64            `json:"revision,omitempty"`         // of this run's last batch
}

// note is stored with the position.
type note struct {
	Hash     uint64  `json:"hash,string"`
	Existing string  `json:"existing,omitempty"`
	Rejects  rejects `json:"rejects,omitzero"`
	// Dialects is missing in the notes of releases that detected no escapes, quotes or markers for null.
	Dialects bool `json:"dialects,omitempty"`
	// Sorted is the number of the record, from 1, at which sortRest began; 0: never.
	Sorted int64 `json:"sorted,omitempty"`
}

const earlierReading = "An earlier release began it, and may have read the input differently. For CSV and TSV, " +
	"--escapes none --quotes double --null '' --header yes restore its reading. If the rows still differ, resume with that release, " +
	"or start a new import with --upsert if the rows have keys"

type job struct {
	Options
	client  Client
	columns []string
	queue   *queue
	report  Report
	note    note
	share   float64
	size    batchSize
	copies  copies
	numbers numbering
	keys    *keyWatch
	links   *links // nil without a Matcher
	dry     *dryRun
	sorted  *sorted
	reading sync.WaitGroup
	rows    []byte // reused for each batch
}

// Run imports the source. After an error, the report says how far it got; it is nil if the import
// couldn't start or resume. A row that stops the import is a *Rejection.
func Run(ctx context.Context, cl Client, s Source, o Options) (*Report, error) {
	j := &job{
		Options: o, client: cl, columns: s.Columns(), queue: newQueue(),
		report: Report{ID: o.ID, Table: o.Table, DryRun: o.DryRun},
		size:   batchSize{rows: firstBatchRows, ceiling: client.MaxImportRows},
		copies: copies{stuck: map[string]uint64{}},
	}
	var err error
	if j.keys, err = newKeyWatch(o.Matcher, j.columns); err != nil {
		return nil, err
	}
	defer j.keys.seen.close()
	if j.links, err = newLinks(o.Matcher, j.columns); err != nil {
		return nil, err
	}
	if j.dry, err = newDryRun(ctx, j); err != nil {
		return nil, err
	}
	ctx, cancel := context.WithCancel(ctx)
	q := j.queue
	j.reading.Go(func() { q.fill(ctx, s) })
	defer func() {
		if cancel(); o.Interrupt != nil {
			o.Interrupt()
		}
		if j.reading.Wait(); j.sorted != nil {
			j.sorted.file.Discard()
		}
	}()
	if o.Resume {
		if err := j.resume(ctx); err != nil {
			return nil, err
		}
	}
	if !j.report.Done {
		if err := j.startNumbering(ctx); err != nil {
			return nil, err
		}
		if err := j.begin(ctx); err != nil {
			return nil, err
		}
	}
	err = j.importRest(ctx)
	j.reportRepeats(ctx)
	return &j.report, err
}

// begin records the import and its file of rejected rows before anything else is written.
func (j *job) begin(ctx context.Context) error {
	j.note.Existing, j.note.Dialects = j.Existing, true
	if j.DryRun {
		return nil
	}
	if j.Rejects != "" {
		if err := j.note.Rejects.use(j.Rejects, j.Notify); err != nil {
			return fmt.Errorf("--rejects: %w", err)
		}
	}
	_, err := j.send(ctx, &batch{}, j.note, false)
	return err
}

func (j *job) importRest(ctx context.Context) error {
	var b batch
	for !j.report.Done {
		j.nextBatch(ctx, &b)
		if err := j.settle(ctx, &b); err == errUnsorted {
			if j.note.Sorted = j.report.Records + 1; !j.DryRun {
				j.Notify("a row lacks its parent in " + j.Table + ", so the rest of the input is read to its end, and then imported parents first")
			}
			if err := j.sortRest(ctx, j.note.Hash); err != nil {
				return err
			}
			continue
		} else if err != nil {
			return err
		}
		j.queue.drop(len(b.items))
		if b.end == nil && !j.DryRun {
			j.awaitCopies(ctx)
		}
		j.Progress(Progress{Records: j.report.Records, Share: j.share})
		if b.end != nil && !b.last() {
			return b.end
		}
		if b.last() && j.Rejects != "" && !j.DryRun {
			return j.note.Rejects.trim()
		}
	}
	return nil
}

// resume passes over the records before the recorded position, if they are unchanged.
func (j *job) resume(ctx context.Context) error {
	list, err := j.client.Imports(ctx, j.Group, j.Table)
	if err != nil {
		return err
	}
	i := slices.IndexFunc(list, func(p client.ImportProgress) bool { return p.ID == j.ID })
	if i < 0 && j.MayStart {
		return nil
	} else if i < 0 {
		return fmt.Errorf("you have no import %q into %s; see lockstep import %s %s --list; a group forgets all but 1,000 imports, "+
			"so look for its rows, and only if they are missing leave out --resume", j.ID, j.Table, j.Group, j.Table)
	}
	p := list[i]
	if json.Unmarshal([]byte(p.Note), &j.note) != nil {
		return fmt.Errorf("another program started import %s: resume it with that program", j.ID)
	}
	j.report.Records, j.report.ImportCounts, j.report.Rejected, j.report.Done = p.Position, p.ImportCounts, Rejected(p), p.Done
	// The choice is still open if the import has made none, and no row can have needed it.
	if j.note.Existing != j.Existing && (j.note.Existing != "" || j.report.Rejected > 0) {
		flags := map[string]string{"": "without --upsert and --skip-existing", "skip": "with --skip-existing", "update": "with --upsert"}
		return fmt.Errorf("import %s ran %s: resume it the same way", j.ID, flags[j.note.Existing])
	}
	if err := j.compare(ctx); err != nil || !p.Done {
		return err
	}
	if more, end := j.queue.peek(ctx, nil, 1); len(more) > 0 {
		j.Notify(fmt.Sprintf("the earlier input was shorter: continuing with the new rows from line %d on", more[0].Line))
		j.report.Done = false
		return nil
	} else if !errors.Is(end, io.EOF) {
		return end
	}
	j.Notify(fmt.Sprintf("nothing to do: the import into %s is finished", j.Table))
	return nil
}

func (j *job) compare(ctx context.Context) error {
	var items []item
	var last item
	for seen, position := int64(0), j.report.Records; ; {
		until := position
		if before := j.note.Sorted - 1; seen < before {
			until = before
		} else if seen == before && j.links != nil {
			if err := j.sortRest(ctx, last.hash); err != nil {
				return err
			}
		}
		if seen >= position {
			return nil
		}
		var end error
		items, end = j.queue.peek(ctx, items[:0], int(min(until-seen, client.MaxImportRows)))
		if len(items) == 0 && errors.Is(end, io.EOF) {
			return fmt.Errorf("the input ends after row %d, but import %s has reached row %d: resume with the whole input", seen, j.ID, position)
		} else if len(items) == 0 {
			return end
		}
		last = items[len(items)-1]
		if seen += int64(len(items)); seen == position && last.hash != j.note.Hash {
			advice := "use the same input and options, and change only later rows"
			if !j.note.Dialects {
				advice += ". " + earlierReading
			}
			if j.report.Done {
				advice += fmt.Sprintf(". If the earlier input broke off inside line %d, that row may be stored incomplete: check it, and start a new import with --upsert", last.Line)
			}
			return fmt.Errorf("the rows up to line %d differ from those that import %s has read: %s", last.Line, j.ID, advice)
		}
		j.watchKeys(items, 0)
		j.queue.drop(len(items))
		j.Progress(Progress{Records: seen, Share: last.Share, Comparing: true})
	}
}

// Rejected returns how many records an import has rejected.
func Rejected(p client.ImportProgress) int64 { return p.Position - p.Inserted - p.Updated - p.Skipped }
