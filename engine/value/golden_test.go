package value_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/cockroachdb/datadriven"

	"lockstep/engine/value"
)

// TestGolden compares the binary form and JSON with a file. The binary form is in logs
// and rows on disk, and clients parse the JSON. If the file changes, old data can't be
// read or answers have changed.
//
//	typed KIND      each line is a value as plain text; shows its JSON and binary forms
//	json            each line is a JSON text; shows the result of reading and writing it,
//	                and the binary form
//	object          the same for an order, which has nested objects
func TestGolden(t *testing.T) {
	datadriven.RunTest(t, "testdata/values.txt", func(t *testing.T, d *datadriven.TestData) string {
		var out strings.Builder
		for _, line := range strings.Split(d.Input, "\n") {
			v, err := goldenValue(d, line)
			if err != nil {
				fmt.Fprintf(&out, "%s\n  error   %v\n", line, err)
				continue
			}
			b := value.AppendBinary(nil, v)
			fmt.Fprintf(&out, "%s\n  json    %s\n  binary  %x\n", line, value.AppendJSON(nil, v), b)
			if d.HasArg("size") {
				fmt.Fprintf(&out, "  size    %+v\n", v.Size())
			}
			form := (*value.Form)(nil)
			if d.Cmd == "object" {
				form = orderForm
			}
			if back, _, err := value.DecodeForm(b, form); err != nil || !identical(back, v) {
				fmt.Fprintf(&out, "  is read back as %s, error %v\n", value.AppendJSON(nil, back), err)
			}
		}
		return out.String()
	})
}

func goldenValue(d *datadriven.TestData, line string) (value.Value, error) {
	switch d.Cmd {
	case "typed":
		for k := value.Bool; k <= value.Date; k++ {
			if k.String() == d.CmdArgs[0].Key {
				return value.ParseText(k, line)
			}
		}
	case "json", "object":
		v, err := value.FromJSON([]byte(line))
		if err != nil || d.Cmd == "json" {
			return v, err
		}
		return asOrder(v), nil
	}
	return value.Value{}, fmt.Errorf("no such command: %s", d.Cmd)
}

// asOrder converts a map to an order.
func asOrder(m value.Value) value.Value {
	field := func(m value.Value, name string) value.Value {
		v, _ := m.MapGet(value.OfString(name))
		return v
	}
	line := func(m value.Value) value.Value {
		if m.IsNull() {
			return m
		}
		return value.OfObject(lineShape, []value.Value{field(m, "qty"), field(m, "item")})
	}
	var lines []value.Value
	for _, l := range field(m, "lines").Elems() {
		lines = append(lines, line(l))
	}
	return value.OfObject(orderShape, []value.Value{value.OfList(lines), field(m, "note"), line(field(m, "buyer"))})
}
