package outline

import "lockstep/engine/program"

// AbortCodes returns the codes that the schema gives a procedure, sorted: those of its require steps,
// of the procedures that it calls, and of the checks, references and one_of that its writes meet.
func (s *Schema) AbortCodes(procedure string) []string {
	c := codes{s, map[string]bool{}, map[string]bool{}, map[string]bool{}}
	c.call(procedure)
	return sorted(c.found)
}

type codes struct {
	*Schema
	found, called, deleted map[string]bool
}

func (c codes) call(procedure string) {
	if !c.called[procedure] {
		c.called[procedure] = true
		c.steps(c.Procedures[procedure].Steps)
	}
}

func (c codes) steps(steps []any) {
	for _, step := range steps {
		kinds, _ := step.(map[string]any)
		for kind, value := range kinds {
			body, _ := value.(map[string]any)
			text := func(field string) string { s, _ := body[field].(string); return s }
			switch kind {
			case "require":
				c.found[text("code")] = true
			case "call":
				c.call(text("procedure"))
			case "insert", "update", "upsert":
				c.write(c.Tables[c.Name(text("table"))])
			case "delete":
				c.delete(c.Name(text("table")))
			case "if", "each":
				for _, field := range body {
					nested, _ := field.([]any)
					c.steps(nested)
				}
			}
		}
	}
}

func (c codes) write(t Table) {
	for _, check := range t.Checks {
		c.found[check.Code] = true
	}
	for _, column := range t.Columns {
		if len(column.OneOf) > 0 {
			c.found[program.CodeOneOfViolation] = true
		}
	}
	if len(t.References) > 0 {
		c.found[program.CodeReferenceViolation] = true
	}
}

func (c codes) delete(table string) {
	if c.deleted[table] {
		return
	}
	c.deleted[table] = true
	for name, child := range c.Tables {
		for _, r := range child.References {
			switch {
			case r.Table != table:
			case r.OnDelete == "cascade":
				c.delete(name)
			case r.OnDelete == "set_null":
				c.write(child)
			default:
				c.found[program.CodeReferenceViolation] = true
			}
		}
	}
}
