//go:build clients

package conformance

import (
	"context"
	"encoding/json"
	"flag"
	"fmt"
	"math/rand/v2"
	"os"
	"os/exec"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"lockstep/router/columntype"
	"lockstep/txlog/testkit/wait"
)

var (
	valueSeed  = flag.Uint64("values.seed", 1, "the seed of TestAValueHasOneMeaningInEveryClient")
	valueDraws = flag.Int("values.draws", 8, "values of each type that it draws besides the extremes")
)

// Besides UTC, these are far on both sides of it. They have daylight saving time, and offsets with minutes.
var valueZones = []string{"UTC", "Pacific/Chatham", "America/St_Johns"}

// valuesPlan tells a driver which statements to run, in this order. The driver returns a line for each difference.
type valuesPlan struct {
	Server string       `json:"server"`
	Group  string       `json:"group"`
	Zone   string       `json:"zone"` // the program's time zone
	Checks []valueCheck `json:"checks"`
}

// valueCheck is a statement whose result has the single column v.
type valueCheck struct {
	// Call is the client's method: sql, execute or transaction. With rows or queryPages, it iterates over Table,
	// whose column has the type Type, and executes the statement after the first row.
	Call   string       `json:"call"`
	Table  string       `json:"table,omitempty"`
	Type   string       `json:"type,omitempty"`
	SQL    string       `json:"sql"`
	Params []typedValue `json:"params,omitempty"`
	Want   []typedValue `json:"want"`
	// Refusal is a part of the error's text, if the statement must fail.
	Refusal string `json:"refusal,omitempty"`
	// ParamFrom is a statement whose only value the client reads, and passes as the param. It has the type Type.
	ParamFrom string `json:"paramFrom,omitempty"`
}

// What a client has written equals itself, and comes back as the same value of the same type in the client's language.
func TestAValueHasOneMeaningInEveryClient(t *testing.T) {
	c := startCluster(t, clusterOptions{Group: "g", Schema: valuesSchema(), Env: []string{"TZ=Asia/Kathmandu"}})
	for _, language := range []struct {
		name  string
		tick  time.Duration
		drive func(*testing.T, valuesPlan) []string
	}{
		{"Go", time.Nanosecond, checkValuesInGo},
		{"TypeScript", time.Nanosecond, valuesProcess("node", "../typescript/test/values.mjs")},
		{"Python", time.Microsecond, valuesProcess("python3", "../python/tests/values.py")},
	} {
		for i, zone := range valueZones {
			t.Run(language.name+" in "+zone, func(t *testing.T) {
				in := inventor{rand.New(rand.NewPCG(*valueSeed, uint64(i))), language.tick}
				plan := valuesPlan{Server: c.servers(), Group: c.Group, Zone: zone, Checks: inventChecks(t, in)}
				for _, difference := range language.drive(t, plan) {
					t.Error(difference)
				}
			})
		}
	}
}

// valuesSchema has a table for each type, such as ints.
func valuesSchema() string {
	schema := "tables:\n"
	for _, of := range columntype.All() {
		declared := of.Name
		if of.Scaled {
			declared += fmt.Sprintf(", scale: %d", decimalScale)
		}
		schema += fmt.Sprintf("  %s: {key: [id], columns: {id: {type: int}, v: {type: %s, optional: true}}}\n", tableOf(of.Name), declared)
	}
	return schema
}

func tableOf(typeName string) string { return strings.TrimSuffix(typeName, "s") + "s" }

func inventChecks(t *testing.T, in inventor) (checks []valueCheck) {
	var columns []valueColumn
	for _, of := range columntype.All() {
		column := in.column(of.Name, *valueDraws)
		if len(column.values) == 0 {
			t.Fatalf("add the type %s to inventor.extremes and inventor.draw", of.Name)
		}
		column.values = append(column.values, typedValue{Type: "null"})
		columns = append(columns, column)
		checks = append(checks, writeChecks(column)...)
		checks = append(checks, equalityChecks(column)...)
		checks = append(checks, expressionChecks(column)...)
		checks = append(checks, joinChecks(column)...)
	}
	for _, first := range columns {
		for _, second := range columns {
			checks = append(checks, unionChecks(first, second)...)
		}
	}
	for _, column := range columns {
		checks = append(checks, iteratorChecks(column)...)
	}
	finest := inventor{in.Rand, time.Nanosecond}
	return slices.Concat(checks, readBackChecks(finest.column("timestamp", *valueDraws)), readBackChecks(finest.column("duration", *valueDraws)))
}

// joinChecks read the values from the other side of a join, and expect that each joins only itself.
func joinChecks(column valueColumn) []valueCheck {
	join := func(format string, want []typedValue) valueCheck {
		return valueCheck{Call: "sql", SQL: fmt.Sprintf(format, tableOf(column.typeName)), Want: want}
	}
	notNull := column.values[:len(column.values)-1]
	return []valueCheck{
		join("select b.v from %[1]s a join %[1]s b using (id) order by id", column.values),
		join("select b.v from %[1]s a join %[1]s b on b.v = a.v order by a.id", notNull),
		join("select b.v from %[1]s a left join %[1]s b on b.id = a.id + 1 order by a.id", append(slices.Clone(column.values[1:]), typedValue{Type: "null"})),
	}
}

// iteratorChecks expect the rows of one revision, although all are deleted after the first page.
func iteratorChecks(column valueColumn) (checks []valueCheck) {
	table := tableOf(column.typeName)
	for _, call := range []string{"rows", "queryPages"} {
		checks = append(checks, writeChecks(column)[:2]...)
		checks = append(checks, valueCheck{Call: call, Table: table, Type: column.typeName, SQL: "delete from " + table, Want: column.values})
	}
	return checks
}

// readBackChecks expect that a time which the client has read finds its row, even if it is finer than the language's own.
func readBackChecks(column valueColumn) []valueCheck {
	table := tableOf(column.typeName)
	checks := []valueCheck{{Call: "execute", SQL: "delete from " + table, Want: []typedValue{}}}
	for id, value := range column.values {
		checks = append(checks,
			valueCheck{Call: "execute", SQL: fmt.Sprintf("insert into %s (id, v) values (%d, %s('%s'))", table, id, value.Type, value.Text), Want: []typedValue{}},
			valueCheck{
				Call: "sql", SQL: "select id as v from " + table + " where v = ?", Want: []typedValue{{"int", strconv.Itoa(id)}},
				ParamFrom: fmt.Sprintf("select v from %s where id = %d", table, id), Type: value.Type,
			},
		)
	}
	return checks
}

// placeholder returns the SQL for a param, and the value that a program passes for it.
func placeholder(value typedValue) (string, typedValue) {
	switch {
	case value.Type == "bytes":
		return "bytes(?)", value
	case value.Type == "json" && strings.HasPrefix(value.Text, `"`): // a string is read as the text of a document
		return "?", typedValue{"string", value.Text}
	}
	return "?", value
}

// writeChecks fill the table in both ways, and read plain rows. A row's id is the index of its value.
func writeChecks(column valueColumn) (checks []valueCheck) {
	var rows []string
	var params []typedValue
	for id, value := range column.values {
		mark, param := placeholder(value)
		rows = append(rows, fmt.Sprintf("(%d, %s)", id, mark))
		params = append(params, param)
	}
	table := tableOf(column.typeName)
	insert := fmt.Sprintf("insert into %s (id, v) values %s returning v", table, strings.Join(rows, ", "))
	for _, call := range []string{"execute", "transaction"} {
		checks = append(checks,
			valueCheck{Call: call, SQL: "delete from " + table, Want: []typedValue{}},
			valueCheck{Call: call, SQL: insert, Params: params, Want: column.values},
			valueCheck{Call: "sql", SQL: "select v from " + table + " order by id", Want: column.values},
			valueCheck{Call: call, SQL: "update " + table + " set v = v returning v", Want: column.values},
		)
	}
	return checks
}

// equalityChecks expect that each value finds its own row, and no other.
func equalityChecks(column valueColumn) (checks []valueCheck) {
	for id, value := range column.values {
		operator := "="
		if value.Type == "null" {
			operator = "is"
		}
		mark, param := placeholder(value)
		find := fmt.Sprintf("select id as v from %s where v %s %s", tableOf(column.typeName), operator, mark)
		checks = append(checks, valueCheck{Call: "sql", SQL: find, Params: []typedValue{param}, Want: []typedValue{{"int", strconv.Itoa(id)}}})
	}
	return checks
}

// expressionChecks read the values through expressions that only pass them on.
func expressionChecks(column valueColumn) []valueCheck {
	table := tableOf(column.typeName)
	subquery := fmt.Sprintf("select (select b.v from %[1]s b where b.id = a.id) as v from %[1]s a order by id", table)
	checks := []valueCheck{{Call: "sql", SQL: subquery, Want: column.values}}
	for _, statement := range []string{
		"select coalesce(null, v) as v from %s order by id",
		"select case when id >= 0 then v end as v from %s order by id",
		"select max(v) as v from %s group by id order by id",
	} {
		checks = append(checks, valueCheck{Call: "sql", SQL: fmt.Sprintf(statement, table), Want: column.values})
	}
	returning := fmt.Sprintf("update %s set v = v returning coalesce(v, v) as v", table)
	return append(checks,
		valueCheck{Call: "execute", SQL: returning, Want: column.values},
		valueCheck{Call: "transaction", SQL: returning, Want: column.values},
	)
}

// lookAlikes are the types that SQL can't tell apart from each type, because it or an answer has their values in the same form.
var lookAlikes = map[string][]string{
	"bytes":    {"bool", "int", "uint", "double", "decimal", "string", "date", "timestamp", "duration", "json"},
	"bool":     {"duration", "int", "uint", "double", "decimal"},
	"duration": {"int", "uint", "double", "decimal"},
	"string":   {"timestamp", "uint"},
	"json":     {"string", "timestamp", "uint", "decimal", "date"},
}

// unionChecks read two tables in one column.
func unionChecks(first, second valueColumn) []valueCheck {
	union := fmt.Sprintf("select v from %s union all select v from %s", tableOf(first.typeName), tableOf(second.typeName))
	if slices.Contains(lookAlikes[first.typeName], second.typeName) || slices.Contains(lookAlikes[second.typeName], first.typeName) {
		return []valueCheck{{Call: "sql", SQL: union, Refusal: "can't be told apart"}}
	}
	mixes := func(a, b string) bool {
		return first.typeName == a && second.typeName == b || first.typeName == b && second.typeName == a
	}
	if mixes("decimal", "double") { // TYPES.md makes that an error
		return nil
	}
	isDecimal := mixes("decimal", "int")

	want := slices.Concat(first.values, second.values)
	isDouble := mixes("double", "int") && !slices.ContainsFunc(want, isLargeInt)
	isUint := mixes("int", "uint") && !slices.ContainsFunc(want, func(v typedValue) bool { return strings.HasPrefix(v.Text, "-") })
	for i, value := range want {
		switch {
		case value.Type == "null", first.typeName == second.typeName:
		case isDecimal:
			want[i].Type = "decimal"
		case isDouble:
			want[i].Type = "double"
		case isUint:
			want[i].Type = "uint"
		default:
			want[i] = undecoded(value)
		}
	}
	return []valueCheck{{Call: "sql", SQL: union, Want: want}}
}

// undecoded returns a value as a column of the type any has it: in its JSON form, where a large int is a string.
func undecoded(value typedValue) typedValue {
	isBare := slices.Contains([]string{"bool", "int", "uint", "double", "json"}, value.Type)
	if isBare && !isLargeInt(value) {
		return typedValue{"any", value.Text}
	}
	return typedValue{"any", jsonText(value.Text)}
}

// isLargeInt reports whether a value is an int or a uint that a double might round.
func isLargeInt(value typedValue) bool {
	if value.Type != "int" && value.Type != "uint" {
		return false
	}
	_, err := strconv.ParseUint(strings.TrimPrefix(value.Text, "-"), 10, 53)
	return err != nil
}

// valuesProcess returns a driver that reads the plan and prints the differences, both as JSON.
func valuesProcess(program, script string) func(*testing.T, valuesPlan) []string {
	return func(t *testing.T, plan valuesPlan) (differences []string) {
		ctx, cancel := context.WithTimeout(t.Context(), wait.Patience)
		defer cancel()
		cmd := exec.CommandContext(ctx, program, script)
		cmd.Env = append(os.Environ(), "TZ="+plan.Zone, "PYTHONPATH=../python/src", "PYTHONDONTWRITEBYTECODE=1")
		cmd.Stdin, cmd.Stderr = strings.NewReader(jsonText(plan)), t.Output()
		output, err := cmd.Output()
		if err == nil {
			err = json.Unmarshal(output, &differences)
		}
		if err != nil {
			t.Fatalf("%s: %v", script, err)
		}
		return differences
	}
}
