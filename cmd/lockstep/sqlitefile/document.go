package sqlitefile

import (
	"bytes"
	"encoding/json"
	"fmt"
	"maps"
	"slices"
	"strconv"
	"strings"

	"lockstep/engine/schema"
)

// Schema returns the proposal for inspected tables as YAML. Comments explain names and types.
func Schema(tables []*Table) []byte {
	b := bytes.NewBufferString("tables:\n")
	for _, t := range tables {
		fmt.Fprintf(b, "  %s:%s\n    key: [%s]\n    columns:\n", t.Name, comment(t.Source, t.Name, ""), strings.Join(namesOf(t.key), ", "))
		for _, c := range t.Columns {
			fmt.Fprintf(b, "      %s: {type: %s", c.Name, c.Type)
			if c.seen.null || !c.notNull && !slices.Contains(t.key, c) {
				b.WriteString(", optional: true")
			}
			if c.celDefault != "" {
				b.WriteString(", default: " + quoteYAML(c.celDefault))
			}
			fmt.Fprintf(b, "}%s\n", comment(c.Source, c.Name, c.remark))
		}
		if len(t.indexes) > 0 {
			b.WriteString("    indexes:\n")
		}
		for _, x := range t.indexes {
			fmt.Fprintf(b, "      %s: {columns: [%s]", x.name, strings.Join(namesOf(x.columns), ", "))
			if x.unique {
				b.WriteString(", unique: true")
			}
			b.WriteString("}\n")
		}
	}
	return b.Bytes()
}

func quoteYAML(text string) string {
	if strings.ContainsFunc(text, func(r rune) bool { return r == '\'' || !strconv.IsPrint(r) }) {
		return strconv.Quote(text)
	}
	return "'" + text + "'"
}

func comment(source, name, remark string) string {
	if source != name {
		remark = strings.TrimSuffix("from "+strconv.Quote(source)+"; "+remark, "; ")
	}
	if remark == "" {
		return ""
	}
	return " # " + remark
}

// Extend adds the proposed tables to a schema in JSON. It keeps everything that the schema has.
func Extend(current []byte, tables []*Table) ([]byte, error) {
	proposal, problems := schema.Parse(Schema(tables))
	if len(problems) > 0 {
		return nil, fmt.Errorf("the proposed schema: %s; import fewer tables", problems[0])
	}
	var doc, added map[string]map[string]json.RawMessage
	if err := json.Unmarshal(current, &doc); err != nil {
		return nil, fmt.Errorf("reading the group's schema: %w", err)
	}
	if err := json.Unmarshal(proposal.Canonical(), &added); err != nil {
		return nil, err
	}
	if added["tables"] != nil {
		maps.Copy(added["tables"], doc["tables"])
		doc["tables"] = added["tables"]
	}
	return json.Marshal(doc)
}
