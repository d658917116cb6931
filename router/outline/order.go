package outline

import "slices"

// Order sorts tables so that each follows those that it refers to, and otherwise keeps their order.
// cyclic names the references of each table for which that is impossible, such as those to itself.
// A cycle is broken at an optional column if it has one.
func (s *Schema) Order(tables []string) (order []string, cyclic map[string][]string) {
	given := map[string]string{}
	for _, table := range tables {
		given[s.Name(table)] = table
	}
	parents, cyclic := graph{}, map[string][]string{}
	for _, optional := range []bool{false, true} {
		for _, table := range tables {
			t := s.Tables[s.Name(table)]
			for _, name := range sorted(t.References) {
				r := t.References[name]
				switch parent := given[r.Table]; {
				case parent == "" || optional != (len(t.Optional(r)) > 0):
				case slices.Contains(parents.walk(parent), table):
					cyclic[table] = append(cyclic[table], name)
				default:
					parents[table] = append(parents[table], parent)
				}
			}
		}
	}
	return parents.walk(tables...), cyclic
}

// graph has the parents of each table.
type graph map[string][]string

// walk returns tables and all their ancestors, parents first.
func (g graph) walk(tables ...string) (order []string) {
	seen := map[string]bool{}
	var visit func([]string)
	visit = func(tables []string) {
		for _, table := range tables {
			if !seen[table] {
				seen[table] = true
				visit(g[table])
				order = append(order, table)
			}
		}
	}
	visit(tables)
	return order
}
