package trial

import (
	"time"

	"lockstep/bench/internal/fault"
	"lockstep/bench/internal/harness"
	"lockstep/bench/wire"
)

// networkFault is a fault of the links between nodes. The links to clients keep working.
type networkFault struct {
	name string
	// loses reports whether packets must be lost.
	loses bool
	set   fault.OfLinks
	// flap is the time for which the links are broken and whole in turn; 0: they stay broken.
	flap time.Duration
}

func (f networkFault) String() string { return f.name }

// NetworkFaults returns the names of the faults that RunNetwork supports, in the default order.
func NetworkFaults() []string { return harness.Names(new(NetworkConfig).faults()) }

func (c *NetworkConfig) faults() []networkFault {
	return []networkFault{
		{name: "partition", loses: true, set: fault.Cut},
		{name: "one-way-in", loses: true, set: fault.Deaf},
		{name: "one-way-out", loses: true, set: fault.Mute},
		{name: "partial", loses: true, set: fault.Partial},
		{name: "flap", loses: true, set: fault.Cut, flap: c.Flap},
		{name: "loss", loses: true, set: fault.Everywhere(wire.Condition{Loss: c.Loss})},
		{name: "delay", set: fault.Everywhere(wire.Condition{Delay: c.Delay})},
		{name: "slow-primary", set: fault.Around(wire.Condition{Delay: c.Delay})},
	}
}

// impose begins the fault. stop ends its flapping, but doesn't heal the links.
func (f networkFault) impose(net wire.Links, primary int) (stop func()) {
	f.set(net, primary)
	over, ended := make(chan struct{}), make(chan struct{})
	go func() {
		defer close(ended)
		tick, phases := time.Tick(f.flap), []fault.OfLinks{fault.Everywhere(wire.Condition{}), f.set}
		for i := 0; ; i++ {
			select {
			case <-over:
				return
			case <-tick: // never, if flap is 0
				phases[i%2](net, primary)
			}
		}
	}()
	return func() { close(over); <-ended }
}
