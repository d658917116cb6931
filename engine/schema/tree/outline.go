package tree

import (
	"cmp"
	"math"
	"slices"
	"strconv"

	"lockstep/engine/record"
)

// Outline has what the canonical form of a document loses: the files, the lines and the order of
// its parts. It is searched by names, so it still serves if the document gains a part. The nil
// Outline knows nothing.
type Outline struct {
	Key   string // or the position in a list
	File  string // empty if unknown
	Line  int    // 0 if unknown
	Parts []*Outline
}

// columnKey names a part of a body's statement whose Line is that statement's column. So the stored form needs no new field.
const columnKey = "@"

// Column returns where a statement of a body begins in its line, from 1. It is 0 for other parts.
func (o *Outline) Column() int {
	if at := o.Find(columnKey); at != nil {
		return at.Line
	}
	return 0
}

// OutlineOf returns the outline of a tree. Without lines it has only the order.
func OutlineOf(n *Node, lines bool) *Outline {
	o := &Outline{File: n.File}
	for i, item := range n.Items {
		part := OutlineOf(item, lines)
		if part.Key, part.Line = strconv.Itoa(i), item.Line; n.Kind == Map {
			part.Key, part.Line = n.Keys[i], n.KeyLine[i]
		}
		if !lines {
			part.Line = 0
		} else if item.Excerpt != nil && (n.Kind == List && item.Kind == Map || part.Key == "return" && n.Excerpt == nil) {
			part.Parts = append(part.Parts, &Outline{Key: columnKey, File: part.File, Line: item.Column})
		}
		o.Parts = append(o.Parts, part)
	}
	return o
}

// Find returns the part at a path, or nil.
func (o *Outline) Find(path ...string) *Outline {
	if o == nil || len(path) == 0 {
		return o
	}
	for _, part := range o.Parts {
		if part.Key == path[0] {
			return part.Find(path[1:]...)
		}
	}
	return nil
}

// Where returns a file and a line for messages: "tables.yaml:12", or "line 12" without a file.
func Where(file string, line int) string {
	switch {
	case line == 0:
		return file
	case file == "":
		return "line " + strconv.Itoa(line)
	}
	return file + ":" + strconv.Itoa(line)
}

// AppendJSON is like n.AppendCanonical, but has the keys in the outline's order. Unknown ones come last.
func (o *Outline) AppendJSON(dst []byte, n *Node) []byte {
	if o == nil || len(n.Items) == 0 {
		return n.AppendCanonical(dst)
	}
	type member struct {
		key     string
		node    *Node
		rank    int
		outline *Outline
	}
	ranks := make(map[string]int, len(o.Parts))
	for i, part := range o.Parts {
		ranks[part.Key] = i
	}
	members := make([]member, len(n.Items))
	for i, item := range n.Items {
		m := member{strconv.Itoa(i), item, len(o.Parts), nil}
		if n.Kind == Map {
			m.key = n.Keys[i]
		}
		if rank, known := ranks[m.key]; known {
			m.rank, m.outline = rank, o.Parts[rank]
		}
		members[i] = m
	}
	brackets := "[]"
	if n.Kind == Map {
		brackets = "{}"
		slices.SortStableFunc(members, func(a, b member) int { return cmp.Compare(a.rank, b.rank) })
	}
	dst = append(dst, brackets[0])
	for _, m := range members {
		if n.Kind == Map {
			dst = append(appendQuoted(dst, m.key), ':')
		}
		dst = append(m.outline.AppendJSON(dst, m.node), ',')
	}
	return append(dst[:len(dst)-1], brackets[1])
}

// AppendBinary appends the stored form of each part: its key, its line, 1 and its file if that is
// another than its parent's or else 0, and its own parts after their number.
func (o *Outline) AppendBinary(dst []byte) []byte { return o.appendBelow(dst, "") }

func (o *Outline) appendBelow(dst []byte, file string) []byte {
	dst = record.AppendNumbers(record.AppendTexts(dst, o.Key), uint64(o.Line))
	if o.File == file {
		dst = append(dst, 0)
	} else {
		dst = record.AppendTexts(append(dst, 1), o.File)
	}
	dst = record.AppendNumbers(dst, uint64(len(o.Parts)))
	for _, part := range o.Parts {
		dst = part.appendBelow(dst, o.File)
	}
	return dst
}

// DecodeOutline reads the stored form. The decoder fails if that is nested deeper than depth.
func DecodeOutline(d *record.Decoder, depth int) *Outline { return decodeBelow(d, depth, "") }

func decodeBelow(d *record.Decoder, depth int, file string) *Outline {
	if depth < 0 {
		d.Fail()
	}
	o := &Outline{Key: d.Text(), Line: int(d.UpTo(math.MaxInt32)), File: file}
	if d.UpTo(1) == 1 {
		o.File = d.Text()
	}
	for n := d.Count(); n > 0 && !d.Failed(); n-- {
		o.Parts = append(o.Parts, decodeBelow(d, depth-1, o.File))
	}
	return o
}
