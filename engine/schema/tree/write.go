package tree

import (
	"bytes"
	"encoding/json"
	"fmt"
	"regexp"
	"strconv"
	"strings"

	"go.yaml.in/yaml/v3"
)

// needsQuotes matches text that some parser of YAML 1.1 or 1.2 would read as something else.
var needsQuotes = regexp.MustCompile(`(?i)^(` +
	`|~|null|true|false|y|n|yes|no|on|off|=|<<|[-+]?\.(inf|nan)` +
	`|[-+]?0[box][-+]?[0-9a-f_]+` +
	`|[-+]?([0-9_]+(:[0-9_]+)*(\.[0-9_]*)?|\.[0-9_]*)(e[-+]?[0-9_]+)?` + // 1:30 is 90 in YAML 1.1
	`|\d{4}-\d\d?-\d\d?([t\s].*)?` +
	`)$` +
	`|[\x{85}\x{2028}\x{2029}]` + // line breaks only in YAML 1.1
	`|^\s|` + // the library writes wrong block scalars for these
	`^[‘’‚“„”]|` + // people would take them for quotes
	oddSpaces)

// YAMLText returns a node that is this text in YAML 1.1 and 1.2.
func YAMLText(text string) *yaml.Node {
	n := &yaml.Node{}
	n.SetString(text)
	if needsQuotes.MatchString(text) {
		n.Style = yaml.DoubleQuotedStyle
	}
	return n
}

// YAMLNumber returns a node that is this number in YAML 1.1 and 1.2. In YAML 1.1, an exponent
// needs a sign, and a point before it.
func YAMLNumber(number json.Number) *yaml.Node {
	text, exponent, found := strings.Cut(strings.ToLower(number.String()), "e")
	if found {
		if !strings.Contains(text, ".") {
			text += ".0"
		}
		if !strings.ContainsAny(exponent, "+-") {
			exponent = "+" + exponent
		}
		text += "e" + exponent
	}
	return &yaml.Node{Kind: yaml.ScalarNode, Value: text}
}

// JSONToYAML converts a JSON document, and keeps the order of its keys. The result means the same
// in YAML 1.1 and 1.2.
func JSONToYAML(doc []byte) ([]byte, error) {
	dec := json.NewDecoder(bytes.NewReader(doc))
	dec.UseNumber()
	node, err := yamlValue(dec)
	if err != nil {
		return nil, fmt.Errorf("not JSON: %w", err)
	}
	var out bytes.Buffer
	enc := yaml.NewEncoder(&out)
	enc.SetIndent(2)
	if err := enc.Encode(node); err != nil {
		return nil, fmt.Errorf("writing YAML: %w", err)
	}
	err = enc.Close()
	return out.Bytes(), err
}

// yamlValue reads one JSON value.
func yamlValue(dec *json.Decoder) (*yaml.Node, error) {
	token, err := dec.Token()
	if err != nil {
		return nil, err
	}
	switch t := token.(type) {
	case json.Delim:
		n := &yaml.Node{Kind: yaml.SequenceNode}
		if t == '{' {
			n.Kind = yaml.MappingNode
		}
		for dec.More() { // keys and values alternate, both in the decoder and in the node
			child, err := yamlValue(dec)
			if err != nil {
				return nil, err
			}
			n.Content = append(n.Content, child)
		}
		_, err := dec.Token() // the closing bracket
		return n, err
	case string:
		return YAMLText(t), nil
	case json.Number:
		return YAMLNumber(t), nil
	case bool:
		return &yaml.Node{Kind: yaml.ScalarNode, Value: strconv.FormatBool(t)}, nil
	}
	return &yaml.Node{Kind: yaml.ScalarNode, Value: "null"}, nil
}
