// Package ports reserves loopback ports for tests and for bench. A port chosen by the system is unsafe:
// once its listener closes, any outgoing connection may take it. So this package uses blocks of ports
// below the ephemeral range (from 32768 on Linux, from 49152 elsewhere). A process owns a block by
// listening on its first port, so the block is released even if the process is killed.
//
// It never imports package testing, because the program bench links it.
package ports

import (
	"errors"
	"fmt"
	"net"
	"strconv"
	"sync"

	"lockstep/txlog/system"
)

const (
	first     = 10000
	last      = 20000
	blockSize = 400
	// refusedByBrowsers is the only port of this range that the Fetch standard lists as a bad port.
	refusedByBrowsers = 10080
)

// block is this process's block. It is kept until the process exits.
var block = sync.OnceValues(func() (*taken, error) {
	for start := first; start < last; start += blockSize {
		if l, err := net.Listen("tcp", Address(start)); err == nil {
			return &taken{start: start, next: start + 1, guard: l}, nil
		}
	}
	return nil, fmt.Errorf("other processes listen in each block of ports from %d to %d: stop some of them", first, last)
})

type taken struct {
	start int
	guard net.Listener

	mu   sync.Mutex
	next int
	// promised marks the ports ahead of next that were given as offsets. Their user may not listen yet.
	promised [blockSize]bool
	// held marks the ports of tests that still run.
	held [blockSize]bool
}

// Hold is Take for a node. Nobody else gets the ports until the test ends, even while the node is down.
// Its peers would call another test's new node there, which then stops as a member with an empty folder.
func Hold(t interface{ Cleanup(func()) }, offsets ...int) (int, error) {
	port, err := Take(offsets...)
	if err != nil {
		return 0, err
	}
	b, _ := block()
	hold := func(held bool) {
		b.mu.Lock()
		defer b.mu.Unlock()
		for _, o := range append(offsets, 0) {
			b.held[port+o-b.start] = held
		}
	}
	hold(true)
	t.Cleanup(func() { hold(false) })
	return port, nil
}

// Take returns a free port of this process's block. The ports at the given offsets are free too. It
// cycles through the block to delay reuse.
func Take(offsets ...int) (int, error) {
	b, err := block()
	if err != nil {
		return 0, err
	}
	b.mu.Lock()
	defer b.mu.Unlock()
	for range 2 * blockSize {
		port := b.next
		if b.next++; b.next == b.start+blockSize {
			b.next = b.start + 1
		}
		if b.promised[port-b.start] {
			b.promised[port-b.start] = false
		} else if b.free(port) && b.allFree(port, offsets) {
			for _, o := range offsets {
				b.promised[port+o-b.start] = o > 0
			}
			return port, nil
		}
	}
	return 0, errors.New("no port of this process's block is free")
}

// TakeAddress returns a free port as an address.
func TakeAddress() (string, error) {
	port, err := Take()
	return Address(port), err
}

// Address returns the loopback address with that port.
func Address(port int) string { return net.JoinHostPort("127.0.0.1", strconv.Itoa(port)) }

func (b *taken) allFree(port int, offsets []int) bool {
	for _, o := range offsets {
		if !b.free(port + o) {
			return false
		}
	}
	return true
}

func (b *taken) free(port int) bool {
	if port == refusedByBrowsers {
		return false
	}
	if port >= b.start+blockSize || b.promised[port-b.start] || b.held[port-b.start] {
		return false
	}
	l, err := system.Listen(Address(port))
	if err != nil {
		return false
	}
	return l.Close() == nil
}
