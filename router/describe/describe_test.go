package describe

import (
	"flag"
	"os"
	"strings"
	"testing"

	"github.com/getkin/kin-openapi/openapi3"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema"
)

var rewrite = flag.Bool("rewrite", false, "update testdata/openapi.yaml")

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func described(t *testing.T) []byte {
	source, problems := schema.Parse(must(os.ReadFile("testdata/schema.yaml")))
	if problems != nil {
		t.Fatal(problems)
	}
	compiled, _, problems := program.Build(nil, source, must(must(lang.NewEnv()).At(lang.ApplicationsVersion)))
	if problems != nil {
		t.Fatal(problems)
	}
	return must(must(Group("shop", compiled)).YAML())
}

func TestGolden(t *testing.T) {
	got := described(t)
	if *rewrite {
		if err := os.WriteFile("testdata/openapi.yaml", got, 0o644); err != nil {
			t.Fatal(err)
		}
	}
	if string(got) != string(must(os.ReadFile("testdata/openapi.yaml"))) {
		t.Error("the description differs from testdata/openapi.yaml: run the test with -rewrite, and review the difference")
	}
}

func TestDescriptionIsValidAndItsNamesAreDistinct(t *testing.T) {
	doc := must(openapi3.NewLoader().LoadFromData(described(t)))
	if err := doc.Validate(t.Context()); err != nil {
		t.Fatal(err)
	}
	seen := map[string]bool{}
	note := func(name string) {
		if seen[strings.ToLower(name)] {
			t.Errorf("%s differs from another name only in case", name)
		}
		seen[strings.ToLower(name)] = true
	}
	for name := range doc.Components.Schemas {
		note(name)
	}
	for _, item := range doc.Paths.Map() {
		for _, o := range item.Operations() {
			note(o.OperationID)
			note(o.OperationID + "WithBody")
		}
	}
}
