package trial

import (
	"fmt"
	"slices"
	"strings"
	"time"

	"lockstep/bench/wire"
)

// networkFault is a fault of the links between nodes. The links to clients keep working.
type networkFault struct {
	name string
	// loses reports whether packets must be lost.
	loses bool
	// impose begins the fault. stop ends the fault's own activity, but doesn't heal the links.
	impose func(net wire.Links, primary int, cfg *NetworkConfig) (stop func())
}

// NetworkFaults returns the names of the faults that RunNetwork supports, in the default order.
func NetworkFaults() []string {
	var names []string
	for _, f := range networkFaults() {
		names = append(names, f.name)
	}
	return names
}

func networkFaults() []networkFault {
	return []networkFault{
		{"partition", true, func(net wire.Links, primary int, _ *NetworkConfig) func() {
			wire.SetAround(net, primary, wire.Condition{Cut: true}, true, true)
			return nil
		}},
		{"one-way-in", true, func(net wire.Links, primary int, _ *NetworkConfig) func() {
			wire.SetAround(net, primary, wire.Condition{Cut: true}, true, false)
			return nil
		}},
		{"one-way-out", true, func(net wire.Links, primary int, _ *NetworkConfig) func() {
			wire.SetAround(net, primary, wire.Condition{Cut: true}, false, true)
			return nil
		}},
		{"partial", true, func(net wire.Links, primary int, _ *NetworkConfig) func() {
			other := primary%net.Hosts() + 1
			net.Set(primary, other, wire.Condition{Cut: true})
			net.Set(other, primary, wire.Condition{Cut: true})
			return nil
		}},
		{"flap", true, flap},
		{"loss", true, func(net wire.Links, _ int, cfg *NetworkConfig) func() {
			wire.SetAll(net, wire.Condition{Loss: cfg.Loss})
			return nil
		}},
		{"delay", false, func(net wire.Links, _ int, cfg *NetworkConfig) func() {
			wire.SetAll(net, wire.Condition{Delay: cfg.Delay})
			return nil
		}},
		{"slow-primary", false, func(net wire.Links, primary int, cfg *NetworkConfig) func() {
			wire.SetAround(net, primary, wire.Condition{Delay: cfg.Delay}, true, true)
			return nil
		}},
	}
}

// findNetworkFault returns the fault of a name.
func findNetworkFault(name string) (networkFault, error) {
	all := networkFaults()
	if i := slices.IndexFunc(all, func(f networkFault) bool { return f.name == name }); i >= 0 {
		return all[i], nil
	}
	return networkFault{}, fmt.Errorf("fault %q: there are %s", name, strings.Join(NetworkFaults(), ", "))
}

// flap repeatedly cuts a node off and reconnects it.
func flap(net wire.Links, primary int, cfg *NetworkConfig) (stop func()) {
	over, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		tick := time.NewTicker(cfg.Flap)
		defer tick.Stop()
		for cut := true; ; cut = !cut {
			wire.SetAround(net, primary, wire.Condition{Cut: cut}, true, true)
			select {
			case <-over:
				return
			case <-tick.C:
			}
		}
	}()
	return func() { close(over); <-ended }
}
