package wire

// Links are the links between nodes, which are numbered from 1. Net implements it.
type Links interface {
	Hosts() int
	Set(from, to int, c Condition)
}

// SetAround sets the links between a node and each other one: those to it (in), those from it
// (out), or both.
func SetAround(net Links, node int, c Condition, in, out bool) {
	for other := 1; other <= net.Hosts(); other++ {
		if other == node {
			continue
		}
		if in {
			net.Set(other, node, c)
		}
		if out {
			net.Set(node, other, c)
		}
	}
}

// SetAll sets all links between nodes.
func SetAll(net Links, c Condition) {
	for node := 1; node <= net.Hosts(); node++ {
		SetAround(net, node, c, true, true)
	}
}

// CutWhere cuts all links for which cut returns true.
func CutWhere(net Links, cut func(a, b int) bool) {
	for a := 1; a <= net.Hosts(); a++ {
		for b := 1; b <= net.Hosts(); b++ {
			if a != b && cut(a, b) {
				net.Set(a, b, Condition{Cut: true})
			}
		}
	}
}

// Missing returns the number of packets lost between nodes since the wire was created.
func Missing(net *Net) (n int64) {
	for from := 1; from <= net.Hosts(); from++ {
		for to := 1; to <= net.Hosts(); to++ {
			if from != to {
				c := net.Counts(from, to)
				n += c.Cut + c.Lost
			}
		}
	}
	return n
}
