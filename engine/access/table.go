package access

import (
	"encoding/binary"
	"errors"
	"fmt"
	"math"
)

// Table is the access table of a group: the part of the catalog that says who may do what
// in it, at one revision.
type Table struct {
	On      bool     // callers must be authenticated; otherwise everybody may do everything
	Callers []Caller // the callers with a role in this group, in byte order of their ids
	Roles   []string // the documents of users' roles that they have, in byte order of their names
}

// Caller is the owner of a token or a certificate.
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
//	table  = 1:1 on:1 callers:count caller* roles:count role*
//	caller = id name expires_ms roles:count name*
//
// Integers are varints. Texts are preceded by their length.
const tableVersion = 1

// Append appends the encoded table. Equal tables have equal bytes.
func (t *Table) Append(dst []byte) []byte {
	on := byte(0)
	if t.On {
		on = 1
	}
	dst = binary.AppendUvarint(append(dst, tableVersion, on), uint64(len(t.Callers)))
	for i := range t.Callers {
		c := &t.Callers[i]
		dst = appendText(appendText(dst, c.ID), c.Name)
		dst = appendTexts(binary.AppendUvarint(dst, uint64(c.ExpiresMillis)), c.Roles)
	}
	return appendTexts(dst, t.Roles)
}

func appendText(dst []byte, s string) []byte {
	return append(binary.AppendUvarint(dst, uint64(len(s))), s...)
}

func appendTexts(dst []byte, list []string) []byte {
	dst = binary.AppendUvarint(dst, uint64(len(list)))
	for _, s := range list {
		dst = appendText(dst, s)
	}
	return dst
}

// Decode decodes a table, which does not refer to src.
func Decode(src []byte) (*Table, error) {
	if len(src) > MaxTableBytes {
		return nil, fmt.Errorf("%w: %d bytes are more than the %d allowed", ErrCorrupt, len(src), MaxTableBytes)
	}
	if len(src) > 0 && src[0] > tableVersion {
		return nil, ErrLater
	}
	if len(src) < 2 || src[0] != tableVersion || src[1] > 1 {
		return nil, fmt.Errorf("%w: its head", ErrCorrupt)
	}
	d := decoder{src: src[2:]}
	t := &Table{On: src[1] == 1}
	for n := d.count(MaxCallers); n > 0 && !d.bad; n-- {
		c := Caller{ID: d.text(MaxNameBytes), Name: d.text(MaxNameBytes)}
		c.ExpiresMillis = int64(d.number(math.MaxInt64))
		c.Roles = d.texts(MaxCallerRoles, MaxNameBytes)
		if len(t.Callers) > 0 && t.Callers[len(t.Callers)-1].ID >= c.ID {
			d.bad = true // callers must be strictly ascending, because find uses a binary search
		}
		t.Callers = append(t.Callers, c)
	}
	t.Roles = d.texts(MaxRoles, MaxTableBytes)
	if d.bad || len(d.src) > 0 {
		return nil, fmt.Errorf("%w: a field is wrong, or bytes are left over", ErrCorrupt)
	}
	return t, nil
}

// decoder decodes fields. After an error it returns zeros.
type decoder struct {
	src []byte
	bad bool
}

func (d *decoder) number(most uint64) uint64 {
	v, n := binary.Uvarint(d.src)
	if d.bad || n <= 0 || n > 1 && d.src[n-1] == 0 || v > most {
		d.bad = true
		return 0
	}
	d.src = d.src[n:]
	return v
}

// count reads the length of a list whose elements take at least a byte each.
func (d *decoder) count(most int) int {
	return int(d.number(uint64(min(most, len(d.src)))))
}

func (d *decoder) text(most int) string {
	n := d.count(most)
	if d.bad || n > len(d.src) {
		d.bad = true
		return ""
	}
	text := string(d.src[:n])
	d.src = d.src[n:]
	return text
}

func (d *decoder) texts(most, longest int) (list []string) {
	for n := d.count(most); n > 0 && !d.bad; n-- {
		list = append(list, d.text(longest))
	}
	return list
}
