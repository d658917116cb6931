package program

import (
	"slices"

	"lockstep/engine/lang"
	"lockstep/engine/schema"
	"lockstep/engine/value"
)

// KnownRead is a row that a program probably reads, and whose key consists of params. It
// is a hint for caches.
type KnownRead struct {
	Table  *schema.Table
	Params []int // for each column of the key, the position in Program.Params
}

// maxKnownReads limits the work for hints, which transactions are not charged for.
const maxKnownReads = 16

// knownReads finds the known reads of the steps outside of branches and loops.
func (p *Program) knownReads() (reads []KnownRead) {
	for _, s := range p.steps[:min(len(p.steps), 4*maxKnownReads)] {
		t, key := keyOfStep(s)
		read := KnownRead{Table: t}
		for _, x := range key {
			read.Params = append(read.Params, slices.IndexFunc(p.Params, func(param Param) bool {
				return x != nil && x.Source() == "params."+param.Name && kindOf(param.Type.Kind) != value.Null
			}))
		}
		same := func(r KnownRead) bool { return r.Table == t && slices.Equal(r.Params, read.Params) }
		if t != nil && len(reads) < maxKnownReads && !slices.Contains(read.Params, -1) && !slices.ContainsFunc(reads, same) {
			reads = append(reads, read)
		}
	}
	return reads
}

// keyOfStep returns the row that a step reads; nil if that is not a single row.
func keyOfStep(s step) (t *schema.Table, key []*lang.Expr) {
	switch s := s.(type) {
	case *getStep:
		return s.table, s.key
	case *setStep:
		return s.table, s.key
	case *deleteStep:
		return s.table, s.key
	case *expectStep:
		return s.table, s.key
	case *rowStep:
		for _, c := range s.table.Key {
			key = append(key, s.columns[c])
		}
		return s.table, key
	}
	return nil, nil
}
