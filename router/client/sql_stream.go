package client

import (
	"bufio"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"reflect"
	"time"
)

// ErrIncomplete means that a stream of rows ended early. The error also wraps the cause, which is
// a *Problem if the server reported one.
var ErrIncomplete = errors.New("the result is incomplete")

// SQLRows iterates over a result of any length. It is not safe for concurrent use.
type SQLRows struct {
	Revision uint64   `json:"revision"`
	Columns  []Column `json:"columns"` // in a long result, expressions have the type "any"
	Warnings []string `json:"warnings,omitempty"`

	body    io.Closer
	lines   *bufio.Scanner
	values  []json.RawMessage
	mapping *rowMapping
	count   int
	closed  bool
	err     error
}

// StreamSQL runs a statement at one revision and returns its rows as they arrive. Call Next until
// it returns false, then check Err. Call Close if you stop earlier.
//
// Only ctx limits its time. It tries the servers in turn until one answers, and gives a nearby one
// half the time to begin. It doesn't repeat a stream that fails later, because the remaining rows
// would come from another revision.
func (c *Client) StreamSQL(ctx context.Context, group string, s Statement, o SQLOptions) (*SQLRows, error) {
	ctx = c.withCaller(ctx)
	body, err := sendStatement(ctx, group, s, o, func(ctx context.Context, request *call) (io.ReadCloser, error) {
		request.header.Set("Accept", typeNDJSON)
		if deadline, ok := ctx.Deadline(); ok {
			request.header.Set("Request-Timeout", seconds(askedTime(time.Until(deadline), 0)))
		}
		return c.begin(ctx, request)
	})
	if err != nil {
		return nil, err
	}
	r := &SQLRows{body: body, lines: bufio.NewScanner(body)}
	r.lines.Buffer(make([]byte, chunkBytes), maxAnswerBytes)
	if !r.lines.Scan() || json.Unmarshal(r.lines.Bytes(), r) != nil || len(r.Columns) == 0 {
		r.fail(r.unreadable())
		return nil, r.err
	}
	return r, nil
}

// Next moves to the next row. It returns false at the end and after an error.
func (r *SQLRows) Next() bool {
	r.values = nil
	switch {
	case r.closed:
	case !r.lines.Scan():
		r.fail(r.unreadable())
	case json.Unmarshal(r.lines.Bytes(), &r.values) == nil && len(r.values) == len(r.Columns):
		r.count++
		return true
	default:
		r.finish(r.lines.Bytes())
	}
	return false
}

// finish checks the line after the last row.
func (r *SQLRows) finish(line []byte) {
	var end struct {
		Complete bool   `json:"complete"`
		Rows     int    `json:"rows"`
		Code     string `json:"code"`
	}
	switch err := json.Unmarshal(line, &end); {
	case err == nil && end.Code != "":
		r.fail(problemOf("", 0, nil, line))
	case err != nil || !end.Complete:
		r.fail(r.unreadable())
	case end.Rows != r.count:
		r.fail(fmt.Errorf("the server sent %d", end.Rows))
	default:
		r.lines.Scan() // reading to the end lets the connection be reused
		r.Close()
	}
}

func (r *SQLRows) unreadable() error {
	if r.lines.Err() != nil || len(r.lines.Bytes()) == 0 {
		return cmp.Or(r.lines.Err(), io.ErrUnexpectedEOF)
	}
	return fmt.Errorf("unexpected line %s", excerpt(r.lines.Bytes()))
}

func (r *SQLRows) fail(cause error) {
	r.err = fmt.Errorf("%w after %d rows: %w", ErrIncomplete, r.count, cause)
	r.Close()
}

// Values returns the current row, one JSON value per column.
func (r *SQLRows) Values() []json.RawMessage { return r.values }

// Scan stores the current row in a struct, by the rules of Client.Select.
func (r *SQLRows) Scan(into any) (err error) {
	target := reflect.ValueOf(into)
	if target.Kind() != reflect.Pointer || target.IsNil() {
		return fmt.Errorf("client: Scan needs a pointer to a struct, not %T", into)
	}
	if r.values == nil {
		return errors.New("client: there is no row: call Scan only after Next returned true")
	}
	if r.mapping == nil || r.mapping.row != target.Type() {
		if r.mapping, err = newRowMapping(target.Type(), r.Columns); err != nil {
			return err
		}
	}
	return r.mapping.scan(r.count, r.values, target)
}

// Err returns an ErrIncomplete if the stream failed.
func (r *SQLRows) Err() error { return r.err }

// Close ends the stream. It may be called more than once.
func (r *SQLRows) Close() {
	r.closed, r.values = true, nil
	_ = r.body.Close() // it was only read
}
