package described

import (
	"fmt"
	"slices"
	"strings"
)

// Obstacles lists what makes openapi-typescript, oapi-codegen, orval or hey-api generate code that
// doesn't compile or doesn't work. Each entry names the place and the fix.
func Obstacles(text []byte) ([]string, error) {
	doc, err := parse(text)
	if err != nil {
		return nil, err
	}
	s := &survey{doc: doc, owners: map[string]string{}}
	s.security()
	s.components()
	for _, path := range names(field(doc, "paths")) {
		item := field(doc, "paths", path)
		for _, method := range names(item) {
			if o := field(item, method); o["operationId"] != nil {
				s.operation(item, o)
			}
		}
	}
	walk("#", doc, s.schema)
	walk("#", doc, s.mediaTypes)
	return s.found, nil
}

// survey collects the obstacles of one description.
type survey struct {
	doc    object
	owners map[string]string // what each identifier is generated for
	found  []string
}

func (s *survey) report(place, format string, args ...any) {
	s.found = append(s.found, place+": "+fmt.Sprintf(format, args...))
}

// identifier drops case and separators from a name, as generators do in various ways.
func identifier(name string) string {
	return strings.ToLower(strings.NewReplacer("_", "", "-", "", ".", "").Replace(name))
}

// claim notes that a generator declares a name for owner.
func (s *survey) claim(name, owner string) {
	if other, taken := s.owners[identifier(name)]; taken {
		s.report(owner, "generators name it %s, and %s too: rename one", name, other)
	}
	s.owners[identifier(name)] = owner
}

func (s *survey) security() {
	if !slices.ContainsFunc(objects(s.doc["security"]), func(o object) bool {
		return len(o) == 1 && field(s.doc, "components", "securitySchemes", names(o)[0])["scheme"] == "bearer"
	}) {
		s.report("#/security", "generated clients send no token: name a bearer scheme of securitySchemes here")
	}
}

// components checks names. oapi-codegen declares all kinds of components in one package.
func (s *survey) components() {
	for _, name := range []string{"Client", "ClientOption", "ClientOptions", "Options"} {
		s.claim(name, "the generated client")
	}
	for _, kind := range []string{"schemas", "parameters", "headers", "requestBodies", "responses"} {
		for _, name := range names(field(s.doc, "components", kind)) {
			place := "#/components/" + kind + "/" + name
			s.claim(name, place)
			// orval declares a type for a field that is an object or an enum.
			properties := field(s.doc, "components", kind, name, "properties")
			for _, property := range names(properties) {
				if is := field(properties, property); is["type"] == "object" || is["enum"] != nil {
					s.claim(name+strings.ToUpper(property[:1])+property[1:], place+"/properties/"+property)
				}
			}
		}
	}
}

func (s *survey) operation(item, o object) {
	id := fmt.Sprint(o["operationId"])
	place := "the operation " + id
	for _, suffix := range []string{"Params", "Body", "Data", "Response", "Responses", "Error", "Errors"} {
		s.claim(id+suffix, place)
	}
	body, _ := resolve(s.doc, field(o, "requestBody"))
	schema, name := resolve(s.doc, field(body, "content", "application/json", "schema"))
	if schema["required"] != nil && body["required"] != true {
		s.report(place, "generated code lets callers omit the body, which has required fields: add required: true")
	}
	for _, p := range slices.Concat(objects(item["parameters"]), objects(o["parameters"])) {
		if p, _ = resolve(s.doc, p); p["in"] == "path" && identifier(fmt.Sprint(p["name"])) == identifier(name) {
			s.report(place, "orval gives the path parameter %s and the body the same name: rename the parameter", p["name"])
		}
	}
}

func (s *survey) schema(place string, o object) {
	switch {
	case o["type"] == "integer" && o["format"] != "int64":
		s.report(place, "generators may choose 32 bits: add format: int64")
	case o["type"] == "number" && o["format"] != "double":
		s.report(place, "oapi-codegen chooses float32: add format: double")
	case o["type"] == "object" && o["properties"] == nil && o["additionalProperties"] == nil:
		s.report(place, "openapi-typescript allows no fields in it: add properties or additionalProperties")
	}
	for _, name := range names(field(o, "properties")) {
		if _, has := field(o, "properties", name)["default"]; has {
			s.report(place+"/properties/"+name, "openapi-typescript requires a field that has a default: give the default in its description")
		}
	}
	for _, variant := range slices.Concat(objects(o["oneOf"]), objects(o["anyOf"])) {
		if variant["type"] == "object" {
			s.report(place, "oapi-codegen only numbers the variants: refer to a named schema")
		}
	}
}

// mediaTypes checks a body or an answer. Beside another type, JSON gets a union as its type, and
// orval neither labels nor parses it.
func (s *survey) mediaTypes(place string, o object) {
	if content := field(o, "content"); len(content) > 1 && content["application/json"] != nil {
		s.report(place, "JSON has other media types beside it: move all but the default one to %s", otherContent)
	}
}
