package peer

import (
	"context"
	"net"

	"lockstep/txlog/system"
)

// Sockets opens listeners and connections. A simulation replaces TCP with its own network.
type Sockets interface {
	Listen(addr string) (net.Listener, error)
	Dial(ctx context.Context, addr string) (net.Conn, error)
}

// TCP is the machine's network.
type TCP struct{}

// Listen opens a port.
func (TCP) Listen(addr string) (net.Listener, error) { return system.Listen(addr) }

// Dial connects to a port.
func (TCP) Dial(ctx context.Context, addr string) (net.Conn, error) {
	var d net.Dialer
	return d.DialContext(ctx, "tcp", addr)
}
