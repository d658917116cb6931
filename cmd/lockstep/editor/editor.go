package editor

import (
	"bytes"
	"embed"
	"encoding/json"
	"fmt"

	"go.yaml.in/yaml/v3"

	"lockstep/router/columntype"
)

//go:embed kinds project
var files embed.FS

type object = map[string]any

// JSONSchema returns the JSON Schema of all kinds of files. Their top-level fields tell them apart.
func JSONSchema() ([]byte, error) {
	kinds, err := readFolder("kinds")
	if err != nil {
		return nil, err
	}
	var scalars []string
	for _, t := range columntype.All() {
		scalars = append(scalars, t.Name)
	}
	definitions := object{"scalar_type": object{"enum": scalars}}
	for _, f := range kinds {
		if err := yaml.Unmarshal(f.Content, &definitions); err != nil {
			return nil, fmt.Errorf("%s: %w", f.Name, err)
		}
	}
	root := object{"$schema": "http://json-schema.org/draft-07/schema#", "title": "Lockstep", "is": "file", "definitions": definitions}
	expand(root)
	var out bytes.Buffer
	e := json.NewEncoder(&out)
	e.SetEscapeHTML(false)
	e.SetIndent("", "  ")
	err = e.Encode(root)
	return out.Bytes(), err
}

// expand replaces the abbreviations in a schema or a list of schemas.
func expand(v any) {
	if list, ok := v.([]any); ok {
		for _, s := range list {
			expand(s)
		}
	}
	s, _ := v.(object)
	if doc, ok := s["doc"]; ok {
		s["description"] = doc
	}
	if name, ok := s["is"].(string); ok { // draft 7 ignores whatever stands beside $ref
		s["allOf"] = []any{object{"$ref": "#/definitions/" + name}}
	}
	if fields, ok := s["fields"]; ok {
		if s["properties"], s["additionalProperties"] = fields, false; s["type"] == nil {
			s["type"] = "object"
		}
	}
	for keyword, inner := range s {
		switch keyword {
		case "doc", "is", "fields":
			delete(s, keyword)
		case "properties", "definitions":
			for _, named := range inner.(object) {
				expand(named)
			}
		default:
			expand(inner)
		}
	}
}

// File is a file with its name.
type File struct {
	Name    string
	Content []byte
}

// Project returns the files of a new project.
func Project() ([]File, error) {
	all, err := readFolder("project")
	if err != nil {
		return nil, err
	}
	described, err := JSONSchema()
	return append(all, File{"lockstep.schema.json", described}), err
}

func readFolder(name string) (all []File, err error) {
	entries, err := files.ReadDir(name)
	for _, e := range entries {
		content, err := files.ReadFile(name + "/" + e.Name())
		if err != nil {
			return nil, err
		}
		all = append(all, File{e.Name(), content})
	}
	return all, err
}
