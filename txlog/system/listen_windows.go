package system

import "net"

// Listen opens a TCP port. On Linux and Windows, the port is free again when Close returns.
func Listen(address string) (net.Listener, error) { return net.Listen("tcp", address) }
