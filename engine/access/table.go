package access

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
	"strings"

	"lockstep/engine/record"
)

// Table is the access table of a group: the part of the catalog that says who may do what
// in it, at one revision.
type Table struct {
	On bool // callers must be authenticated; otherwise a request without a caller may do everything
	// BindsTokens holds callers to their roles although On is false. Nodes set it from format 10 on.
	BindsTokens bool

	Callers []Caller // the callers with a role in this group, in byte order of their ids
	Roles   []string // the documents of users' roles that they have, in byte order of their names
}

// Restricts reports whether a caller has only the rights of its roles.
func (t *Table) Restricts(who Who) bool {
	return t.On || t.BindsTokens && who.Name != "" && !who.IsRecovery()
}

// RecoverySuffix ends the id of a node's recovery token. No table has that token.
const RecoverySuffix = "_recovery"

// IsRecovery reports whether the caller has a node's recovery token.
func (w Who) IsRecovery() bool {
	return strings.HasSuffix(w.Token, RecoverySuffix) && !strings.Contains(w.Token, "/")
}

// Caller is the owner of a token or a certificate, or a task in one of its roles.
type Caller struct {
	ID            string // of the token, which is never stored here
	Name          string
	ExpiresMillis int64    // Unix milliseconds, by the log's time; 0: never
	Roles         []string // in this group
}

// ErrCorrupt reports that bytes are not a table.
var ErrCorrupt = errors.New("table of callers is corrupt")

// ErrLater reports that a newer program wrote the table. The replica must stop. It can't
// skip the table like a corrupt one, because replicas with newer programs don't.
var ErrLater = errors.New("the access table was written by a newer version; upgrade this node")

// tableVersion is the first byte of an encoded table:
//
//	table  = 1:1 mode:1 callers:count caller* roles:count role*
//	caller = id name expires_ms roles:count name*
//
// Integers are varints. Texts are preceded by their length.
const tableVersion = 1

// The modes of an encoded table.
const (
	modeOpen byte = iota
	modeOn
	modeBindsTokens
)

// Append appends the encoded table. Equal tables have equal bytes.
func (t *Table) Append(dst []byte) []byte {
	mode := modeOpen
	if t.On {
		mode = modeOn
	} else if t.BindsTokens {
		mode = modeBindsTokens
	}
	dst = binary.AppendUvarint(append(dst, tableVersion, mode), uint64(len(t.Callers)))
	for i := range t.Callers {
		c := &t.Callers[i]
		dst = record.AppendTexts(dst, c.ID, c.Name)
		dst = appendList(binary.AppendUvarint(dst, uint64(c.ExpiresMillis)), c.Roles)
	}
	return appendList(dst, t.Roles)
}

func appendList(dst []byte, list []string) []byte {
	return record.AppendTexts(binary.AppendUvarint(dst, uint64(len(list))), list...)
}

// Decode decodes a table, which does not refer to src.
func Decode(src []byte) (*Table, error) {
	if len(src) > MaxTableBytes {
		return nil, fmt.Errorf("%w: %d bytes are more than the %d allowed", ErrCorrupt, len(src), MaxTableBytes)
	}
	if len(src) > 0 && src[0] > tableVersion {
		return nil, ErrLater
	}
	if len(src) < 2 || src[0] != tableVersion || src[1] > modeBindsTokens {
		return nil, fmt.Errorf("%w: its head", ErrCorrupt)
	}
	d := record.NewStrictDecoder(src[2:])
	t := &Table{On: src[1] == modeOn, BindsTokens: src[1] == modeBindsTokens}
	// Only the size limits the callers. Tasks add to the tokens, and each of their holders may have another role.
	for n := d.UpTo(MaxTableBytes); n > 0 && !d.Failed(); n-- {
		c := Caller{ID: d.TextUpTo(MaxNameBytes), Name: d.TextUpTo(MaxNameBytes)}
		c.ExpiresMillis = int64(d.UpTo(math.MaxInt64))
		c.Roles = decodeList(&d, MaxCallerRoles, MaxNameBytes)
		if len(t.Callers) > 0 && t.Callers[len(t.Callers)-1].ID >= c.ID {
			d.Fail() // callers must be strictly ascending, because find uses a binary search
		}
		t.Callers = append(t.Callers, c)
	}
	t.Roles = decodeList(&d, MaxRoles, MaxTableBytes)
	if !d.Done() {
		return nil, fmt.Errorf("%w: a field is wrong, or bytes are left over", ErrCorrupt)
	}
	return t, nil
}

func decodeList(d *record.Decoder, most uint64, longest int) (list []string) {
	for n := d.UpTo(most); n > 0 && !d.Failed(); n-- {
		list = append(list, d.TextUpTo(longest))
	}
	return list
}
