package policy

// BindsByLabel returns a require that may bind a group whose labels are unknown, or nil.
// It evaluates nothing, because no sample stands for all labels of groups and of nodes that may still join.
func (s *Set) BindsByLabel() *Ban {
	for _, p := range s.policies {
		if !p.placesCopies() {
			continue
		}
		choosesByLabel := p.groups != nil && p.groups.names("group.labels")
		for i, x := range p.require {
			dependsOnLabels := choosesByLabel || x.names("group.labels")
			if dependsOnLabels && readsPlace(&x.outline) {
				return &Ban{Policy: p.Name, Require: p.Require[i]}
			}
		}
	}
	return nil
}
