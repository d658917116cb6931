package editor

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"reflect"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/santhosh-tekuri/jsonschema/v6"

	"lockstep/cmd/lockstep/policytest"
	"lockstep/cmd/lockstep/schematest"
	"lockstep/cmd/lockstep/testfile"
	"lockstep/engine/access"
	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/engine/schema/tree"
	"lockstep/policy"
	"lockstep/router/zones"
)

func must[T any](v T, err error) T {
	if err != nil {
		panic(err)
	}
	return v
}

func compiled() *jsonschema.Schema {
	c := jsonschema.NewCompiler()
	must(0, c.AddResource("lockstep.json", must(jsonschema.UnmarshalJSON(bytes.NewReader(must(JSONSchema()))))))
	return must(c.Compile("lockstep.json"))
}

// decode returns nil unless a text is a mapping in YAML.
func decode(text string) (doc object) {
	if n, _ := tree.DecodeYAML([]byte(text)); n != nil && len(n.Content) > 0 {
		if raw, err := testfile.JSON(n.Content[0]); err == nil && json.Unmarshal(raw, &doc) == nil {
			return doc
		}
	}
	return nil
}

func details[T any](_ T, problems []tree.Problem) (text string) {
	for _, p := range problems {
		text += p.Detail + "\n"
	}
	return text
}

// parsers return what Lockstep has against a file of each kind. Tests must also pass.
func parsers(t *testing.T) map[string]func([]byte) string {
	env, path := must(must(lang.NewEnv()).At(lang.NewestVersion)), filepath.Join(t.TempDir(), "tests.yaml")
	verdict := func(err error, r *testfile.Report) string {
		if err != nil {
			return err.Error()
		} else if r.Failed > 0 {
			return fmt.Sprintf("%+v", r)
		}
		return ""
	}
	policies := must(policytest.NewSuite(policytest.Options{}))
	return map[string]func([]byte) string{
		"role":   func(src []byte) string { return details(access.Parse(src)) },
		"policy": func(src []byte) string { return details(policy.Parse(src)) },
		"schema": func(src []byte) string {
			doc, problems := zones.ParseSchema(src)
			if problems == nil {
				_, _, problems = program.Build(nil, doc, env)
			}
			return details(doc, problems)
		},
		"schema_tests": func(src []byte) string {
			must(0, os.WriteFile(filepath.Join(filepath.Dir(path), "role.yaml"), []byte(`{role: member, call: ["*"]}`), 0o600))
			must(0, os.WriteFile(path, src, 0o600))
			s := must(schematest.NewSuite(schematest.Options{}))
			return verdict(s.Add(path), &s.Report().Report)
		},
		"policy_tests": func(src []byte) string {
			must(0, os.WriteFile(path, src, 0o600))
			s := *policies
			return verdict(s.Add(path), s.Report())
		},
	}
}

// applying returns the schemas that say something about a valid value.
func applying(s *jsonschema.Schema, v any) []*jsonschema.Schema {
	if s == nil || s.Validate(v) != nil {
		return nil
	}
	all := []*jsonschema.Schema{s}
	for _, inner := range slices.Concat(s.AllOf, s.AnyOf, []*jsonschema.Schema{s.Ref}) {
		all = append(all, applying(inner, v)...)
	}
	return all
}

// comparison changes valid examples in one place at a time.
type comparison struct {
	*testing.T
	root  *jsonschema.Schema
	tried map[*jsonschema.Schema]bool // the fields whose values were changed
	doc   object
	parse func([]byte) string
}

func (c *comparison) refusal() string { return c.parse(must(json.Marshal(c.doc))) }
func (c *comparison) valid() bool     { return c.root.Validate(c.doc) == nil }

func (c *comparison) walk(at *jsonschema.Schema, v any, place string) {
	for _, s := range applying(at, v) {
		switch v := v.(type) {
		case []any:
			items, _ := s.Items.(*jsonschema.Schema)
			for i, item := range v {
				c.walk(items, item, fmt.Sprintf("%s[%d]", place, i))
			}
		case object:
			if s.Types != nil {
				c.addField(s, v, place)
			}
			for _, name := range slices.Sorted(maps.Keys(v)) {
				field := s.Properties[name]
				if field == nil {
					field, _ = s.AdditionalProperties.(*jsonschema.Schema)
				} else if c.removeField(field, v, name, place); !c.tried[field] {
					c.tried[field] = true
					c.changeField(field, v, name, place+"."+name)
				}
				c.walk(field, v[name], place+"."+name)
			}
		}
	}
}

var (
	knownFields = regexp.MustCompile(`(?:"zzz"; known here: |"zzz"; its fields are |one field, its kind \()(\w+(?:, \w+)*)`)
	knownValues = regexp.MustCompile(`\w+(?:(?:, | or )\w+)+`)
)

// explained has the places in a policy's test that are compared with a type, and not parsed.
var explained = map[string]reflect.Type{
	".expect":               reflect.TypeFor[policy.Explanation](),
	".expect.candidates.n1": reflect.TypeFor[policy.CandidateExplanation](),
}

func jsonFields(t reflect.Type) string {
	var names []string
	for _, f := range reflect.VisibleFields(t) {
		if name, _, _ := strings.Cut(f.Tag.Get("json"), ","); name != "node" { // a candidate's key
			names = append(names, name)
		}
	}
	return strings.Join(names, ", ")
}

// addField makes the parser list the fields that it knows.
func (c *comparison) addField(s *jsonschema.Schema, v object, place string) {
	v["zzz"] = 1
	defer delete(v, "zzz")
	refusal := c.refusal()
	known := knownFields.FindStringSubmatch(refusal)
	if of := explained[place[strings.LastIndex(place, "]")+1:]]; of != nil && strings.HasPrefix(place, "policy_tests") {
		known = []string{"", jsonFields(of)}
	}
	if known == nil {
		if s.Properties != nil {
			c.Errorf("%s: the parser lists no fields: %s", place, refusal)
		}
		return
	}
	for name := range strings.SplitSeq(known[1], ", ") {
		if s.Properties[name] == nil {
			c.Errorf("%s: the parser knows the field %s; describe it in kinds, and use it in testdata", place, name)
		}
	}
	if c.valid() {
		c.Errorf("%s: editors accept an unknown field", place)
	}
}

func (c *comparison) removeField(field *jsonschema.Schema, v object, name, place string) {
	if c.tried[field] {
		return
	}
	was := v[name]
	delete(v, name)
	refusal, valid := c.refusal(), c.valid()
	v[name] = was
	needed := strings.Contains(refusal, `the field "`+name+`" is missing`) || strings.Contains(refusal, "needs the field "+name)
	merged := strings.HasPrefix(place, "policy_tests.status") // each test may add to it
	if refusal == "" && !valid || needed && valid && !merged {
		c.Errorf("%s without %s: valid for editors: %t; the parser says %q", place, name, valid, refusal)
	}
}

// changeField checks that editors flag no value that works, and know the same choices as the parser.
func (c *comparison) changeField(field *jsonschema.Schema, v object, name, place string) {
	was := v[name]
	defer func() { v[name] = was }()
	if field.Description == "" {
		c.Errorf("%s has no description", place)
	}
	for _, v[name] = range []any{nil, 7, "zzz", true, []any{}, object{}} {
		if field.Validate(v[name]) != nil && c.refusal() == "" {
			c.Errorf("%s: only editors refuse %#v", place, v[name])
		}
	}
	for _, s := range applying(field, was) {
		if s.Enum == nil {
			continue
		}
		v[name] = "zzz"
		listed := strings.NewReplacer(", not", "", ",", "", " or", "").Replace(knownValues.FindString(strings.ReplaceAll(c.refusal(), `"`, "")))
		if fmt.Sprint(s.Enum.Values) != "["+listed+"]" {
			c.Errorf("%s: editors offer %v; the parser says %s", place, s.Enum.Values, c.refusal())
		}
	}
}

// untried reports the fields that no example has, so that no parser is known to accept them.
func (c *comparison) untried(s *jsonschema.Schema, seen map[*jsonschema.Schema]bool) {
	if s == nil || seen[s] {
		return
	}
	seen[s] = true
	items, _ := s.Items.(*jsonschema.Schema)
	others, _ := s.AdditionalProperties.(*jsonschema.Schema)
	for _, inner := range slices.Concat(s.AllOf, s.AnyOf, []*jsonschema.Schema{s.Ref, items, others}) {
		c.untried(inner, seen)
	}
	for _, field := range s.Properties {
		if c.untried(field, seen); !c.tried[field] {
			c.Errorf("no file in testdata uses %s", field.Location)
		}
	}
}

func TestEditorsAndParsersAgree(t *testing.T) {
	c, all := comparison{T: t, root: compiled(), tried: map[*jsonschema.Schema]bool{}}, parsers(t)
	for _, kind := range slices.Sorted(maps.Keys(all)) {
		for text := range strings.SplitSeq(string(must(os.ReadFile("testdata/"+kind+".yaml"))), "---\n") {
			c.doc, c.parse = decode(text), all[kind]
			if refusal, err := c.refusal(), c.root.Validate(c.doc); refusal != "" || err != nil {
				t.Fatalf("%s: the parser says %q, and editors say %v", kind, refusal, err)
			}
			c.walk(c.root, c.doc, kind)
		}
	}
	c.untried(c.root, map[*jsonschema.Schema]bool{})
}
