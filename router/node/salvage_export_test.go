package node

// HasRecordedRemovedData reports whether the catalog knows that a removed node had data of a group set aside.
func (n *Node) HasRecordedRemovedData(group string) bool {
	for d := range n.catalog.Current().RemovedData {
		if d.Group == group {
			return true
		}
	}
	return false
}
