package engine

import (
	"bytes"
	"encoding/binary"
	"errors"
	"strings"

	"lockstep/engine/entry"
	"lockstep/engine/program"
)

// The first byte of a key in the store says what is stored under it. These bytes are part
// of the format on disk.
const (
	spaceApplied  = 0x00 // the applied position, verdicts, faults and postponed entries: everything outside of the content digest
	spaceMeta     = 0x01 // counters, schema, layout
	spaceSessions = 0x02 // windows of router sessions
	spaceOutcomes = 0x03 // loose outcomes by time bucket, then id
	spaceRows     = 0x04 // rows by table, then key
	spaceIndexes  = 0x05 // index entries by index, then columns
	spaceFeed     = 0x06 // the change feed by revision
	spaceTasks    = 0x07 // tasks by name, with their last assignments
	spaceChange   = 0x08 // the schema change in progress, and the results of the last ones
	spacePacked   = 0x09 // packed outcomes by slice
	spaceMessages = 0x0a // messages by topic, then offset (package topic)
	spaceTopics   = 0x0b // counters, ids and consumers by topic
	spaceParts    = 0x0c // prepared parts of transactions across groups, and their receipts
	spaceAcross   = 0x0d // transactions across groups that this group coordinates
	// Later subjects declare their spaces in their own packages, from 0x0e on.

	spaceEnd = 0xff // comes after every space
)

// TableEnd returns where an SSTable that begins with a key must end (store.Options).
// Outcomes, messages, pieces and the feed are only appended to. In SSTables of their own they are
// not rewritten when compactions merge rows and the records of each commit. They must
// also come after the rows: a compaction takes along the new SSTables next to its own, as
// far as the next old one.
func TableEnd(first []byte) []byte {
	switch space := first[0]; {
	case space < spaceOutcomes:
		return []byte{spaceOutcomes}
	case space == spaceOutcomes && len(first) > prefixBytes && first[prefixBytes] == idRouter:
		return prefixEnd(first[:prefixBytes+1])
	case space == spaceOutcomes: // outcomes of clients, or a bucket that is being dropped
		return prefixEnd(first[:min(len(first), prefixBytes)])
	case space < spaceFeed:
		return []byte{spaceFeed}
	case space == spaceFeed:
		return []byte{spaceTasks}
	case space < spacePacked:
		return []byte{spacePacked}
	case space < spaceTopics: // packed outcomes, or messages
		return []byte{space + 1}
	}
	for _, b := range bulkSpaces() {
		switch {
		case first[0] < b.space:
			return []byte{b.space}
		case first[0] == b.space:
			return b.tableEnd(first)
		}
	}
	return nil
}

// TableEndIn is like TableEnd, but also gives SSTables of their own to the expiring tables of a
// schema, which may be nil, and to their indexes of expiries. Rows are added at one end of these and
// removed at the other. An SSTable that also had other tables would overlap everything in between.
func TableEndIn(c *program.Compiled, first []byte) []byte {
	end := TableEnd(first)
	if c == nil || first[0] != spaceRows && first[0] != spaceIndexes {
		return end
	}
	for _, t := range c.Tables {
		if t.Expiry == nil {
			continue
		}
		rows, index := prefixKey(spaceRows, t.ID), prefixKey(spaceIndexes, t.Expiry.ID)
		for _, border := range [...][]byte{rows, prefixEnd(rows), index, prefixEnd(index)} {
			if bytes.Compare(first, border) < 0 && bytes.Compare(border, end) < 0 {
				end = border
			}
		}
	}
	return end
}

// AppendOnly returns the prefixes of keys that are written in order (store.Options).
func AppendOnly() [][]byte {
	prefixes := [][]byte{{spaceFeed}, {spacePacked}}
	for _, b := range bulkSpaces() {
		prefixes = append(prefixes, []byte{b.space})
	}
	return prefixes
}

const (
	idRouter = 0x00 // followed by slice, session and counter
	idClient = 0x01 // followed by slice and the client's key
)

// sliceBits is the binary logarithm of the number of revisions in a slice. The outcomes
// of a bucket are stored slice by slice. So new outcomes are next to recent ones,
// whatever their ids, and compactions leave the older ones alone. A look-up by id tries
// each slice.
const sliceBits = 18

func sliceOf(revision uint64) uint32 { return uint32(revision >> sliceBits) }

func appliedKey() []byte { return []byte{spaceApplied} }

// verdictKey returns the key of a stored verdict.
func verdictKey(as byte) []byte { return []byte{spaceApplied, as} }

func stateKey() []byte  { return []byte{spaceMeta, 's'} }
func schemaKey() []byte { return []byte{spaceMeta, 'd'} }
func accessKey() []byte { return []byte{spaceMeta, 'a'} }
func feedKey() []byte   { return []byte{spaceMeta, 'f'} }
func layoutKey() []byte { return []byte{spaceMeta, 'l'} }

func packedStateKey() []byte { return []byte{spaceMeta, 'o'} }

// The schema change in progress has a record each for its progress, document and layout.
// changeEndsKey has the number of changes so far and the results of the last ones.
func changeKey() []byte       { return []byte{spaceChange, 'c'} }
func changeDocKey() []byte    { return []byte{spaceChange, 'd'} }
func changeLayoutKey() []byte { return []byte{spaceChange, 'l'} }
func changeEndsKey() []byte   { return []byte{spaceChange, 'e'} }

func sessionKey(session uint64) []byte {
	return binary.BigEndian.AppendUint64([]byte{spaceSessions}, session)
}

// appendOutcomeKey appends the key of an outcome. The outcomes of a bucket are adjacent,
// so that one range deletion drops them. The slice is that of the outcome's revision.
func appendOutcomeKey(dst []byte, bucket, slice uint32, id entry.ID) []byte {
	dst = append(dst, spaceOutcomes)
	dst = binary.BigEndian.AppendUint32(dst, bucket)
	if id.Key != "" {
		dst = binary.BigEndian.AppendUint32(append(dst, idClient), slice)
		return appendCaller(append(dst, id.Key...), id)
	}
	dst = binary.BigEndian.AppendUint32(append(dst, idRouter), slice)
	dst = binary.BigEndian.AppendUint64(dst, id.Session)
	return appendCaller(binary.BigEndian.AppendUint64(dst, id.Counter), id)
}

// appendCaller appends the caller, because each caller has its own ids. Keys and names
// are printable, so the zero byte that separates them is unambiguous.
func appendCaller(dst []byte, id entry.ID) []byte {
	if id.Caller == "" {
		return dst
	}
	return append(append(dst, 0), id.Caller...)
}

// clientKeyText returns a client's key as it is written in the key of an outcome.
func clientKeyText(id entry.ID) string {
	if id.Caller == "" {
		return id.Key
	}
	return id.Key + "\x00" + id.Caller
}

// appendID appends an unambiguous form of an id, for the digest and for look-ups of
// pending outcomes.
func appendID(dst []byte, id entry.ID) []byte {
	if id.Key != "" {
		return appendCaller(append(append(dst, idClient), id.Key...), id)
	}
	dst = binary.BigEndian.AppendUint64(append(dst, idRouter), id.Session)
	return appendCaller(binary.BigEndian.AppendUint64(dst, id.Counter), id)
}

// parseID reads what appendID has written.
func parseID(p []byte) (id entry.ID, ok bool) {
	const router = 1 + 8 + 8
	switch {
	case len(p) > 0 && p[0] == idClient:
		id.Key, id.Caller, _ = strings.Cut(string(p[1:]), "\x00")
		return id, true
	case len(p) == router || len(p) > router && p[router] == 0:
		id.Session, id.Counter = binary.BigEndian.Uint64(p[1:]), binary.BigEndian.Uint64(p[9:])
		if len(p) > router {
			id.Caller = string(p[router+1:])
		}
		return id, true
	}
	return id, false
}

// prefixKey returns the first key of a bucket, table or index.
func prefixKey(space byte, id uint32) []byte { return appendPrefix(nil, space, id) }

func appendPrefix(dst []byte, space byte, id uint32) []byte {
	return append(dst, space, byte(id>>24), byte(id>>16), byte(id>>8), byte(id))
}

// prefixEnd returns the first key after all keys with a prefix.
func prefixEnd(prefix []byte) []byte {
	end := append([]byte(nil), prefix...)
	for i := len(end) - 1; i >= 0; i-- {
		if end[i]++; end[i] != 0 {
			return end[:i+1]
		}
	}
	return nil
}

// errState reports that a record in the store can't be decoded, or contradicts another one.
var errState = errors.New("state record of the copy is corrupt")

// maxCounter is the highest revision, time or size that a valid record has.
const maxCounter = 1 << 62
