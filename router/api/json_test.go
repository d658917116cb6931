package api

import (
	"strings"
	"testing"
)

func TestAProblemHasNoNullForAList(t *testing.T) {
	p := Problem{Code: "invalid", Plan: &SchemaPlan{Passes: []SchemaPass{{Table: "accounts"}}}}
	if doc := string(p.Document()); !strings.Contains(doc, `"for":[]`) {
		t.Error(doc)
	}
}
