package mirror

import (
	"strings"
	"testing"

	"lockstep/router/client"
)

func TestAnUnreadableValueStopsTheMirror(t *testing.T) {
	for _, kind := range []string{"bytes", "duration"} {
		notes := &table{TableLayout: client.TableLayout{
			Name: "notes", Key: []uint32{1}, Columns: []client.ColumnLayout{{ID: 1, Name: "id", Type: "int"}, {ID: 2, Name: "v", Type: kind}},
		}}
		cells, err := notes.encoder().row([]byte(`{"id": 7, "v": "secret!"}`))
		if err == nil || passes(err) || !strings.Contains(err.Error(), "table notes, column v, in the row [7]") || strings.Contains(err.Error(), "secret") {
			t.Errorf("%s: %q, %v", kind, cells, err)
		}
	}
}
