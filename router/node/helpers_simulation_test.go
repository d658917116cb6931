package node_test

import (
	"net/http"
	"net/netip"
	"sync/atomic"
	"testing"

	"lockstep/router/node/internal/simkit"
)

// simulated is the machine of a test in simulated time, and nil in real time. Such a test has a process of its own.
var simulated *simulatedMachine

// simulatedMachine runs all nodes and clients of a test, so a node can take another's address.
type simulatedMachine struct {
	network  *simkit.Network
	address  netip.Addr
	lastPort atomic.Uint32
	log      logBuffer // of all nodes; a failure shows it, because the next run may differ
}

// simulate runs a test in simulated time, in parallel with others. Its members have the real timeouts.
func simulate(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	t.Parallel()
	simkit.Run(t, onSimulatedMachine(test))
}

// simulateWithDisks is like simulate, for a test that calls simkit.NewDisk.
func simulateWithDisks(t *testing.T, test func(t *testing.T)) {
	t.Helper()
	t.Parallel()
	simkit.RunWithDisks(t, onSimulatedMachine(test))
}

func onSimulatedMachine(test func(t *testing.T)) func(*testing.T, *simkit.Network) {
	return func(t *testing.T, network *simkit.Network) {
		simulated = &simulatedMachine{network: network, address: network.NewMachine()}
		http.DefaultClient.Transport = clientTransport()
		t.Cleanup(http.DefaultClient.CloseIdleConnections)
		t.Cleanup(func() {
			if t.Failed() {
				t.Logf("the nodes have logged:\n%s", &simulated.log)
			}
		})
		test(t)
	}
}

// simulateCase is like simulate, for a subtest.
func simulateCase(t *testing.T, name string, test func(t *testing.T)) {
	t.Helper()
	t.Run(name, func(t *testing.T) { simulate(t, test) })
}

func (s *simulatedMachine) newProcess() *simkit.Host { return s.network.Host(s.address) }

func (s *simulatedMachine) freeAddress() string {
	return netip.AddrPortFrom(s.address, uint16(s.lastPort.Add(1))).String()
}

// clientTransport returns the transport for a new client. In real time that is nil, which means the client's default.
func clientTransport() http.RoundTripper {
	if simulated == nil {
		return nil
	}
	return simulated.newProcess().Transport()
}
