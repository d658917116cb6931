package described

import (
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// otherContent is the extension that lists the media types beside the default one.
const otherContent = "x-other-content"

// object is a mapping in a description.
type object = map[string]any

func parse(text []byte) (doc object, err error) {
	if err := yaml.Unmarshal(text, &doc); err != nil {
		return nil, fmt.Errorf("read the description: %w", err)
	}
	return doc, nil
}

// field returns the object at a path of names, or nil.
func field(o object, path ...string) object {
	for _, name := range path {
		o, _ = o[name].(object)
	}
	return o
}

// objects returns the objects of a list.
func objects(list any) (all []object) {
	items, _ := list.([]any)
	for _, item := range items {
		if o, ok := item.(object); ok {
			all = append(all, o)
		}
	}
	return all
}

func names(o object) []string { return slices.Sorted(maps.Keys(o)) }

// resolve returns the component that o refers to, and its name. Any other object is returned as it is.
func resolve(doc, o object) (target object, name string) {
	ref, ok := o["$ref"].(string)
	if !ok {
		return o, ""
	}
	path := strings.Split(strings.TrimPrefix(ref, "#/"), "/")
	return field(doc, path...), path[len(path)-1]
}

// walk visits every object with its place. It passes over the mappings under "properties", since
// their keys are no keywords, but visits their values.
func walk(place string, v any, visit func(place string, o object)) {
	switch v := v.(type) {
	case object:
		visit(place, v)
		for _, name := range names(v) {
			if name != "properties" {
				walk(place+"/"+name, v[name], visit)
				continue
			}
			for _, property := range names(field(v, name)) {
				walk(place+"/properties/"+property, field(v, name, property), visit)
			}
		}
	case []any:
		for i, item := range v {
			walk(place+"/"+strconv.Itoa(i), item, visit)
		}
	}
}
