package settings

import (
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"go.yaml.in/yaml/v3"

	"lockstep/cmd/lockstep/cli"
	"lockstep/engine/schema/tree"
	"lockstep/txlog/system"
)

const maxConfigBytes = 1 << 20

// fromFile reads a YAML configuration file. It rejects unknown and duplicate keys, aliases and
// values of the wrong shape, and names the line.
func fromFile(name string) (source, error) {
	lines := map[string]int{}
	s := source{values: map[string]string{}, where: func(one *setting) string {
		return fmt.Sprintf("%s: line %d: %s", name, lines[one.name], one.key())
	}}
	text, err := system.ReadText(name, maxConfigBytes)
	if err != nil {
		return s, cli.Usagef("--config: %w", err)
	}
	if err := parseConfig(text, s.values, lines); err != nil {
		return s, cli.Usagef("%s: %w", name, err)
	}
	return s, nil
}

// parseConfig fills values and lines, both keyed by setting name.
func parseConfig(text []byte, values map[string]string, lines map[string]int) error {
	doc, problem := tree.DecodeStrictYAML(text)
	switch {
	case problem != nil:
		return problem.Err()
	case doc == nil:
		return nil // an empty file configures nothing
	}
	root := doc.Content[0]
	if root.Kind != yaml.MappingNode {
		return fmt.Errorf("line %d: must be a mapping, for example \"name: n1\"", root.Line)
	}
	known := map[string]*setting{}
	all := definitions()
	for i := range all {
		known[all[i].key()] = &all[i]
	}
	content, err := flattenSections(root.Content)
	if err != nil {
		return err
	}
	for i := 0; i < len(content); i += 2 {
		key, node := content[i], content[i+1]
		one, ok := known[key.Value]
		if !ok {
			asFlag := strings.NewReplacer("_", "-", ".", "-").Replace(keyword(key.Value))
			if at := slices.IndexFunc(all, func(s setting) bool { return s.name == asFlag }); at >= 0 {
				return fmt.Errorf("line %d: unknown key %q: write %s", key.Line, key.Value, all[at].key())
			}
			return fmt.Errorf("line %d: unknown key %q; the keys are %s", key.Line, key.Value, strings.Join(slices.Sorted(maps.Keys(known)), ", "))
		}
		if _, twice := values[one.name]; twice {
			return fmt.Errorf("line %d: %s appears twice", key.Line, key.Value)
		}
		value, err := one.kind.text(node)
		if err != nil {
			return fmt.Errorf("line %d: %s: %w", node.Line, key.Value, err)
		}
		values[one.name], lines[one.name] = value, key.Line
	}
	return nil
}

// flattenSections expands sections: "commands" below "tasks" becomes "tasks.commands".
func flattenSections(content []*yaml.Node) ([]*yaml.Node, error) {
	var out []*yaml.Node
	for i := 0; i < len(content); i += 2 {
		key, node := content[i], content[i+1]
		if !slices.Contains(sections[:], key.Value) {
			out = append(out, key, node)
			continue
		}
		if node.Kind != yaml.MappingNode {
			return nil, fmt.Errorf("line %d: %s: must be a mapping of settings", node.Line, key.Value)
		}
		for j := 0; j < len(node.Content); j += 2 {
			inner := *node.Content[j]
			inner.Value = key.Value + "." + inner.Value
			out = append(out, &inner, node.Content[j+1])
		}
	}
	return out, nil
}

// text converts a YAML value to the notation of flags and variables.
func (k kind) text(n *yaml.Node) (string, error) {
	mismatch := fmt.Errorf("must be %s", k)
	switch {
	case n.Kind == yaml.ScalarNode && n.Tag == "!!null":
		return "", errors.New("has no value: give one, or leave the key out")
	case n.Kind == yaml.ScalarNode:
		return n.Value, nil
	case n.Kind == yaml.SequenceNode && k == list:
		return joinScalars(n.Content, func(texts []string) string { return strings.Join(texts, ",") })
	case n.Kind == yaml.MappingNode && k == pairs:
		return joinScalars(n.Content, func(texts []string) string {
			var each []string
			for i := 0; i < len(texts); i += 2 {
				each = append(each, texts[i]+"="+texts[i+1])
			}
			return strings.Join(each, ",")
		})
	case n.Kind == yaml.AliasNode:
		return "", errors.New("aliases are not supported: write the value out")
	}
	return "", mismatch
}

func joinScalars(nodes []*yaml.Node, join func([]string) string) (string, error) {
	texts := make([]string, len(nodes))
	for i, n := range nodes {
		if n.Kind != yaml.ScalarNode || n.Tag == "!!null" {
			return "", fmt.Errorf("line %d: expected plain values", n.Line)
		}
		if strings.Contains(n.Value, ",") {
			return "", fmt.Errorf("line %d: a comma separates values and can't be part of one", n.Line) // the value may be a secret
		}
		texts[i] = n.Value
	}
	return join(texts), nil
}
