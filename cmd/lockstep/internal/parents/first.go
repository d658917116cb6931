package parents

import "slices"

// First returns the rows 0 to n-1 in groups that need each other. Parents move ahead of their first
// child, and the other rows keep their order. It is Tarjan's algorithm, without recursion because a
// chain may have millions of rows.
func First(n int, parentsOf func(row int) []int) (groups [][]int) {
	type visit struct {
		depth, lowest int
		parents       []int
	}
	var path []visit
	var stack []int
	depth, grouped := make([]int, n), n+1 // in the stack, from 1; 0: not visited
	enter := func(row int) {
		stack = append(stack, row)
		depth[row], path = len(stack), append(path, visit{len(stack), len(stack), parentsOf(row)})
	}
	for row := range n {
		if depth[row] == 0 {
			enter(row)
		}
		for len(path) > 0 {
			switch last := len(path) - 1; {
			case len(path[last].parents) > 0:
				v := &path[last]
				parent := v.parents[0]
				if v.parents = v.parents[1:]; depth[parent] == 0 {
					enter(parent)
				} else {
					v.lowest = min(v.lowest, depth[parent])
				}
			case path[last].lowest < path[last].depth:
				path[last-1].lowest = min(path[last-1].lowest, path[last].lowest)
				path = path[:last]
			default:
				start := path[last].depth - 1
				for _, member := range stack[start:] {
					depth[member] = grouped
				}
				groups, stack, path = append(groups, slices.Clone(stack[start:])), stack[:start], path[:last]
			}
		}
	}
	return groups
}
