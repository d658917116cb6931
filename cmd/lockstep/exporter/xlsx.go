package exporter

import (
	"archive/zip"
	"bufio"
	"compress/flate"
	"encoding/xml"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Limits of Excel.
const (
	maxSheetRows = 1 << 20
	maxSheetName = 31
	maxCellChars = 32767 // in UTF-16
	maxDigits    = 15
)

const (
	schemas      = "http://schemas.openxmlformats.org/"
	sheetSpace   = `xmlns="` + schemas + `spreadsheetml/2006/main"`
	relationship = schemas + "officeDocument/2006/relationships"
)

type workbook struct {
	zip     *zip.Writer
	out     *bufio.Writer // of the current part; it keeps the first error
	sheets  []string
	rows    int // in the current sheet
	maxRows int
	line    []byte
}

// XLSX writes a workbook with a sheet for each table. A long table continues on more sheets.
func XLSX(w io.Writer) Format {
	z := zip.NewWriter(w)
	z.RegisterCompressor(zip.Deflate, func(w io.Writer) (io.WriteCloser, error) { return flate.NewWriter(w, flate.BestSpeed) })
	return &workbook{zip: z, out: bufio.NewWriterSize(nil, bufferBytes), maxRows: maxSheetRows}
}

// part starts the next file in the archive.
func (w *workbook) part(name, content string) error {
	to, err := w.zip.CreateHeader(&zip.FileHeader{Name: name, Method: zip.Deflate, Modified: time.Now()})
	if err != nil {
		return err
	}
	w.out.Reset(to)
	_, err = io.WriteString(to, xml.Header+content)
	return err
}

// sheetName returns an unused name. Excel ignores case and reserves "History".
func (w *workbook) sheetName(table string) string {
	for n, suffix := 2, ""; ; n++ {
		name := table[:min(len(table), maxSheetName-len(suffix))] + suffix
		same := func(other string) bool { return strings.EqualFold(name, other) }
		if !same("History") && !slices.ContainsFunc(w.sheets, same) {
			return name
		}
		suffix = fmt.Sprintf(" (%d)", n)
	}
}

func (w *workbook) begin(t *Table) error {
	w.sheets, w.rows = append(w.sheets, w.sheetName(t.Name)), 1
	b := fmt.Appendf(nil, `<worksheet %s><sheetViews><sheetView workbookViewId="0">`+
		`<pane ySplit="1" topLeftCell="A2" activePane="bottomLeft" state="frozen"/></sheetView></sheetViews>`+
		`<cols><col min="1" max="%d" width="22" customWidth="1"/></cols><sheetData><row r="1">`, sheetSpace, len(t.columns))
	for i, c := range t.columns {
		b = fmt.Appendf(startCell(b, i, 1), headerStyle+` t="inlineStr"><is><t>%s</t></is></c>`, appendXMLText(nil, []byte(c.Name)))
	}
	return w.part(fmt.Sprintf("xl/worksheets/sheet%d.xml", len(w.sheets)), string(b)+"</row>")
}

func (w *workbook) row(t *Table, cells []cell) (err error) {
	if w.rows == w.maxRows {
		if err := w.end(t); err != nil {
			return err
		}
		if err := w.begin(t); err != nil {
			return err
		}
	}
	w.rows++
	b := append(strconv.AppendInt(append(w.line[:0], `<row r="`...), int64(w.rows), 10), `">`...)
	for i, c := range cells {
		if c.isNull() {
			continue
		}
		if b, err = finishCell(startCell(b, i, w.rows), t.columns[i].Type, c.text); err != nil {
			return fmt.Errorf("%s: %w", t.place(cells, i), err)
		}
	}
	w.line = append(b, "</row>"...)
	_, err = w.out.Write(w.line)
	return err
}

func (w *workbook) end(*Table) error {
	_, _ = w.out.WriteString("</sheetData></worksheet>")
	return w.out.Flush()
}

// finish writes the parts that list the sheets.
func (w *workbook) finish() error {
	const (
		partType = `<Override PartName="/xl/%s.xml" ContentType="application/vnd.openxmlformats-officedocument.spreadsheetml.%s+xml"/>`
		link     = `<Relationship Id="rId%d" Type="` + relationship + `/%s" Target="%s.xml"/>`
		linkList = `<Relationships xmlns="` + schemas + `package/2006/relationships">%s</Relationships>`
	)
	types := fmt.Appendf(nil, partType+partType, "workbook", "sheet.main", "styles", "styles")
	links := fmt.Appendf(nil, link, len(w.sheets)+1, "styles", "styles")
	var sheets []byte
	for i, name := range w.sheets {
		path := fmt.Sprint("worksheets/sheet", i+1)
		types = fmt.Appendf(types, partType, path, "worksheet")
		links = fmt.Appendf(links, link, i+1, "worksheet", path)
		sheets = fmt.Appendf(sheets, `<sheet name="%s" sheetId="%d" r:id="rId%[2]d"/>`, appendXMLText(nil, []byte(name)), i+1)
	}
	for _, part := range [][2]string{
		{"[Content_Types].xml", `<Types xmlns="` + schemas + `package/2006/content-types"><Default Extension="xml" ContentType="application/xml"/>` +
			`<Default Extension="rels" ContentType="application/vnd.openxmlformats-package.relationships+xml"/>` + string(types) + `</Types>`},
		{"_rels/.rels", fmt.Sprintf(linkList, fmt.Sprintf(link, 1, "officeDocument", "xl/workbook"))},
		{"xl/_rels/workbook.xml.rels", fmt.Sprintf(linkList, links)},
		{"xl/workbook.xml", `<workbook ` + sheetSpace + ` xmlns:r="` + relationship + `"><bookViews><workbookView/></bookViews><sheets>` + string(sheets) + `</sheets></workbook>`},
		{"xl/styles.xml", styles()},
	} {
		if err := w.part(part[0], part[1]); err != nil {
			return err
		}
	}
	return w.zip.Close()
}

// abort has nothing to do, because an archive without its directory is invalid.
func (w *workbook) abort() {}
