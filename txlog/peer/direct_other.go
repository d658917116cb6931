//go:build !linux || race

package peer

import "net"

// direct changes nothing here. The race detector only learns from package syscall that a read follows a write.
func direct(c net.Conn) net.Conn { return c }
