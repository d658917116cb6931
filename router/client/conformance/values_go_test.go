//go:build clients

package conformance

import (
	"context"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"reflect"
	"strconv"
	"strings"
	"testing"
	"time"

	"lockstep/router/client"
)

// checkValuesInGo is the driver for Go. It runs in the test's process, so it moves its times to the plan's zone itself.
func checkValuesInGo(t *testing.T, plan valuesPlan) (differences []string) {
	zone, err := time.LoadLocation(plan.Zone)
	if err != nil {
		t.Fatal(err)
	}
	c := valuesClient(t, client.Config{Servers: []string{plan.Server}})
	for _, check := range plan.Checks {
		if check.Table != "" { // only generated code has an iterator, which TestGeneratedTypes checks
			continue
		}
		statement := client.Statement{SQL: check.SQL}
		if check.ParamFrom != "" {
			statement.Params = []any{readParam(t, c, plan.Group, check)}
		}
		for _, value := range check.Params {
			param := nativeValue(t, value)
			if instant, ok := param.(time.Time); ok {
				param = instant.In(zone)
			}
			statement.Params = append(statement.Params, param)
		}
		into := reflect.New(rowsFor(t, check.Want))
		err := runInGo(t.Context(), c, plan.Group, check.Call, statement, into.Interface())
		if check.Refusal != "" {
			if err == nil || !strings.Contains(err.Error(), check.Refusal) {
				differences = append(differences, fmt.Sprintf("%s: got the error %v, want %q", check.SQL, err, check.Refusal))
			}
			continue
		}
		if err != nil {
			differences = append(differences, fmt.Sprintf("%s: %v", check.SQL, err))
			continue
		}
		rows := into.Elem()
		if rows.Len() != len(check.Want) {
			differences = append(differences, fmt.Sprintf("%s with %v: %d rows, want %d", check.SQL, check.Params, rows.Len(), len(check.Want)))
			continue
		}
		for i, value := range check.Want {
			var got any
			if cell := rows.Index(i).Field(0); !cell.IsNil() {
				got = cell.Elem().Interface()
			}
			if want := nativeValue(t, value); !reflect.DeepEqual(got, want) {
				differences = append(differences, fmt.Sprintf("%s: got %#v (%T), want %#v (%T)", check.SQL, got, got, want, want))
			}
		}
	}
	return differences
}

func readParam(t *testing.T, c *client.Client, group string, check valueCheck) any {
	sample := map[string]string{"timestamp": "2026-03-01T12:00:00Z", "duration": "0s"}[check.Type]
	into := reflect.New(rowsFor(t, []typedValue{{check.Type, sample}}))
	if _, err := c.Select(t.Context(), group, into.Interface(), client.Statement{SQL: check.ParamFrom}, client.SQLOptions{}); err != nil {
		t.Fatal(err)
	}
	return into.Elem().Index(0).Field(0).Elem().Interface()
}

func valuesClient(t *testing.T, cfg client.Config) *client.Client {
	c, err := client.New(cfg)
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(c.Close)
	return c
}

// rowsFor returns the type []struct{ V *T } for these values.
func rowsFor(t *testing.T, values []typedValue) reflect.Type {
	cell := reflect.TypeFor[any]()
	if len(values) > 0 && values[0].Type != "any" {
		cell = reflect.TypeOf(nativeValue(t, values[0]))
	}
	return reflect.SliceOf(reflect.StructOf([]reflect.StructField{{Name: "V", Type: reflect.PointerTo(cell)}}))
}

func runInGo(ctx context.Context, c *client.Client, group, call string, s client.Statement, into any) error {
	var results []client.StatementResult
	switch call {
	case "sql":
		_, err := c.Select(ctx, group, into, s, client.SQLOptions{})
		return err
	case "execute":
		executed, err := c.Execute(ctx, group, []client.Statement{s}, "")
		if err != nil {
			return err
		}
		results = executed.Results
	case "transaction":
		finished, err := client.InTransaction(ctx, c, group, "", func(tx *client.Tx) ([]client.StatementResult, error) {
			return tx.Execute(ctx, s)
		})
		if err != nil {
			return err
		}
		results = finished.Value
	}
	if results[0].Columns == nil {
		return nil
	}
	return results[0].Scan(into)
}

// nativeValue doesn't use the client's conversions, because they are under test.
func nativeValue(t *testing.T, s typedValue) (value any) {
	var err error
	switch s.Type {
	case "null":
	case "bool":
		value, err = strconv.ParseBool(s.Text)
	case "int":
		value, err = strconv.ParseInt(s.Text, 10, 64)
	case "uint":
		value, err = strconv.ParseUint(s.Text, 10, 64)
	case "double":
		value, err = strconv.ParseFloat(s.Text, 64)
	case "decimal":
		value = client.Decimal(s.Text)
	case "string":
		value = s.Text
	case "bytes":
		value, err = base64.StdEncoding.DecodeString(s.Text)
	case "date":
		value = client.Date(s.Text)
	case "timestamp":
		value, err = time.Parse(time.RFC3339Nano, s.Text)
	case "duration":
		value, err = time.ParseDuration(s.Text)
	case "json":
		value = json.RawMessage(s.Text)
	case "any":
		decoder := json.NewDecoder(strings.NewReader(s.Text))
		decoder.UseNumber()
		err = decoder.Decode(&value)
	default:
		t.Fatalf("add the type %s to nativeValue", s.Type)
	}
	if err != nil {
		t.Fatal(err)
	}
	return value
}
