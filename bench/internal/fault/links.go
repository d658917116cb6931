package fault

import (
	"slices"

	"lockstep/bench/wire"
)

// OfLinks is a fault of the links between nodes. It lasts until the wire is healed. The links to
// clients keep working. hosts are the victims' numbers on the wire.
type OfLinks func(net wire.Links, hosts ...int)

// Cut cuts the links between the hosts and all others.
func Cut(net wire.Links, hosts ...int) {
	wire.CutWhere(net, func(a, b int) bool { return slices.Contains(hosts, a) != slices.Contains(hosts, b) })
}

// Deaf cuts the links to the hosts.
func Deaf(net wire.Links, hosts ...int) {
	wire.CutWhere(net, func(_, to int) bool { return slices.Contains(hosts, to) })
}

// Mute cuts the links from the hosts.
func Mute(net wire.Links, hosts ...int) {
	wire.CutWhere(net, func(from, _ int) bool { return slices.Contains(hosts, from) })
}

// Partial cuts the links between one host and the next.
func Partial(net wire.Links, hosts ...int) {
	next := hosts[0]%net.Hosts() + 1
	net.Set(hosts[0], next, wire.Condition{Cut: true})
	net.Set(next, hosts[0], wire.Condition{Cut: true})
}

// Bridge divides the nodes into two halves that are connected only through one host.
func Bridge(net wire.Links, hosts ...int) {
	side := func(n int) int { return (n - hosts[0] + net.Hosts()) % net.Hosts() % 2 }
	wire.CutWhere(net, func(a, b int) bool { return a != hosts[0] && b != hosts[0] && side(a) != side(b) })
}

// Around returns a fault of the links to and from one host.
func Around(c wire.Condition) OfLinks {
	return func(net wire.Links, hosts ...int) { wire.SetAround(net, hosts[0], c, true, true) }
}

// Everywhere returns a fault of all links.
func Everywhere(c wire.Condition) OfLinks {
	return func(net wire.Links, _ ...int) { wire.SetAll(net, c) }
}
