package engine

import (
	"errors"
	"fmt"

	"lockstep/engine/program"
	"lockstep/engine/topic"
	"lockstep/engine/value"
)

// formatFor returns the first format that can execute a program.
func formatFor(prog *program.Program) uint32 {
	switch {
	case prog.Operation != nil && prog.Operation.Subject() == "file":
		return FormatFiles
	case prog.UsesTimers, isTimerOperation(prog):
		return FormatTimers
	case prog.Operation != nil:
		return FormatServices
	case prog.ImportsInto() != nil, prog.Over != nil:
		return FormatImports
	}
	return FirstFormat
}

// runOperation passes an operation to the package of its subject. Operations limit their own
// work, so their cost only counts towards that of the entry.
func (e *executor) runOperation(op *program.Operation, caller string) (result value.Value, abort *program.Abort, err error) {
	var cost uint64
	switch op.Subject() {
	case "loss":
		err = e.runLoss(op.Name)
	case "topic":
		result, cost, err = topic.Run(overlayRecords{e}, e.topicEnv(), op, e.frame.Slots[0])
	case "file":
		result, cost, err = e.files(op, caller)
	case "coordinator":
		result, err = e.coordinator.Run(op.Name, e.frame.Slots[0])
	default:
		err = fmt.Errorf("%w: operation %s has no function", ErrInternal, op.Name)
	}
	e.meter.Used += cost
	if errors.As(err, &abort) {
		abort.Step = program.OperationStep
		return value.Value{}, abort, nil
	}
	return result, nil, err
}

// overlayRecords is the store of operations. The overlay treats its records like index entries,
// so they are committed and undone together with the rows.
type overlayRecords struct{ e *executor }

func (r overlayRecords) Get(key []byte) ([]byte, error) { return r.e.rows.lookupIndex(key) }

func (r overlayRecords) Set(key, record []byte) {
	r.e.written += len(key) + len(record)
	r.e.rows.writeIndex(key, record)
}

func (r overlayRecords) Scan(prefix, from []byte, visit func(key, record []byte) bool) error {
	o, b := &r.e.rows, &bounds{low: from, high: prefixEnd(prefix)}
	if o.fork != nil {
		return errNeedsOrder
	}
	o.order()
	return merge(o.store, b, false, &o.gaps, o.entriesBetween(b, false), func(over *indexSlot, key, record []byte) (bool, error) {
		if over != nil {
			return over.value == nil || visit(keyBytesOf(over.key), over.value), nil
		}
		return visit(key, record), nil
	})
}

// appendRecords appends what the present item wrote to overlayRecords, for the digest. Index
// entries are left out, because they follow from the rows.
func (o *overlay) appendRecords(dst []byte) []byte {
	for i := range o.indexUndo {
		if s := o.indexUndo[i].at; s.key[0] > spacePacked {
			dst = appendPart(appendPart(dst, keyBytesOf(s.key)), s.value)
		}
	}
	return dst
}

// viewRecords reads the records of operations from a snapshot.
type viewRecords struct{ reader Reader }

func (r viewRecords) Get(key []byte) ([]byte, error) {
	record, ok, err := r.reader.Get(key, nil)
	if !ok {
		return nil, err
	}
	return record, err
}

func (r viewRecords) Scan(prefix, from []byte, visit func(key, record []byte) bool) error {
	it := r.reader.NewIter(from, prefixEnd(prefix))
	for ok := it.First(); ok && visit(it.Key(), it.Value()); {
		ok = it.Next()
	}
	return closeWith(it, it.Err())
}
