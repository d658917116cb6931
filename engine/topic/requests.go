package topic

import (
	"fmt"
	"strings"

	"lockstep/engine/program"
	"lockstep/engine/record"
	"lockstep/engine/value"
)

// Ref names a consumer.
type Ref struct{ Topic, Consumer string }

// Draft is a message to append.
type Draft struct {
	ID, Key     string // may be empty
	Value       []byte // JSON from schema.Topic.Normalize
	DelayMillis int64
}

// Check checks the limits of a draft. It does not look at the value.
func (d Draft) Check() error {
	switch {
	case len(d.ID) > MaxIDBytes:
		return fmt.Errorf("id may have at most %d bytes", MaxIDBytes)
	case len(d.Key) > MaxKeyBytes:
		return fmt.Errorf("key may have at most %d bytes", MaxKeyBytes)
	case d.DelayMillis < 0 || d.DelayMillis > MaxDelayMillis:
		return fmt.Errorf("delay must not be negative or longer than %dd", MaxDelayMillis/day)
	}
	return nil
}

// drafts is the param of an append.
type drafts []Draft

func (all *drafts) fields(c *record.Codec) {
	record.List(c, (*[]Draft)(all), func(d *Draft, c *record.Codec) {
		record.Texts(c, &d.ID, &d.Key)
		record.Texts(c, &d.Value)
		record.Numbers(c, &d.DelayMillis)
	})
}

// offsets is the param of a discard.
type offsets []uint64

func (all *offsets) fields(c *record.Codec) {
	record.List(c, (*[]uint64)(all), func(offset *uint64, c *record.Codec) { record.Numbers(c, offset) })
}

// Append returns the operation that appends messages, all or none. Its result is Appended.
func Append(topic string, messages []Draft) program.Typed {
	return program.NewOperation(opAppend, []string{topic}, recordValue((*drafts)(&messages)))
}

// PutConsumer returns the operation that creates a consumer at a position, or replaces its
// settings and keeps its position. Then from must be zero, or that of its creation or last seek.
// Its result is Configured.
func PutConsumer(ref Ref, cfg Config, from From) program.Typed {
	targets := []string{ref.Topic, ref.Consumer, cfg.DeadLetters}
	return program.NewOperation(opConfigure, targets, recordValue(&cfg), value.OfBool(from.End), value.OfUint(from.Revision), value.OfBool(from.Start))
}

// ChangeConsumer is PutConsumer for a consumer that still has the settings was. Otherwise it aborts with CodeChanged.
// It needs format 10.
func ChangeConsumer(ref Ref, was, cfg Config, from From) program.Typed {
	targets := []string{ref.Topic, ref.Consumer, cfg.DeadLetters}
	return program.NewOperation(opReconfigure, targets,
		recordValue(&cfg), value.OfBool(from.End), value.OfUint(from.Revision), value.OfBool(from.Start), recordValue(&was))
}

// CreateConsumer is PutConsumer for a consumer that doesn't exist yet. Otherwise it aborts with CodeChanged. It needs format 10.
func CreateConsumer(ref Ref, cfg Config, from From) program.Typed {
	targets := []string{ref.Topic, ref.Consumer, cfg.DeadLetters}
	return program.NewOperation(opReconfigure, targets,
		recordValue(&cfg), value.OfBool(from.End), value.OfUint(from.Revision), value.OfBool(from.Start), value.OfBytes(""))
}

// DeleteConsumer returns the operation that deletes a consumer.
func DeleteConsumer(ref Ref) program.Typed { return ref.operation(opRemove) }

// Pause returns the operation that stops new deliveries. Leases go on.
func Pause(ref Ref) program.Typed { return ref.operation(opPause, value.OfBool(true)) }

// Resume returns the operation that ends a pause.
func Resume(ref Ref) program.Typed { return ref.operation(opPause, value.OfBool(false)) }

// Seek returns the operation that moves a consumer and makes its receipts invalid.
func Seek(ref Ref, from From) program.Typed {
	return ref.operation(opSeek, value.OfBool(from.End), value.OfUint(from.Revision))
}

// Receive returns the operation that leases up to limit messages. Zeros mean one message and the
// consumer's lease. Its result is Received.
func Receive(ref Ref, limit int, leaseMillis int64) program.Typed {
	return ref.operation(opReceive, value.OfInt(leaseMillis), value.OfInt(int64(limit)))
}

// Ack returns the operation that acknowledges messages. Its result is Settled.
func Ack(ref Ref, receipts []string) program.Typed { return ref.operation(opAck, listValue(receipts)) }

// AckAndReceive returns the operation that is an Ack and then a Receive. It needs format 7. Its result
// is AckedAndReceived.
func AckAndReceive(ref Ref, receipts []string, limit int, leaseMillis int64) program.Typed {
	return ref.operation(opAckAndReceive, value.OfInt(leaseMillis), value.OfInt(int64(limit)), listValue(receipts))
}

// Retry returns the operation that gives messages back as failed. Its result is Settled.
func Retry(ref Ref, receipts []string, afterMillis int64, reason string) program.Typed {
	return ref.operation(opRetry, value.OfInt(afterMillis), textValue(reason), listValue(receipts))
}

// Release returns the operation that gives messages back without counting a failure. Its result is Settled.
func Release(ref Ref, receipts []string, afterMillis int64) program.Typed {
	return ref.operation(opRelease, value.OfInt(afterMillis), listValue(receipts))
}

// Extend returns the operation that renews leases; 0 means the consumer's lease. Its result is Settled.
func Extend(ref Ref, receipts []string, leaseMillis int64) program.Typed {
	return ref.operation(opExtend, value.OfInt(leaseMillis), listValue(receipts))
}

// Redrive returns the operation that gives a consumer up to limit of its dead messages again; 0
// means as many as one transaction can. Its result is Redriven.
func Redrive(ref Ref, limit int) program.Typed {
	return ref.operation(opRedrive, value.OfInt(int64(limit)))
}

// Discard returns the operation that deletes a consumer's dead messages at these offsets, all or
// none. Their dead letters stay. It needs format 7. Its result is Discarded.
func Discard(ref Ref, at []uint64) program.Typed {
	return ref.operation(opDiscard, recordValue((*offsets)(&at)))
}

func (r Ref) operation(name string, params ...value.Value) program.Typed {
	return program.NewOperation(name, []string{r.Topic, r.Consumer}, params...)
}

func recordValue(r storable) value.Value { return value.OfBytes(string(encode(r))) }

func textValue(text string) value.Value { return value.OfString(strings.ToValidUTF8(text, "\uFFFD")) }

func listValue(all []string) value.Value {
	elems := make([]value.Value, len(all))
	for i, text := range all {
		elems[i] = textValue(text)
	}
	return value.OfList(elems)
}
