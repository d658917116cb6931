package program

import (
	"bytes"
	"strings"

	"lockstep/engine/lang"
	"lockstep/engine/prose"
	"lockstep/engine/schema"
)

// A batch of an import is logged like an inline transaction. Its source is importPrefix,
// the table and the table's columns, with spaces between them. Its params are importParams.
// The param rows has, for each row:
//
//	the number of cells plus one, then for each cell its column's position in the source
//	and its value; or
//	0, a column's name and a message, if the router could not type the row
//
// Before the rows, it may have 0, the name of a sequence and an int, to which its counter rises.
const importPrefix = "import "

// IsImport reports whether Typed.Source stands for a batch of an import.
func IsImport(source []byte) bool { return bytes.HasPrefix(source, []byte(importPrefix)) }

func importSource(t *schema.Table) []byte {
	source := []byte(importPrefix + t.Name)
	for i := range t.Columns {
		source = append(append(source, ' '), t.Columns[i].Name...)
	}
	return source
}

// The positions in importParams.
const (
	importDone = iota
	importDryRun
	importExisting
	importFrom
	importID
	importNote
	importRows
	importTo
)

// importParams is read-only.
var importParams = [...]Param{
	importDone:     {"done", lang.Type{Kind: lang.KBool, Nullable: true}},
	importDryRun:   {"dry_run", lang.Type{Kind: lang.KBool, Nullable: true}},
	importExisting: {"existing", lang.Type{Kind: lang.KString, Nullable: true}},
	importFrom:     {"from", lang.Type{Kind: lang.KInt, Nullable: true}},
	importID:       {"id", lang.Type{Kind: lang.KString, Nullable: true}},
	importNote:     {"note", lang.Type{Kind: lang.KString, Nullable: true}},
	importRows:     {"rows", lang.Type{Kind: lang.KBytes}},
	importTo:       {"to", lang.Type{Kind: lang.KInt, Nullable: true}},
}

// What an import does with a row whose key exists.
const (
	existingReject = "reject"
	existingSkip   = "skip"
	existingUpdate = "update"
)

// importer is the compiled source of a batch.
type importer struct {
	table   *schema.Table
	columns []int // positions in table.Columns, by position in the source
}

// ImportsInto returns the table if the program is a batch of an import, and otherwise nil.
// Such a program runs with RunImport.
func (p *Program) ImportsInto() *schema.Table {
	if p.importer == nil {
		return nil
	}
	return p.importer.table
}

func (c *Compiled) compileImport(source []byte) (*Program, *Refusal) {
	names := strings.Split(string(source[len(importPrefix):]), " ")
	t, refused := c.importTable(names[0])
	if refused != nil {
		return nil, refused
	}
	im := &importer{table: t}
	for _, name := range names[1:] {
		at, ok := t.Column(name)
		if !ok {
			return nil, refusal(CodeInvalid, "/import/columns", noColumn(t, name))
		}
		im.columns = append(im.columns, at)
	}
	p := c.builtIn("import", importParams[:])
	p.importer, p.uses = im, []Use{{Step: importStep, Table: t.Name, Writes: true}}
	return p, nil
}

func (c *Compiled) importTable(name string) (*schema.Table, *Refusal) {
	if t := c.Table(name); t != nil {
		return t, nil
	}
	var known []string
	for _, t := range c.Tables {
		known = append(known, t.Name)
	}
	return nil, refusalOffering(offer(prose.Tables, known), CodeUnknownTable, "/import/table", "there is no table "+quote(name))
}

func noColumn(t *schema.Table, name string) string {
	return t.Name + " has no column " + quote(name) + "; " + listed("columns", t.RowType.Shape.Fields[:len(t.Columns)])
}
