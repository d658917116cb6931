package engine

import (
	"cmp"
	"encoding/binary"
	"fmt"
	"slices"
	"strings"

	"lockstep/engine/keyspace"
	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/value"
)

// From FormatUpkeep on, the record of a run belongs to its procedure, not to a name. It follows
// renames and edits, and notes each name and text that the procedure has had since. A drop sets it
// aside. It returns to a procedure that has one of those names with its text, as in a rollback. If only
// the name or the text is the same, nobody but the caller knows whether the run has happened.

// These limits are part of the meaning of the log.
const (
	maxDroppedRuns = 1000
	maxRunVersions = 100
)

// runRecord is the latest run of a procedure over a table.
type runRecord struct {
	runProgress
	table     uint32
	procedure string
	dropped   uint64 // the revision that dropped the procedure, or 0
}

// droppedRun starts what a key has instead of a name. The revision and the last name follow.
const droppedRun = "\x00"

func (r *runRecord) key() []byte {
	if r.dropped == 0 {
		return runKey(r.table, r.procedure)
	}
	return append(binary.BigEndian.AppendUint64(runKey(r.table, droppedRun), r.dropped), r.procedure...)
}

func scanRuns(s record.Source, prefix []byte) (all []runRecord, damage error) {
	err := s.Scan(prefix, prefix, func(key, raw []byte) bool {
		key = key[len(keyspace.RunsPrefix()):]
		r := runRecord{table: binary.BigEndian.Uint32(key), procedure: string(key[4:])}
		if strings.HasPrefix(r.procedure, droppedRun) {
			r.dropped, r.procedure = binary.BigEndian.Uint64(key[5:]), string(key[13:])
		}
		r.runProgress, damage = decodeRun(slices.Clone(raw))
		all = append(all, r)
		return damage == nil
	})
	if err != nil {
		return nil, err
	}
	return all, damage
}

// versionOf returns the name of a procedure with the digest of its text.
func versionOf(c *program.Compiled, at int) string {
	return c.Procs[at].Name + "/" + c.ProcedureDigest(c.Procs[at].Name)
}

// follow moves a record to its procedure in the next schema, or sets it aside.
func (r *runRecord) follow(old, next *program.Compiled, revision uint64) {
	r.dropped = revision
	at, existed := old.Procedure(r.procedure)
	if !existed {
		return // an earlier format has left it behind
	}
	was := old.Procs[at]
	if r.versions = withVersions(r.versions, versionOf(old, at)); len(r.texts) == 0 { // it ran in an earlier format
		r.note(old, was)
	}
	if at, kept := next.Procedure(was.Name); kept {
		r.followRenames(old, next, was, next.Procs[at], r.table)
		r.procedure, r.dropped = next.Procs[at].Name, 0
	}
}

// followAll gives each record to its procedure in the schema that replaces old at a revision.
func followAll(all []runRecord, old, next *program.Compiled, revision uint64) {
	owned := map[string]*runRecord{} // by key
	for i := range all {
		r := &all[i]
		if r.dropped == 0 {
			r.follow(old, next, revision)
			owned[string(r.key())] = r
		}
		r.followConversions(old, next)
	}
	present := map[string]string{} // names by version
	for at, p := range next.Procs {
		present[versionOf(next, at)] = p.Name
	}
	for i := range slices.Backward(all) { // the latest drop first
		r := &all[i]
		for _, version := range r.versions {
			key := string(runKey(r.table, present[version]))
			namesake := owned[key]
			if r.dropped == 0 || present[version] == "" || namesake != nil && slices.Contains(namesake.versions, version) {
				continue
			}
			if namesake != nil {
				namesake.dropped = revision
			}
			r.procedure, r.dropped, owned[key] = present[version], 0, r
		}
	}
}

// followRuns adapts the records of runs to the schema that has replaced old.
func (m *Machine) followRuns(old *program.Compiled) error {
	all, err := scanRuns(overlayRecords{&m.executor}, keyspace.RunsPrefix())
	if err != nil || all == nil {
		return err
	}
	for i := range all {
		m.rows.SetEntry(all[i].key(), nil)
	}
	next := m.compiled
	followAll(all, old, next, next.Version)
	all = slices.DeleteFunc(all, func(r runRecord) bool { return next.TableByID(r.table) == nil && !m.drops.keeps(r.table, 0) })
	slices.SortStableFunc(all, func(a, b runRecord) int { return cmp.Compare(b.dropped, a.dropped) })
	for i, r := range all {
		if r.dropped == 0 || i < maxDroppedRuns {
			m.rows.SetEntry(r.key(), r.appendBinary(nil))
		}
	}
	return nil
}

// recall looks for the run of a dropped procedure that the batch's procedure may be.
func (b *overBatch) recall() error {
	all, err := scanRuns(overlayRecords{b.e}, runKey(b.Table.ID, droppedRun))
	b.cost += uint64(len(all)) * overRowCost
	for _, r := range all {
		if slices.Contains(b.Names, r.procedure) || slices.ContainsFunc(r.versions, func(version string) bool {
			name, digest, _ := strings.Cut(version, "/")
			return digest == b.Digest || slices.Contains(b.Names, name)
		}) {
			b.progress = runProgress{number: r.number, called: r.called, skipped: r.skipped, done: r.done, time: r.time, starter: r.starter}
			b.doubt = fmt.Sprintf("run %d is that of the dropped procedure %s, which had the same name or text; "+
				"if this is another migration, start a new run; otherwise apply the schema that had %[2]s, and then edit or rename it", r.number, r.procedure)
		}
	}
	return err
}

// Run describes the latest run of a procedure over a table. It has no params and no counts, because
// all who may read the schema see it.
type Run struct {
	Table     string `json:"table"`
	Procedure string `json:"procedure"`
	Run       int64  `json:"run"`
	Done      bool   `json:"done"`
	Time      string `json:"time"`              // of the last batch, in RFC 3339
	Dropped   bool   `json:"dropped,omitempty"` // the procedure is
}

// Runs lists the runs over the present tables.
func (v *View) Runs() (list []Run, err error) {
	all, err := scanRuns(v.Records(), keyspace.RunsPrefix())
	for _, r := range all {
		if t := v.compiled.TableByID(r.table); t != nil {
			_, exists := v.compiled.Procedure(r.procedure)
			list = append(list, Run{t.Name, r.procedure, r.number, r.done, strings.Trim(string(value.AppendJSON(nil, r.time)), `"`), r.dropped != 0 || !exists})
		}
	}
	return list, err
}

// planRuns adds what a change does to the runs over tables.
func (v *View) planRuns(to *Rehearsal) error {
	runs, err := v.Runs()
	old, next, byName := v.compiled, to.Next, v.pos.Format < FormatUpkeep
	for _, r := range runs {
		at, kept := next.Procedure(r.Procedure)
		place := "procedures." + r.Procedure
		switch {
		case r.Dropped:
			if kept && byName {
				to.Plan.Warn(place, "it inherits the run over %s of a dropped procedure; if it is another migration, run it with --restart", r.Table)
			}
		case !kept && byName:
			for _, p := range next.Procs {
				if _, existed := old.Procedure(p.Name); !existed && next.ProcedureDigest(p.Name) == old.ProcedureDigest(r.Procedure) {
					to.Plan.Warn("procedures."+p.Name, "it starts at the first row of %s, although it has run as %s; to keep that run, add renamed_from: %[2]s", r.Table, r.Procedure)
				}
			}
		case !kept:
		case r.Done && byName && next.ProcedureDigest(next.Procs[at].Name) != old.ProcedureDigest(r.Procedure):
			to.Plan.Warn(place, "its run over %s stays finished although it changes; if it is another migration, run it with --again", r.Table)
		}
		if !r.Done && !r.Dropped {
			v.planUnfinished(to, r)
		}
	}
	if err == nil {
		err = v.planStatements(to)
	}
	if err != nil || byName || runs == nil {
		return err
	}
	return v.planDoubts(to)
}

// planDoubts warns of the changed procedures for which their finished run won't count.
func (v *View) planDoubts(to *Rehearsal) error {
	all, err := scanRuns(v.Records(), keyspace.RunsPrefix())
	followAll(all, v.compiled, to.Next, v.pos.Revision+1)
	for _, r := range all {
		t, digest := to.Next.TableByID(r.table), to.Next.ProcedureDigest(r.procedure)
		if t == nil || !r.done || r.dropped != 0 || digest == v.compiled.ProcedureDigest(r.procedure) {
			continue
		}
		at, _ := to.Next.Procedure(r.procedure)
		if doubt := r.doubtAbout(to.Next, to.Next.Procs[at], digest); doubt != "" {
			to.Plan.Warn("procedures."+r.procedure, "schema run over %s will need --again or --keep-finished: %s", t.Name, doubt)
		}
	}
	return err
}
