package engine

import (
	"bytes"
	"crypto/sha256"
	"encoding/binary"
	"encoding/hex"
	"fmt"
	"slices"
	"strings"

	"lockstep/engine/keyspace"
	"lockstep/engine/overlay"
	"lockstep/engine/program"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// runProgress is what a group records about the latest run of a procedure over a table. All
// callers share it, and it never expires: otherwise a repeated command could call the
// procedure twice for a row. The overlay treats it like an index entry, so it is committed
// and undone together with the rows.
type runProgress struct {
	number          int64
	marks           int64  // names the marks of inserted rows; the revision of the first run
	next, end       string // encoded keys: the rows from next on and before end are left
	constants       string // JSON, or its digest after an erasure
	called, skipped int64
	done            bool
	time            value.Value // of the last batch

	// These are empty before FormatUpkeep.
	runWork
	versions []string // of the procedure, since its first run: see versionOf

	starter starter
}

func runKey(table uint32, procedure string) []byte {
	return append(binary.BigEndian.AppendUint32(keyspace.RunsPrefix(), table), procedure...)
}

// markKey is where a run notes that its procedure has inserted a row ahead of the cursor.
func (p *runProgress) markKey(tuple string) []byte {
	return append(binary.BigEndian.AppendUint64(keyspace.RunMarksPrefix(), uint64(p.marks)), tuple...)
}

// mark distinguishes this run's marks from those of an abandoned run.
func (p *runProgress) mark() []byte { return binary.AppendVarint(nil, p.number) }

// erasedParams begins the digest that replaces the params of a finished run. No JSON begins like it.
const erasedParams = "erased:"

func digestOfParams(constants string) string {
	sum := sha256.Sum256([]byte(constants))
	return erasedParams + hex.EncodeToString(sum[:16])
}

func (p *runProgress) hasParams() bool {
	isEmpty := p.constants == "" || p.constants == "null" || p.constants == "{}" || p.constants == "[]"
	return !isEmpty && !strings.HasPrefix(p.constants, erasedParams)
}

// hasValues reports whether the record has keys of rows, or params.
func (p *runProgress) hasValues() bool { return p.next != "" || p.end != "" || p.hasParams() }

// forgetValues is for a finished run. A digest still tells a repeated command from one with other params.
func (p *runProgress) forgetValues() {
	p.next, p.end = "", ""
	if p.hasParams() {
		p.constants = digestOfParams(p.constants)
	}
}

// loadRun returns the zero value if there was no run.
func loadRun(rows *overlay.Overlay, o *program.Over) (runProgress, error) {
	for _, name := range o.Names {
		raw, err := rows.Entry(runKey(o.Table.ID, name))
		if err != nil {
			return runProgress{}, err
		}
		if raw != nil {
			return decodeRun(raw)
		}
	}
	return runProgress{}, nil
}

func decodeRun(raw []byte) (runProgress, error) {
	v, _, err := value.DecodeBinary(raw)
	f := v.Elems()
	if err != nil || len(f) != 9 && len(f) != 13 && len(f) != 16 {
		return runProgress{}, fmt.Errorf("%w: progress of a run over a table", keyspace.ErrCorrupt)
	}
	p := runProgress{f[0].Int(), f[1].Int(), f[2].Str(), f[3].Str(), f[4].Str(), f[5].Int(), f[6].Int(), f[7].Bool(), f[8], runWork{}, nil, starter{}}
	if len(f) > 9 {
		p.texts, p.earlier, p.versions = strings.Fields(f[9].Str()), strings.Fields(f[10].Str()), strings.Fields(f[11].Str())
		for _, n := range f[12].Elems() {
			p.targets = append(p.targets, runTarget{uint32(n.Int() >> 32), uint32(n.Int())})
		}
	}
	if len(f) > 13 {
		p.starter = starter{caller: f[13].Str(), claims: f[14].Str(), role: f[15].Str()}
	}
	return p, nil
}

func (p *runProgress) save(rows *overlay.Overlay, o *program.Over) {
	for _, name := range o.Names {
		rows.SetEntry(runKey(o.Table.ID, name), nil)
	}
	rows.SetEntry(runKey(o.Table.ID, o.Procedure.Name), p.appendBinary(nil))
}

func (p *runProgress) appendBinary(dst []byte) []byte {
	fields := []value.Value{
		value.OfInt(p.number), value.OfInt(p.marks), value.OfBytes(p.next), value.OfBytes(p.end), value.OfString(p.constants),
		value.OfInt(p.called), value.OfInt(p.skipped), value.OfBool(p.done), p.time,
	}
	if len(p.texts) > 0 {
		for _, list := range [][]string{p.texts, p.earlier, p.versions} {
			fields = append(fields, value.OfString(strings.Join(list, " ")))
		}
		var targets []value.Value
		for _, g := range p.targets {
			targets = append(targets, value.OfInt(int64(g.table)<<32|int64(g.column)))
		}
		fields = append(fields, value.OfList(targets))
		if s := p.starter; s.isKnown() {
			fields = append(fields, value.OfString(s.caller), value.OfString(s.claims), value.OfString(s.role))
		}
	}
	return value.AppendBinary(dst, value.OfList(fields))
}

// finish deletes some of the marks. The run is done when none is left.
func (p *runProgress) finish(rows *overlay.Overlay) error {
	var marks []string
	err := rows.ScanEntries(p.markKey(""), keyspace.PrefixEnd(p.markKey("")), false, func(key, _ []byte) (bool, error) {
		marks = append(marks, string(key))
		return len(marks) < program.MaxOverRows, nil
	})
	for _, key := range marks {
		rows.SetEntry([]byte(key), nil)
	}
	p.done = len(marks) < program.MaxOverRows
	return err
}

// The shapes of a batch's result. They are read-only.
var (
	runResultShape = value.NewShape("run", []string{"called", "done", "failed", "run", "skipped", "time"})
	warnedRunShape = value.NewShape("run", append(slices.Clone(runResultShape.Fields), "warning"))
	failedRowShape = value.NewShape("failed", []string{"code", "key", "message", "step"})
)

func (p *runProgress) result(failed []value.Value, warning string) value.Value {
	fields := []value.Value{value.OfInt(p.called), value.OfBool(p.done), value.OfList(failed), value.OfInt(p.number), value.OfInt(p.skipped), p.time}
	if warning != "" {
		return value.OfObject(warnedRunShape, append(fields, value.OfString(warning)))
	}
	return value.OfObject(runResultShape, fields)
}

func failedRow(key []value.Value, a *program.Abort) value.Value {
	return value.OfObject(failedRowShape, []value.Value{value.OfString(a.Code), value.OfList(key), value.OfString(a.Message), value.OfString(a.Step)})
}

// moveRuns lets the records of runs follow their renamed procedures, so that no namesake inherits one.
func (m *Machine) moveRuns(old *program.Compiled) error {
	if m.format >= FormatUpkeep {
		return m.followRuns(old)
	}
	rows, next := &m.rows, m.compiled
	renamed := schema.PlanOf(old.Schema, next.Schema)
	if len(renamed.Renames)+len(renamed.Retires) == 0 {
		return nil
	}
	for i, was := range old.Procs {
		at, kept := next.Procedure(was.Name)
		if !kept {
			continue
		}
		name, former := next.Procs[at].Name, old.NamesOf(i)
		if len(former) == 1 && former[0] == name {
			continue
		}
		for _, t := range next.Tables {
			var record []byte
			for _, key := range append(former, name) {
				found, err := rows.Entry(runKey(t.ID, key))
				if err != nil {
					return err
				}
				if found != nil {
					rows.SetEntry(runKey(t.ID, key), nil)
				}
				if record == nil && slices.Contains(former, key) {
					record = bytes.Clone(found)
				}
			}
			if record != nil {
				rows.SetEntry(runKey(t.ID, name), record)
			}
		}
	}
	return nil
}
