package data

import (
	"encoding/json"
	"fmt"
	"slices"
	"strings"

	"lockstep/router/client"
)

// anyType is the type of a computed column that has only nulls, or values of several types.
const anyType = "any"

// joinedColumns describes the rows of several groups. A computed column takes its type from its values, so groups
// with one schema may report different types.
type joinedColumns struct {
	groups  []string
	columns [][]client.Column // of each group
	isMixed map[int]bool      // the columns that no single type describes
}

// add refuses a group whose columns mean something else than those of an earlier one.
func (j *joinedColumns) add(group string, columns []client.Column, rows [][]json.RawMessage) error {
	if j.isMixed == nil {
		j.isMixed = map[int]bool{}
	}
	for i, earlier := range j.columns {
		if !slices.EqualFunc(earlier, columns, mayShareColumn) {
			const detail = "%s returns the columns (%s), but %s returns (%s): name those that all groups have, or give them one schema"
			return &client.Problem{Code: "invalid", Detail: fmt.Sprintf(detail, j.groups[i], describeColumns(earlier), group, describeColumns(columns))}
		}
	}
	for i, c := range columns {
		hasValue := func(row []json.RawMessage) bool { return string(row[i]) != "null" }
		if c.Type == anyType && slices.ContainsFunc(rows, hasValue) {
			j.isMixed[i] = true
		}
	}
	if !slices.ContainsFunc(j.columns, func(earlier []client.Column) bool { return slices.Equal(earlier, columns) }) {
		j.groups, j.columns = append(j.groups, group), append(j.columns, columns)
	}
	return nil
}

// mayShareColumn accepts different numbers, because coalesce(sum(weight), 0) is an int in a group without rows.
func mayShareColumn(a, b client.Column) bool {
	isNumber := func(c client.Column) bool { return c.Type == "int" || c.Type == "uint" || c.Type == "double" }
	typesFit := a.Type == b.Type || a.Type == anyType || b.Type == anyType || isNumber(a) && isNumber(b)
	return a.Name == b.Name && typesFit
}

// joined gives each column the type that all its values have.
func (j *joinedColumns) joined() []client.Column {
	all := slices.Clone(j.columns[0])
	for i := range all {
		var types []string
		for _, columns := range j.columns {
			if typ := columns[i].Type; typ != anyType && !slices.Contains(types, typ) {
				types = append(types, typ)
			}
		}
		all[i].Type = anyType
		if len(types) == 1 && !j.isMixed[i] {
			all[i].Type = types[0]
		}
	}
	return all
}

func describeColumns(columns []client.Column) string {
	var parts []string
	for _, c := range columns {
		parts = append(parts, c.Name+" "+c.Type)
	}
	return strings.Join(parts, ", ")
}
