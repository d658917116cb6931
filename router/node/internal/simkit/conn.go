package simkit

import (
	"bytes"
	"io"
	"net"
	"net/netip"
	"os"
	"sync"
	"syscall"
	"time"
)

// conn is one end of a connection. A write never waits, because nodes write while they hold a mutex.
type conn struct {
	host    *Host
	at      netip.AddrPort
	other   *conn
	inbound *link
	changed *sync.Cond
	alarm   *time.Timer // wakes the readers when time alone changes their result

	inbox    []segment // in the order of the writes
	deadline time.Time // of reads; zero means none
	ended    error     // why this end can't be used any more
}

// segment is what one write has sent. Without data, it says that the other end has closed.
type segment struct {
	arrival time.Time
	data    []byte
}

func newConn(host *Host, at netip.AddrPort, inbound *link) *conn {
	c := &conn{host: host, at: at, inbound: inbound, changed: sync.NewCond(&host.network.mu)}
	c.alarm = time.AfterFunc(0, func() {
		c.changed.L.Lock()
		defer c.changed.L.Unlock()
		c.changed.Broadcast()
	})
	host.network.conns[c] = struct{}{}
	return c
}

func (c *conn) Read(p []byte) (int, error) {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	for {
		c.giveUpIfDue()
		switch {
		case c.ended != nil:
			return 0, failure("read", c.ended)
		case isDue(c.deadline):
			return 0, failure("read", os.ErrDeadlineExceeded)
		case isDue(c.nextArrival()):
			return c.take(p)
		}
		c.setAlarm()
		c.changed.Wait()
	}
}

func (c *conn) take(p []byte) (int, error) {
	first := &c.inbox[0]
	if first.data == nil {
		return 0, io.EOF
	}
	n := copy(p, first.data)
	first.data = first.data[n:]
	if len(first.data) == 0 {
		c.inbox = c.inbox[1:]
	}
	return n, nil
}

func (c *conn) Write(p []byte) (int, error) {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	c.giveUpIfDue()
	switch {
	case c.ended != nil:
		return 0, failure("write", c.ended)
	case c.knowsOtherEnded():
		return 0, failure("write", syscall.EPIPE)
	case len(p) > 0:
		c.other.receive(bytes.Clone(p))
	}
	return len(p), nil
}

func (c *conn) receive(data []byte) {
	if c.ended == nil {
		c.inbox = append(c.inbox, segment{arrival: time.Now().Add(c.inbound.delay), data: data})
		c.setAlarm()
	}
}

func (c *conn) knowsOtherEnded() bool {
	if len(c.inbox) == 0 {
		return false
	}
	last := c.inbox[len(c.inbox)-1]
	return last.data == nil && isDue(c.arrivalOf(last))
}

// nextArrival is zero if nothing is on its way.
func (c *conn) nextArrival() time.Time {
	if len(c.inbox) == 0 {
		return time.Time{}
	}
	return c.arrivalOf(c.inbox[0])
}

// arrivalOf is zero while a cut holds the segment back.
func (c *conn) arrivalOf(s segment) time.Time {
	if c.inbound.isCut() && s.arrival.After(c.inbound.cutAt) {
		return time.Time{}
	}
	return s.arrival
}

// giveUpAt is zero while both directions work.
func (c *conn) giveUpAt() time.Time {
	cutAt := earlier(c.inbound.cutAt, c.other.inbound.cutAt)
	if cutAt.IsZero() {
		return cutAt
	}
	return cutAt.Add(GiveUpAfter)
}

func (c *conn) giveUpIfDue() {
	if c.ended == nil && isDue(c.giveUpAt()) {
		c.ended = syscall.ETIMEDOUT
	}
}

func (c *conn) setAlarm() {
	next := earlier(c.nextArrival(), earlier(c.deadline, c.giveUpAt()))
	if !next.IsZero() {
		c.alarm.Reset(time.Until(next))
	}
}

func (c *conn) Close() error {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	c.close()
	return nil
}

func (c *conn) close() {
	if c.ended == nil {
		c.other.receive(nil)
	}
	c.ended = net.ErrClosed
	c.inbox = nil
	delete(c.host.network.conns, c)
	c.alarm.Stop()
	c.changed.Broadcast()
}

func (c *conn) SetReadDeadline(t time.Time) error {
	c.changed.L.Lock()
	defer c.changed.L.Unlock()
	c.deadline = t
	c.changed.Broadcast()
	return nil
}

func (c *conn) SetDeadline(t time.Time) error    { return c.SetReadDeadline(t) }
func (c *conn) SetWriteDeadline(time.Time) error { return nil }
func (c *conn) LocalAddr() net.Addr              { return net.TCPAddrFromAddrPort(c.at) }
func (c *conn) RemoteAddr() net.Addr             { return net.TCPAddrFromAddrPort(c.other.at) }

// For isDue and earlier, the zero time means never.

func isDue(t time.Time) bool { return !t.IsZero() && !t.After(time.Now()) }

func earlier(a, b time.Time) time.Time {
	switch {
	case a.IsZero():
		return b
	case b.IsZero() || a.Before(b):
		return a
	}
	return b
}
