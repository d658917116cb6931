package exporter

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/http"
	"slices"
	"strings"

	"lockstep/cmd/lockstep/internal/selection"
	"lockstep/engine/prose"
	"lockstep/router/client"
)

// These limit the rows that wait for one query, which evaluates the condition for them.
const (
	maxJudgedRows  = 500
	maxJudgedBytes = 4 << 20
)

// Choose leaves out all tables but the named ones.
func (e *Export) Choose(names []string) error {
	var all []string
	for _, t := range e.Tables {
		all = append(all, t.Name)
	}
	for _, name := range names {
		if !slices.ContainsFunc(e.Tables, func(t *Table) bool { return name != "" && t.hasName(name) }) {
			return &prose.NoTableError{Owner: e.group, Name: name, Tables: all}
		}
	}
	var chosen []*Table
	for _, t := range e.Tables {
		if slices.ContainsFunc(names, t.hasName) {
			chosen = append(chosen, t)
		} else {
			e.Unchosen = append(e.Unchosen, t.Name)
		}
	}
	if !slices.Contains(chosen, e.Tables[0]) {
		e.Close()
		e.first = nil
	}
	e.Tables = chosen
	return nil
}

// Where leaves out the rows for which an expression over row is false. It must fit every table,
// because neither all rows nor none would be a safe guess for a table that lacks its column.
func (e *Export) Where(ctx context.Context, expression string) error {
	e.where = expression
	var fitting []string
	var first error
	for _, t := range e.Tables {
		_, err := e.judge(ctx, t, nil)
		switch {
		case err == nil:
			fitting = append(fitting, t.Name)
		case !client.HasCode(err, "invalid"):
			return err
		case first == nil:
			first = fmt.Errorf("table %s: --where: %w", t.Name, selection.AdviseRow(err))
		}
	}
	if first != nil && len(fitting) > 0 {
		return fmt.Errorf("%w\nThe expression fits only --tables %s; export the others separately", first, strings.Join(fitting, ","))
	}
	return first
}

// Passed returns the number of rows that Where has left out so far. It is safe for concurrent use.
func (e *Export) Passed() int64 { return e.passed.Load() }

// writeSelected lets the group evaluate the condition, so that it has the types and functions of the
// schema. It asks by key, because one scan could exceed a query's budget before it finds a row.
func (e *Export) writeSelected(ctx context.Context, t *Table, stream *client.TableRows, write func(row []byte) error) error {
	for {
		var rows [][]byte
		for size := 0; len(rows) < maxJudgedRows && size < maxJudgedBytes && stream.Next(); {
			rows = append(rows, bytes.Clone(stream.Row()))
			size += len(stream.Row())
		}
		if len(rows) == 0 {
			return nil
		}
		keys, err := t.keysOf(rows)
		if err != nil {
			return err
		}
		selected, err := e.judge(ctx, t, keys)
		if err != nil {
			return fmt.Errorf("--where: %w", err)
		}
		for i, row := range rows {
			if !selected[i] {
				t.Passed++
				e.passed.Add(1)
			} else if err := write(row); err != nil {
				return err
			}
		}
	}
}

// rowKey has the values of a key by column, exactly as they were read.
type rowKey map[string]json.RawMessage

func (t *Table) keysOf(rows [][]byte) ([]rowKey, error) {
	var s splitter
	keys := make([]rowKey, len(rows))
	for i, row := range rows {
		cells, err := s.split(t, row)
		if err != nil {
			return nil, err
		}
		keys[i] = rowKey{}
		for k, name := range t.key {
			keys[i][name] = cells[k].json
		}
	}
	return keys, nil
}

// judge reports for each key whether its row satisfies the condition at the export's revision.
func (e *Export) judge(ctx context.Context, t *Table, keys []rowKey) (selected []bool, err error) {
	doc, err := t.query(keys, e.where)
	if err != nil {
		return nil, err
	}
	answer, err := e.client.QueryWith(ctx, e.group, doc, client.QueryOptions{ReadOptions: client.ReadOptions{AtRevision: e.Revision}})
	switch {
	case causedByRows(err) && len(keys) > 1:
		first, err := e.judge(ctx, t, keys[:len(keys)/2])
		if err != nil {
			return nil, err
		}
		second, err := e.judge(ctx, t, keys[len(keys)/2:])
		return append(first, second...), err
	case causedByRows(err) && len(keys) == 1:
		key, _ := json.Marshal(keys[0]) // the query had it too
		return nil, fmt.Errorf("row %.200s: %w", key, err)
	case err != nil:
		return nil, err
	}
	if json.Unmarshal(answer.Result, &selected) != nil || len(selected) != len(keys) {
		return nil, fmt.Errorf("unexpected answer to a query: %.100s", answer.Result)
	}
	return selected, nil
}

// causedByRows reports whether a query could succeed with fewer rows.
func causedByRows(err error) bool {
	p, ok := errors.AsType[*client.Problem](err)
	if !ok {
		return false
	}
	return p.Status == http.StatusRequestEntityTooLarge || slices.Contains([]string{"limit_exceeded", "cost_exceeded", "evaluation_error"}, p.Code)
}

func (t *Table) query(keys []rowKey, where string) ([]byte, error) {
	type object = map[string]any
	types, prefix := object{}, []string{}
	for i, name := range t.key {
		types[name] = t.columns[i].Type
		prefix = append(prefix, selection.KeyVariable+"."+name)
	}
	scan := object{"table": t.Name, "prefix": prefix, "where": where, "as": "found"}
	each := object{"in": "params.items", "as": selection.KeyVariable, "do": []object{{"scan": scan}}, "collect": "size(found) > 0", "into": "matches"}
	return json.Marshal(object{
		"steps":  []object{{"each": each}},
		"types":  object{"items": []object{types}},
		"params": object{"items": append([]rowKey{}, keys...)},
		"return": "matches",
	})
}
