package program_test

import (
	"strings"
	"testing"

	"lockstep/engine/program"
	"lockstep/engine/schema"
)

func TestMisleadingStepsAreRefusedOnlyBeforeTheLog(t *testing.T) {
	doc, _ := schema.Parse([]byte("tables: {t: {key: [id], columns: {id: {type: int}}}}"))
	c, _, _ := program.Build(nil, doc, newEnv(t))
	if _, refused := c.Inline([]byte(`{"return":"500 -- 450","steps":[],"types":{}}`)); refused != nil {
		t.Fatalf("a logged program is refused: %v", refused)
	}
	for request, want := range map[string]string{
		`{"steps": [], "return": "500 -- 450"}`:     "/return: -- begins no comment",
		`{"steps": [], "return": "5 // why\r+ 1"}`:  "/return: this comment goes on",
		`{"body": "return ‘a’"}`:                    "line 1, column 8 of the body: ‘ (U+2018) is a curly quote",
		`{"body": "let id = 'a'\nreturn {id: id}"}`: "line 2, column 9 of the body: this key is the value of id",
	} {
		if _, refused := program.ParseTransaction([]byte(request), c); refused == nil || !strings.Contains(refused.Detail, want) {
			t.Errorf("%s: got %v", request, refused)
		}
	}
	typed, refused := program.ParseTransaction([]byte(`{"body": "let k = 'a'\nreturn {k: k + 'b'}"}`), c)
	if refused != nil || len(program.Doubts(&typed)) != 1 {
		t.Errorf("a computed key: got %v and the warnings %v", refused, program.Doubts(&typed))
	}
}
