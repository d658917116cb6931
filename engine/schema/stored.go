package schema

import (
	"bytes"
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"

	"lockstep/engine/lang"
	"lockstep/engine/record"
	"lockstep/engine/schema/tree"
	"lockstep/engine/zone"
)

// annexMark ends the canonical text if more follows. JSON never has this byte.
const annexMark = 0

// Stored returns the form for logs and stores from format 7 on: the canonical text, and if the document
// has more, annexMark, the zones (name, release, TZif) after their number, and the outline if there is one.
func (d *Document) Stored() []byte {
	outline := d.Outline()
	if outline == nil && len(d.zones) == 0 {
		return d.canonical
	}
	dst := d.appendZones(append(slices.Clip(d.canonical), annexMark))
	if outline != nil {
		dst = outline.AppendBinary(dst)
	}
	return dst
}

// Meaning returns all that outcomes depend on: the stored form without the outline.
func (d *Document) Meaning() []byte {
	return (&Document{canonical: d.canonical, zones: d.zones}).Stored()
}

// Hash returns the SHA-256 of the Meaning.
func (d *Document) Hash() [sha256.Size]byte { return sha256.Sum256(d.Meaning()) }

// Same reports whether two documents have the same meaning.
func (d *Document) Same(other *Document) bool {
	return bytes.Equal(d.canonical, other.canonical) && maps.EqualFunc(d.zones, other.zones, (*zone.Rules).Same)
}

func (d *Document) appendZones(dst []byte) []byte {
	dst = record.AppendNumbers(dst, uint64(len(d.zones)))
	for _, name := range slices.Sorted(maps.Keys(d.zones)) {
		dst = record.AppendTexts(dst, name, d.zones[name].Release, string(d.zones[name].Data))
	}
	return dst
}

// ParseLogged parses the document of a log entry as a group with a language version does. annexed
// says whether its format allows more than the canonical text.
func ParseLogged(src []byte, language uint32, annexed bool) (*Document, []Problem) {
	var annex []byte
	if annexed {
		src, annex, annexed = bytes.Cut(src, []byte{annexMark})
	}
	sections := Sections()
	if language < lang.ApplicationsVersion {
		sections = sections[:earlySections]
	}
	var ps tree.Problems
	root := parseFile("", src, &ps)
	if root == nil || !checkSections(root, sections, &ps) {
		return nil, ps.List()
	}
	doc := newDocument(root)
	if annexed && !doc.decodeAnnex(annex) {
		return nil, []Problem{{Detail: "the time zones or lines that follow the document are damaged"}}
	}
	return doc, nil
}

func (d *Document) decodeAnnex(annex []byte) bool {
	in := record.NewDecoder(annex)
	d.zones = map[string]*zone.Rules{}
	for range in.UpTo(MaxTimeZones) {
		name := in.Text()
		rules, err := zone.Parse(in.Text(), in.Bytes())
		if err != nil {
			return false
		}
		d.zones[name] = rules
	}
	if len(in.Rest()) > 0 {
		d.outline.Store(tree.DecodeOutline(&in, maxDocumentDepth))
	}
	return in.Done()
}

// reparse parses a stored document. If that fails, the store is damaged.
func reparse(stored []byte) (*Document, error) {
	doc, problems := ParseLogged(stored, lang.NewestVersion, true)
	if problems != nil {
		return nil, fmt.Errorf("reading the stored schema document: %s", problems[0])
	}
	return doc, nil
}
