package feed

import (
	"encoding/binary"

	"lockstep/engine/record"
	"lockstep/engine/value"
)

// Buffer has the encoded messages of one transaction.
type Buffer struct {
	count int
	bytes []byte
	text  []byte // scratch buffer
}

// Reset removes all messages.
func (f *Buffer) Reset() { f.count, f.bytes = 0, f.bytes[:0] }

// Add appends a message.
func (f *Buffer) Add(topic string, v value.Value) {
	f.count++
	f.bytes = record.AppendTexts(f.bytes, topic)
	f.text = value.AppendJSON(f.text[:0], v)
	f.bytes = record.AppendTexts(f.bytes, f.text)
}

// Len returns the number of messages.
func (f *Buffer) Len() int { return f.count }

// Encoded returns the messages for AddEncoded. The bytes are valid until the next change.
func (f *Buffer) Encoded() []byte { return f.bytes }

// AddEncoded appends the messages of another buffer.
func (f *Buffer) AddEncoded(count int, encoded []byte) {
	f.count, f.bytes = f.count+count, append(f.bytes, encoded...)
}

// Record returns the messages as a record of version 1; nil if there are none. It is valid until
// the next change.
func (f *Buffer) Record() []byte {
	if f.count == 0 {
		return nil
	}
	f.text = append(binary.AppendUvarint(append(f.text[:0], versionMessages), uint64(f.count)), f.bytes...)
	return f.text
}

// Messages decodes the messages.
func (f *Buffer) Messages() []Message {
	d := decoder{src: append(binary.AppendUvarint(nil, uint64(f.count)), f.bytes...)}
	return d.messages()
}
