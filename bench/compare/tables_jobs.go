package compare

import (
	"bufio"
	"cmp"
	"context"
	"errors"
	"fmt"
	"math"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"

	"lockstep/router/client"
)

// The kinds of jobs. Only the six reports count for the median and the maximum.
const (
	sixReports  = "six reports"
	moreReports = "more reports"
	maintenance = "maintenance"
)

// job is one kind of work on the whole table, as both systems do it.
type job struct {
	kind, name string
	do         [2]func(context.Context, *stopwatch) (answer, error) // by side
	inexact    bool                                                 // the answer has an average, which Lockstep computes as a double
}

// answer is the result of a job: rows of values, as text.
type answer [][]string

// stopwatch times the part of a job that is measured. Checking and cleaning up are not.
type stopwatch struct{ seconds float64 }

func (w *stopwatch) time(work func() error) error {
	began := time.Now()
	err := work()
	w.seconds = time.Since(began).Seconds()
	return err
}

// tableReport is a SELECT. If it has several rows, their order is total.
type tableReport struct {
	kind, name, sql string
	postgres        string // empty: the same as sql
	inexact         bool
}

func tableReports() []tableReport {
	const byMonth = "select %s as month, count(*), sum(total) from orders group by 1 order by 1"
	const join = "from orders o join customers c on c.id = o.customer"
	return []tableReport{
		{kind: sixReports, name: "count with a filter", sql: "select count(*) from orders where status = 'open'"},
		{kind: sixReports, name: "group by", sql: "select status, count(*), sum(total) from orders group by status order by status"},
		{
			kind: sixReports, name: "top ten customers",
			sql: "select customer, sum(total) as t from orders group by customer order by t desc, customer limit 10",
		},
		{kind: sixReports, name: "join and group", sql: "select c.country, sum(o.total) " + join + " group by c.country order by c.country"},
		{kind: sixReports, name: "sort, first 50", sql: "select id from orders order by total desc, id limit 50"},
		{kind: sixReports, name: "like", sql: "select count(*) from orders where note like '%abc%'"},
		{
			kind: moreReports, name: "group by month",
			sql: fmt.Sprintf(byMonth, "strftime('%Y-%m', placed)"),
			// PostgreSQL's users group by date_trunc, which is faster than making text of each row.
			postgres: "select to_char(month, 'YYYY-MM'), count, sum from (" + fmt.Sprintf(byMonth, "date_trunc('month', placed)") + ") months order by month",
		},
		{kind: moreReports, name: "count distinct", sql: "select count(distinct customer) from orders where status = 'sent'"},
		{
			kind: moreReports, name: "range of decimals", inexact: true,
			sql: "select count(*), avg(customer), min(customer), max(customer) from orders where total between 1000.50 and 2500.25",
		},
		{
			kind: moreReports, name: "join with filters",
			sql: "select o.status, count(*), sum(o.total) " + join + " where c.country = 'c7' and o.total > 5000 group by o.status order by o.status",
		},
	}
}

// jobs returns the work of one turn. The index comes last, because it leaves work for the background.
func (p *pair) jobs(onlyReports bool) (all []job) {
	for _, report := range tableReports() {
		j := job{kind: report.kind, name: report.name, inexact: report.inexact}
		j.do[ownSide] = timedQuery(p.ownQuery, report.sql)
		j.do[postgresSide] = timedQuery(p.postgresQuery, cmp.Or(report.postgres, report.sql))
		all = append(all, j)
	}
	if onlyReports {
		return all
	}
	export := job{kind: maintenance, name: "export"}
	export.do[ownSide], export.do[postgresSide] = p.ownExport, p.postgresExport
	index := job{kind: maintenance, name: "new index"}
	index.do[ownSide], index.do[postgresSide] = p.ownIndex, p.postgresIndex
	return append(all, export, index)
}

func timedQuery(query func(context.Context, string) (answer, error), sql string) func(context.Context, *stopwatch) (answer, error) {
	return func(ctx context.Context, w *stopwatch) (rows answer, err error) {
		err = w.time(func() error {
			rows, err = query(ctx, sql)
			return err
		})
		return rows, err
	}
}

func (p *pair) ownQuery(ctx context.Context, sql string) (rows answer, err error) {
	result, err := p.cluster.Client().SQL(ctx, p.cluster.Group, client.Statement{SQL: sql}, client.SQLOptions{})
	if err != nil {
		return nil, err
	}
	for _, row := range result.Rows {
		var values []string
		for _, value := range row {
			values = append(values, strings.Trim(string(value), `"`)) // no generated text needs escapes
		}
		rows = append(rows, values)
	}
	return rows, nil
}

func (p *pair) postgresQuery(ctx context.Context, sql string) (rows answer, err error) {
	result := p.conn.PgConn().ExecParams(ctx, sql, nil, nil, nil, nil).Read()
	for _, row := range result.Rows {
		var values []string
		for _, value := range row {
			if value == nil {
				value = []byte("null")
			}
			values = append(values, string(value))
		}
		rows = append(rows, values)
	}
	return rows, result.Err
}

// ownExport runs lockstep export, because the Go client streams rows but writes no CSV.
func (p *pair) ownExport(ctx context.Context, w *stopwatch) (answer, error) {
	c := p.cluster
	path := filepath.Join(c.Dir(), "lockstep.csv")
	defer os.Remove(path)
	cmd := exec.CommandContext(ctx, c.Binary(), "export", c.Group, "orders", "--out", path)
	cmd.Env = c.Environment(c.Servers()...)
	var said strings.Builder
	cmd.Stderr = &said
	if err := w.time(cmd.Run); err != nil {
		return nil, fmt.Errorf("%w: %s", err, said.String())
	}
	return digestExport(path, time.RFC3339)
}

// postgresExport lists the columns in the order of Lockstep's export.
func (p *pair) postgresExport(ctx context.Context, w *stopwatch) (answer, error) {
	file, err := os.Create(filepath.Join(p.cluster.Dir(), "postgresql.csv"))
	if err != nil {
		return nil, err
	}
	defer os.Remove(file.Name())
	err = w.time(func() error {
		out := bufio.NewWriterSize(file, 64<<10)
		_, err := p.conn.PgConn().CopyTo(ctx, out, "COPY orders (id, customer, note, placed, status, total) TO STDOUT CSV HEADER")
		return errors.Join(err, out.Flush(), file.Sync(), file.Close()) // lockstep export syncs too
	})
	if err != nil {
		return nil, err
	}
	return digestExport(file.Name(), "2006-01-02 15:04:05-07")
}

// byPlaced reads a range that is narrow enough for the new index, so the planners should use it.
const byPlaced = "select count(*), sum(id) from orders where placed >= '2025-01-01' and placed < '2025-01-04'"

func (p *pair) ownIndex(ctx context.Context, w *stopwatch) (answer, error) {
	apply := func(schema string) error {
		_, err := p.cluster.Client().PutSchema(ctx, p.cluster.Group, []byte(schema), client.SchemaOptions{AllowDrops: true, AllowBreaks: true})
		return err
	}
	if err := w.time(func() error { return apply(tablesSchema + placedIndex) }); err != nil {
		return nil, err
	}
	rows, err := p.ownQuery(ctx, byPlaced)
	return rows, errors.Join(err, apply(tablesSchema))
}

func (p *pair) postgresIndex(ctx context.Context, w *stopwatch) (answer, error) {
	if err := w.time(func() error { return p.exec(ctx, "CREATE INDEX CONCURRENTLY by_placed ON orders (placed)") }); err != nil {
		return nil, err
	}
	rows, err := p.postgresQuery(ctx, byPlaced)
	return rows, errors.Join(err, p.exec(ctx, "DROP INDEX by_placed"))
}

// difference describes the first difference between the two systems' answers; empty: there is none.
func (j *job) difference(own, theirs answer) string {
	if len(own) != len(theirs) {
		return fmt.Sprintf("lockstep has %d rows, postgresql %d", len(own), len(theirs))
	}
	for i := range own {
		if !slices.EqualFunc(own[i], theirs[i], j.sameValue) {
			return fmt.Sprintf("lockstep has %q, postgresql %q", own[i], theirs[i])
		}
	}
	return ""
}

// doubleError is more than the relative error of an average, and less than one wrong row changes it.
const doubleError = 1e-13

func (j *job) sameValue(a, b string) bool {
	if a == b || !j.inexact {
		return a == b
	}
	x, errX := strconv.ParseFloat(a, 64)
	y, errY := strconv.ParseFloat(b, 64)
	return errX == nil && errY == nil && math.Abs(x-y) <= doubleError*math.Abs(y)
}
