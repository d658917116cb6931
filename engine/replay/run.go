package replay

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"math"

	"lockstep/engine/entry"
	"lockstep/engine/lang"
	"lockstep/engine/outcome"
	"lockstep/engine/recording"
	"lockstep/engine/schema"
	"lockstep/engine/store"
)

// Limits of a replay, which runs next to other programs on somebody's machine.
const (
	// cacheBytes is the size of a replay's block cache, including memtables.
	cacheBytes = 256 << 20
	// applyBytes and applyEntries limit the entries between two commits.
	applyBytes   = 1 << 20
	applyEntries = 256
)

// Options configures a replay.
type Options struct {
	// Dir is an empty directory for the stores. The caller removes it.
	Dir string
	// Env has the supported language versions.
	Env *lang.Env
	// Progress is updated during the replay; nil: not needed.
	Progress *Progress

	// Schema, if not nil, is the document to be rehearsed.
	Schema []byte
	// SchemaFile names it in errors; may be empty.
	SchemaFile string
	// Zones gives it the rules of its time zones, as zones.Attach does; nil: it declares none.
	Zones func(doc, present *schema.Document) (*schema.Document, []schema.Problem)
	// At is the last revision before the new schema is activated. Later transactions are
	// executed with both schemas. If it is before the start of the recording, that
	// counts.
	At uint64
	// FromMillis, if not 0, replaces At: the new schema is activated at the first entry
	// with this or a later timestamp.
	FromMillis int64
	// Examples is the number of examples for each kind of difference.
	Examples int
}

type run struct {
	opt    Options
	file   *recording.Reader
	report Report
	cache  *store.Cache

	recorded  *replica
	rehearsal *rehearsal // nil: not requested
	into      *restoring // nil: not a restore

	stop      <-chan struct{} // cancels reading the state; nil: never
	batch     []entry.Raw     // entries that were not applied yet
	bytes     int
	lastEqual uint64 // revision of the last equal digests
	compared  uint64 // number of digests in the file, without verdicts
	reader    entry.Reader
	points    checkpoints
}

// Run replays a recording. Errors are recording.ErrDamaged, recording.ErrGivenUp,
// ErrRefused if the schema was rejected, errors of the disk, and those of entries that
// this program can't execute. Different digests are not an error, but part of the report.
func Run(ctx context.Context, file io.Reader, opt Options) (report *Report, err error) {
	// A state that was tampered with may cause a panic.
	defer func() {
		if fault := recover(); fault != nil {
			report, err = nil, fmt.Errorf("%w: it contains data that no copy can have: %v", recording.ErrDamaged, fault)
		}
	}()
	if opt.Progress == nil {
		opt.Progress = new(Progress)
	}
	r := &run{opt: opt, cache: store.NewCache(cacheBytes)}
	defer r.cache.Close()
	defer r.close()
	if r.file, err = recording.NewReader(file); err != nil {
		return nil, err
	}
	if err := r.begin(); err != nil {
		return nil, err
	}
	if err := r.records(ctx); err != nil {
		return nil, err
	}
	return &r.report, r.finish()
}

func (r *run) close() {
	if r.recorded != nil {
		_ = r.recorded.Close()
	}
	if r.rehearsal != nil {
		r.rehearsal.close()
	}
}

// begin creates a replica with the initial state of the recording.
func (r *run) begin() (err error) {
	b := r.file.Begin()
	if b.GoesOn {
		return fmt.Errorf("the recording continues another one, from revision %d of group %s on: it has no initial state, so restore it together with the earlier ones", b.From.Revision, b.Group)
	}
	r.report = Report{
		Group: b.Group, Node: b.Node, Program: b.Program, Snapshot: b.Snapshot,
		From: Point{b.From.Index, b.From.Revision, b.From.TimeMillis},
	}
	r.lastEqual = b.From.Revision
	if b.Language != 0 {
		if _, err := r.opt.Env.At(uint32(min(b.Language, math.MaxUint32))); err != nil {
			return fmt.Errorf("the recording begins in another language: %w", err)
		}
	}
	if r.opt.Schema != nil {
		if r.rehearsal, err = newRehearsal(r); err != nil {
			return err
		}
	}
	if r.recorded, err = r.openReplica("recorded"); err != nil {
		return err
	}
	if !b.Snapshot {
		return nil
	}
	if err := r.recorded.RecoverFromSnapshot(r.file.State(), r.stop); err != nil {
		return fmt.Errorf("read the state that the recording begins with: %w", err)
	}
	pos := r.recorded.Position()
	if pos.Index != b.From.Index {
		return fmt.Errorf("%w: its state is of entry %d, and it says %d", recording.ErrDamaged, pos.Index, b.From.Index)
	}
	r.report.Compared.compare(digests{revision: b.From.Revision, running: b.From.Running}, digests{revision: pos.Revision, running: pos.Digest}, &r.lastEqual)
	return nil
}

// records executes entries and compares digests.
func (r *run) records(ctx context.Context) error {
	for {
		if err := ctx.Err(); err != nil {
			return context.Cause(ctx)
		}
		rec, err := r.file.Next()
		if err != nil {
			if errors.Is(err, io.EOF) {
				return nil
			}
			return err
		}
		r.opt.Progress.Bytes.Store(r.file.Offset())
		if r.into == nil {
			err = r.record(&rec)
		} else {
			err = r.restore(&rec)
		}
		if err != nil {
			return err
		}
	}
}

// record executes an entry or compares a digest.
func (r *run) record(rec *recording.Record) error {
	switch rec.Kind {
	case recording.KindEntry:
		return r.entry(rec.Index, rec.Cmd)
	case recording.KindDigest:
		return r.digest(&rec.Digest)
	case recording.KindEnd:
		return r.flush()
	}
	return nil
}

// entry executes an entry, or collects it to be executed with others.
func (r *run) entry(index uint64, cmd []byte) error {
	r.report.Entries++
	raw := entry.Raw{Index: index, Cmd: append([]byte(nil), cmd...)}
	if kind := entry.KindOf(cmd); kind != entry.KindBatch && kind != entry.KindCalls {
		if err := r.flush(); err != nil {
			return err
		}
		return r.special(kind, raw)
	}
	if r.rehearsal != nil {
		return r.rehearsal.batch(raw)
	}
	r.batch = append(r.batch, raw)
	if r.bytes += len(cmd); r.bytes < applyBytes && len(r.batch) < applyEntries {
		return nil
	}
	return r.flush()
}

// flush executes the collected entries.
func (r *run) flush() error {
	if len(r.batch) == 0 {
		return nil
	}
	done, err := r.recorded.apply(r.batch...)
	clear(r.batch)
	r.batch, r.bytes = r.batch[:0], 0
	if err != nil {
		return err
	}
	for i := range done {
		r.count(done[i].Replies)
	}
	return nil
}

// count counts the outcomes of transactions.
func (r *run) count(replies []outcome.Reply) {
	for i := range replies {
		switch v := &replies[i]; {
		case v.Kind != outcome.Executed:
			r.report.PassedOver++
			continue
		case v.Outcome.Committed:
			r.report.Committed++
		default:
			r.report.Aborted++
		}
		r.report.Transactions++
	}
	r.opt.Progress.Transactions.Store(r.report.Transactions)
	r.opt.Progress.Revision.Store(r.recorded.Position().Revision)
}

// special executes an entry without transactions. It does not execute verdicts: these
// change nothing, and a replica that differs would only stop.
func (r *run) special(kind entry.Kind, raw entry.Raw) error {
	if kind == entry.KindVerdict {
		return r.verdict(raw.Cmd)
	}
	if r.rehearsal != nil {
		if err := r.rehearsal.special(kind, raw); err != nil {
			return err
		}
	}
	before := r.recorded.Position().Schema
	if _, err := r.recorded.apply(raw); err != nil {
		return err
	}
	if r.recorded.Position().Schema != before {
		r.report.SchemaChanges++
		if r.rehearsal != nil {
			return r.rehearsal.recordedSchema()
		}
	}
	if kind == entry.KindCheckpoint {
		return r.checkpoint(raw.Cmd)
	}
	return nil
}

// digest compares the replica with a digest of the recording.
func (r *run) digest(d *recording.Digest) error {
	if err := r.flush(); err != nil {
		return err
	}
	r.compared++
	pos := r.recorded.Position()
	recorded := digests{revision: d.Revision, running: d.Running}
	replayed := digests{revision: pos.Revision, running: pos.Digest}
	if d.HasContent {
		content, err := r.recorded.content()
		if err != nil {
			return fmt.Errorf("digest the content at revision %d: %w", pos.Revision, err)
		}
		recorded.content, replayed.content = &d.Content, &content
	}
	r.report.Compared.compare(recorded, replayed, &r.lastEqual)
	return nil
}

// finish completes the report.
func (r *run) finish() error {
	pos := r.recorded.Position()
	r.report.To = pointOf(pos)
	content, err := r.recorded.content()
	if err != nil {
		return fmt.Errorf("digest the content at the end: %w", err)
	}
	h := sha256.New()
	h.Write(content[:])
	h.Write(pos.Digest[:])
	r.report.Digest = hex.EncodeToString(h.Sum(nil))
	if r.compared == 0 {
		return fmt.Errorf("%w: it has no digest to compare with", recording.ErrDamaged)
	}
	r.report.Equal = r.report.Compared.Different == 0
	if r.rehearsal != nil {
		return r.rehearsal.finish()
	}
	return nil
}
