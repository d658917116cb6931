package replica

// PrimaryAddress returns the HTTP address of the group's primary if that is another node, or "".
func (c *Replica) PrimaryAddress() string {
	leader, _, ok := c.Log.Leader()
	if !ok || leader == c.set.Self.ID {
		return ""
	}
	node, _ := c.set.Catalog.Current().Node(leader)
	return node.HTTP
}
