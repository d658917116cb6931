package describe

import (
	"bytes"
	_ "embed"
	"errors"
	"fmt"
	"strconv"

	"go.yaml.in/yaml/v3"

	"lockstep/engine/lang"
	"lockstep/engine/program"
	"lockstep/router/outline"
)

//go:embed common.yaml
var common []byte

// object is a part of the description.
type object = map[string]any

// Document is an OpenAPI description, ready to be encoded as YAML or JSON.
type Document struct {
	OpenAPI    string     `json:"openapi" yaml:"openapi"`
	Info       object     `json:"info" yaml:"info"`
	Security   []object   `json:"security" yaml:"security"`
	Paths      object     `json:"paths" yaml:"paths"`
	Components components `json:"components" yaml:"components"`
}

type components struct {
	SecuritySchemes object `json:"securitySchemes" yaml:"securitySchemes"`
	Schemas         object `json:"schemas" yaml:"schemas"`
}

// builder collects one description.
type builder struct {
	doc   *Document
	base  string // the group's path
	names names
	rows  map[*lang.ObjectType]string // the component of each table's rows
}

// Group describes the procedures, tables and topics of a group's schema.
func Group(name string, c *program.Compiled) (*Document, error) {
	doc := &Document{
		OpenAPI: "3.0.3",
		Info: object{"title": "Lockstep group " + name, "version": strconv.FormatUint(c.Version, 10),
			"description": "The procedures, tables and topics of one version of the group's schema. /openapi.yaml describes all other requests."},
		Security: []object{{"bearerAuth": []string{}}, {}},
		Paths:    object{},
	}
	if err := yaml.Unmarshal(common, &doc.Components); err != nil {
		return nil, fmt.Errorf("read the common components: %w", err)
	}
	source, err := outline.Read(c.Doc.Canonical())
	if err != nil {
		return nil, err
	}
	b := &builder{doc: doc, base: "/v1/groups/" + name, names: names{}, rows: map[*lang.ObjectType]string{}}
	for _, t := range c.Tables { // first, because results refer to rows
		b.table(t)
	}
	for _, p := range c.Procs {
		if !source.Procedures[p.Name].Private {
			b.procedure(p, source.AbortCodes(p.Name))
		}
	}
	for _, t := range c.Topics {
		b.topic(t)
	}
	return doc, nil
}

// component adds a schema and returns a reference to it.
func (b *builder) component(name string, schema object) object {
	b.doc.Components.Schemas[name] = schema
	return ref(name)
}

func ref(name string) object { return object{"$ref": "#/components/schemas/" + name} }

// operation is one generated function.
type operation struct {
	id, tag, summary string
	parameters       []object
	body, answer     object // body is nil for a GET
	conflict         string // describes the status 409, if it is special
}

// add adds an operation at a path below the group.
func (b *builder) add(path string, o operation) {
	problem := object{"application/problem+json": object{"schema": ref("Problem")}}
	responses := object{
		"200":     object{"description": "The result", "content": jsonContent(o.answer)},
		"default": object{"description": "A refusal", "content": problem},
	}
	if o.conflict != "" {
		responses["409"] = object{"description": o.conflict, "content": problem}
	}
	described := object{"operationId": o.id, "tags": []string{o.tag}, "summary": o.summary, "parameters": o.parameters, "responses": responses}
	method := "get"
	if o.body != nil {
		method, described["requestBody"] = "post", object{"required": true, "content": jsonContent(o.body)}
	}
	b.doc.Paths[b.base+path] = object{method: described}
}

func jsonContent(schema object) object { return object{"application/json": object{"schema": schema}} }

func parameter(in, name, description string, schema object) object {
	return object{"in": in, "name": name, "required": in == "path", "description": description, "schema": schema}
}

func idempotencyKey() object {
	return parameter("header", "Idempotency-Key", "The transaction id. If the outcome is unknown, send the same request with the same id again; it is executed only once.", text())
}

// YAML encodes the description.
func (d *Document) YAML() ([]byte, error) {
	var out bytes.Buffer
	enc := yaml.NewEncoder(&out)
	enc.SetIndent(2)
	if err := errors.Join(enc.Encode(d), enc.Close()); err != nil {
		return nil, fmt.Errorf("encode the description: %w", err)
	}
	return out.Bytes(), nil
}
