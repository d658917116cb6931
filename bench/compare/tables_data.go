package compare

import (
	"context"
	"crypto/sha256"
	"encoding/binary"
	"encoding/csv"
	"fmt"
	"io"
	"math/rand/v2"
	"os"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/router/client"
)

const (
	ordersPerCustomer = 20
	// loadRows is the number of rows in one import or COPY. So many fit a transaction's limits.
	loadRows = 2000
)

// tablesSchema ends with the indexes of orders, so that placedIndex can be appended.
const tablesSchema = `
tables:
  customers:
    key: [id]
    columns: {id: {type: int}, country: {type: string}}
  orders:
    key: [id]
    columns:
      id: {type: int}
      customer: {type: int}
      placed: {type: timestamp}
      status: {type: string}
      total: {type: decimal, scale: 2}
      note: {type: string}
    indexes:
      by_customer: {columns: [customer]}
`

const placedIndex = "      by_placed: {columns: [placed]}\n"

// postgresTables also sets the time zone, because Lockstep's dates are in UTC.
const postgresTables = `
SET TIME ZONE 'UTC';
CREATE TABLE customers (id bigint PRIMARY KEY, country text NOT NULL);
CREATE TABLE orders (id bigint PRIMARY KEY, customer bigint NOT NULL, placed timestamptz NOT NULL,
	status text NOT NULL, total numeric(12,2) NOT NULL, note text NOT NULL);
CREATE INDEX ON orders (customer)`

// generatedTable makes rows one at a time. A row's text is both a line of CSV and the inside of a JSON array.
type generatedTable struct {
	name    string
	columns []string
	rows    int
	row     func(id int) string
}

func generateTables(seed uint64, orders int) []generatedTable {
	r := rand.New(rand.NewPCG(seed, 0))
	customers := orders / ordersPerCustomer
	statuses := []string{"open", "paid", "paid", "sent"}
	customer := func(id int) string { return fmt.Sprintf(`%d,"c%d"`, id, r.IntN(40)) }
	order := func(id int) string {
		placed := time.Unix(1_700_000_000+r.Int64N(100_000_000), 0).UTC().Format(time.RFC3339)
		status := statuses[r.IntN(len(statuses))]
		total := fmt.Sprintf("%d.%02d", r.IntN(10_000), r.IntN(100))
		note := fmt.Sprintf("%016x%016x%016x", r.Uint64(), r.Uint64(), r.Uint64())
		return fmt.Sprintf(`%d,%d,"%s","%s","%s","%s"`, id, r.IntN(customers), placed, status, total, note)
	}
	return []generatedTable{
		{"customers", []string{"id", "country"}, customers, customer},
		{"orders", []string{"id", "customer", "placed", "status", "total", "note"}, orders, order},
	}
}

// loadTables gives each batch of rows to both systems, so that bench never holds more than one.
func (p *pair) loadTables(ctx context.Context, cfg *Config) error {
	if err := p.exec(ctx, postgresTables); err != nil {
		return err
	}
	for _, table := range generateTables(cfg.Seed, cfg.Tables.Rows) {
		for first := 0; first < table.rows; first += loadRows {
			cfg.Progress(fmt.Sprintf("loading %s: %d of %d rows", table.name, first, table.rows))
			rows := make([]string, min(loadRows, table.rows-first))
			for i := range rows {
				rows[i] = table.row(first + i)
			}
			if err := p.loadBatch(ctx, &table, rows); err != nil {
				return fmt.Errorf("loading %s: %w", table.name, err)
			}
		}
	}
	cfg.Progress("vacuuming postgresql")
	// Without the checkpoint, PostgreSQL would write the loaded pages during the turns.
	return p.exec(ctx, "VACUUM ANALYZE customers, orders", "CHECKPOINT")
}

func (p *pair) loadBatch(ctx context.Context, table *generatedTable, rows []string) error {
	ctx, cancel := context.WithTimeout(ctx, jobTime)
	defer cancel()
	batch := client.ImportBatch{Table: table.name, Columns: table.columns, Rows: []byte("[[" + strings.Join(rows, "],[") + "]]")}
	result, err := p.cluster.Client().Import(ctx, p.cluster.Group, &batch)
	if err != nil {
		return fmt.Errorf("lockstep: %w", err)
	}
	if len(result.Rejected) > 0 {
		return fmt.Errorf("lockstep rejected a row: %s", result.Rejected[0].Message)
	}
	lines := strings.NewReader(strings.Join(rows, "\n"))
	if _, err := p.conn.PgConn().CopyFrom(ctx, lines, "COPY "+table.name+" FROM STDIN CSV"); err != nil {
		return fmt.Errorf("postgresql: %w", err)
	}
	return nil
}

// digestExport returns the number and a digest of the orders in a CSV file with a header. The digest is a
// sum, so the order of the rows doesn't matter. layout is the file's form of timestamps.
func digestExport(path, layout string) (answer, error) {
	file, err := os.Open(path)
	if err != nil {
		return nil, err
	}
	defer file.Close()
	records := csv.NewReader(file)
	header, err := records.Read()
	if err != nil {
		return nil, fmt.Errorf("reading the export's header: %w", err)
	}
	placed := slices.Index(header, "placed")
	if placed < 0 {
		return nil, fmt.Errorf("the export's header %q lacks the column placed", header)
	}
	var sum uint64
	for count := 0; ; count++ {
		fields, err := records.Read()
		if err == io.EOF {
			return answer{header, {fmt.Sprintf("%d rows with the digest %016x", count, sum)}}, nil
		}
		if err != nil {
			return nil, fmt.Errorf("reading the export: %w", err)
		}
		at, err := time.Parse(layout, fields[placed])
		if err != nil {
			return nil, fmt.Errorf("reading the export: %w", err)
		}
		fields[placed] = strconv.FormatInt(at.UnixNano(), 10)
		sum += hashOf(strings.Join(fields, "\x00"))
	}
}

// hashOf returns a hash that can be summed. With a weak one, the errors of two rows could cancel out.
func hashOf(text string) uint64 {
	sum := sha256.Sum256([]byte(text))
	return binary.BigEndian.Uint64(sum[:])
}
