//go:build clients

package conformance

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"
	"time"

	"lockstep/router/columntype"
)

// What Drizzle has written finds its own row, and is the same in plain rows, nested rows, joins and RETURNING.
// An extra is the same in a nested row and at the top.
func TestAValueHasOneMeaningInDrizzle(t *testing.T) {
	c := startCluster(t, clusterOptions{Group: "drizzle", Schema: drizzleValuesSchema(), Env: []string{"TZ=Asia/Kathmandu"}})
	c.createGroup(t, "drizzle-1", drizzleValuesSchema())
	for i, version := range []struct{ lang, module, zone string }{
		{"drizzle", "drizzle-orm", "Pacific/Chatham"},
		{"drizzle-1", "drizzle-orm-1", "America/St_Johns"},
	} {
		t.Run(version.lang, func(t *testing.T) {
			in := inventor{rand.New(rand.NewPCG(*valueSeed, uint64(i))), time.Nanosecond}
			p := newTypedProject(t, c, "app")
			p.env = append(p.env, "TZ="+version.zone)
			p.useDrizzle(version.module)
			p.run(lockstepBin(t), "schema", "types", version.lang, "--lang", version.lang, "--timestamps", "string", "--out", "tables.ts")
			p.write("values.json", jsonText(valuesOfEveryType(t, in)))
			p.write("version.ts", textOfFile(t, "testdata/drizzle/"+version.lang+".ts"))
			p.write("values.ts", textOfFile(t, "testdata/drizzle/values.ts"))
			p.tsc("values.ts")
			if out := p.run("node", "values.js", version.lang); out != "ok\n" {
				t.Errorf("the program printed:\n%s", out)
			}
		})
	}
}

// drizzleValuesSchema gives things a column for each type, such as of_int. Its first column by name is always null.
func drizzleValuesSchema() string {
	columns := []string{"absent: {type: int, optional: true}", "id: {type: int}", "shelf_id: {type: int, references: shelves}"}
	for _, of := range columntype.All() {
		declared := of.Name
		if of.Scaled {
			declared += fmt.Sprintf(", scale: %d", decimalScale)
		}
		columns = append(columns, fmt.Sprintf("of_%s: {type: %s, optional: true}", of.Name, declared))
	}
	return fmt.Sprintf(`tables:
  shelves: {key: [id], columns: {id: {type: int}}}
  things: {key: [id], columns: {%s}}`, strings.Join(columns, ", "))
}

func valuesOfEveryType(t *testing.T, in inventor) map[string][]typedValue {
	values := map[string][]typedValue{}
	for _, of := range columntype.All() {
		column := in.column(of.Name, *valueDraws)
		if len(column.values) == 0 {
			t.Fatalf("add the type %s to inventor.extremes and inventor.draw", of.Name)
		}
		values[of.Name] = append(column.values, typedValue{Type: "null"})
	}
	return values
}
