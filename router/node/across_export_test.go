package node

import "lockstep/router/across/driver"

// Groups returns what the node's driver reaches the groups with.
func (n *Node) Groups() driver.Groups { return n.across.Groups }
