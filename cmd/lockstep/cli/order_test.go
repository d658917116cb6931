package cli

import "testing"

func TestRowsAndParamsGetTheSchemasOrder(t *testing.T) {
	doc := []byte(`{"tables": {"t": {"key": ["id"], "columns": {"z": {}, "id": {}, "a": {}}}, "u": {"key": ["id"], "columns": {"id": {}}}},
		"procedures": {"p": {"params": {"to": "string", "from?": "string"}}}}`)
	for result, want := range map[string]string{
		`{"b":[{"id":1,"a":2,"z":3,"_revision":4}],"a":null}`: `{"b":[{"id":1,"z":3,"a":2,"_revision":4}],"a":null}`,
		`{"id":1,"a":2,"z":3,"old":3,"_revision":4}`:          `{"id":1,"z":3,"a":2,"old":3,"_revision":4}`,
		`{"id":1,"a":2,"z":3}`:                                `{"id":1,"a":2,"z":3}`,
		`["_revision",[],{}]`:                                 `["_revision",[],{}]`,
	} {
		if got := ColumnsIn(doc).Rows([]byte(result)); string(got) != want {
			t.Errorf("%s: got %s, want %s", result, got, want)
		}
	}
	if got := ParamsIn(doc).Object("p", []byte(`{"from":1,"to":2}`)); string(got) != `{"to":2,"from":1}` {
		t.Errorf("params: %s", got)
	}
}
