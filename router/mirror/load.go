package mirror

import (
	"context"
	"fmt"
	"io"
	"slices"
	"strings"

	"lockstep/router/client"
)

// stage loads a table's rows at a revision into a new table, and returns its quoted name. That is
// temporary, unless it is to stay under the given name.
func (s *session) stage(ctx context.Context, into *target, t *table, revision uint64, as string) (string, error) {
	into.watch.whole.Store(true)
	// Reports read from left to right, so the key comes first.
	var columns []string
	for _, id := range slices.Concat(t.Key, slices.DeleteFunc(t.all(), t.isKey)) {
		columns = append(columns, columnDefinition(t.column(id)))
	}
	name := "pg_temp." + ownName("rows")
	if as != "" {
		name = into.name(as)
	}
	if _, err := into.Exec(ctx, fmt.Sprintf("CREATE TABLE %s (%s)", name, strings.Join(columns, ", "))); err != nil {
		return "", fmt.Errorf("table %s: %w", t.Name, err)
	}
	rows, err := s.source.StreamTable(ctx, s.cfg.Group, t.Name, client.TableOptions{ReadOptions: client.ReadOptions{AtRevision: revision}})
	if err != nil {
		return "", fmt.Errorf("reading the table %s: %w", t.Name, err)
	}
	defer rows.Close()
	text := &copyText{rows: rows, encoder: t.encoder(), counted: func(rows int) {
		into.watch.arm()
		s.counted(t.Name, rows)
	}}
	into.watch.arm()
	_, err = into.PgConn().CopyFrom(ctx, text, fmt.Sprintf("COPY %s (%s) FROM STDIN", name, t.list("", t.all())))
	into.watch.disarm()
	if text.err != nil && text.err != io.EOF { // the server only repeats its text
		return "", text.err
	}
	if hasState(err, tooBig) && text.widest != nil { // the server's line number is that of a later row
		err = refusedRow(err, t, text.widest)
	}
	if err == nil && as != "" { // an index is built faster afterwards
		_, err = into.Exec(ctx, addKey(name, t))
	}
	if err != nil {
		return "", fmt.Errorf("loading the table %s: %w", t.Name, err)
	}
	return name, nil
}

// copyText reads a table stream in the text format of COPY.
type copyText struct {
	rows    *client.TableRows
	encoder *encoder
	counted func(rows int)
	buf     []byte
	sent    int
	err     error
	widest  []byte // the row that needs most room in a page
	width   int
}

func (c *copyText) Read(p []byte) (int, error) {
	if c.sent == len(c.buf) && c.err == nil {
		c.buf, c.sent = c.buf[:0], 0
		c.fill(len(p))
	}
	if c.sent == len(c.buf) {
		return 0, c.err
	}
	n := copy(p, c.buf[c.sent:])
	c.sent += n
	return n, nil
}

func (c *copyText) fill(size int) {
	rows := 0
	for ; len(c.buf) < size; rows++ {
		if !c.rows.Next() {
			if c.err = io.EOF; c.rows.Err() != nil {
				c.err = fmt.Errorf("reading the table %s: %w", c.encoder.table.Name, c.rows.Err())
			}
			break
		}
		var cells [][]byte
		if cells, c.err = c.encoder.row(c.rows.Row()); c.err != nil {
			break
		}
		c.buf = appendLine(c.buf, cells)
		if width := c.encoder.table.width(cells); width > c.width {
			c.widest, c.width = append(c.widest[:0], c.rows.Row()...), width
		}
	}
	c.counted(rows)
}

// width estimates the bytes of a row in a page. PostgreSQL moves longer values out, and leaves a pointer.
func (t *table) width(cells [][]byte) (sum int) {
	const longestInline, pointer = 23, 18
	for i, cell := range cells {
		if len(cell) > longestInline && !t.isKey(t.Columns[i].ID) {
			sum += pointer
		} else if cell != nil {
			sum += 1 + len(cell)
		}
	}
	return sum
}

func appendLine(dst []byte, cells [][]byte) []byte {
	for _, cell := range cells {
		if cell == nil {
			dst = append(dst, `\N`...)
		}
		for _, b := range cell {
			switch b {
			case '\\':
				dst = append(dst, `\\`...)
			case '\t':
				dst = append(dst, `\t`...)
			case '\n':
				dst = append(dst, `\n`...)
			case '\r':
				dst = append(dst, `\r`...)
			default:
				dst = append(dst, b)
			}
		}
		dst = append(dst, '\t')
	}
	dst[len(dst)-1] = '\n'
	return dst
}
