package wire

import (
	"errors"
	"fmt"
	"io"
	"math/rand/v2"
	"sync"
	"sync/atomic"
	"time"
)

const (
	// MaxHosts of a Net. There is a link for each ordered pair of hosts, and a host's number is the
	// last octet of its address.
	MaxHosts = 50
	// outsideOctet is the last octet of the outside's address.
	outsideOctet = 254
	// MaxDelay of a link. For any protocol, a longer delay is the same as a cut link.
	MaxDelay = 10 * time.Second
	// queuePackets is the length of a link's queue. Further packets are lost, as in a router with
	// full buffers. With 1,500 bytes and 200 ms this allows about 120 MB/s.
	queuePackets = 16_384
	// lateBy is the additional delay of a packet that others overtake.
	lateBy = 20 * time.Millisecond
	// longestQueue is the longest time in the queue of a slow link. Packets that would wait longer
	// are dropped.
	longestQueue = 300 * time.Millisecond
	// packetBytes is more than the largest packet.
	packetBytes = 2048
)

// ErrUnavailable is wrapped by the error for a network that can't be created here.
var ErrUnavailable = errors.New("network namespaces are not available")

// Outside is the number of this process's namespace. Hosts are numbered from 1.
const Outside = 0

// Condition is what happens to the packets of a link, that is, from one host to another. The zero
// value passes all packets immediately.
type Condition struct {
	Cut   bool          // drop all packets
	Loss  float64       // share of packets to drop, 0 to 1
	Delay time.Duration // delay of each packet
	Twice float64       // share of packets to deliver twice
	Late  float64       // share of packets that later ones overtake
	Rate  int           // bandwidth in bytes per second; 0: unlimited
}

// Counts are the packets of one link since it was created.
type Counts struct {
	Passed  int64
	Cut     int64
	Lost    int64 // random loss
	Twice   int64 // delivered twice
	Late    int64 // overtaken
	Dropped int64 // the queue was full or the device closed
}

// Net is a network of hosts. It is safe for concurrent use.
type Net struct {
	base   [3]byte // of all addresses
	hosts  []*host // the first is Outside
	links  [][]*link
	work   sync.WaitGroup
	closed chan struct{}
	once   sync.Once
}

// host is a device and its namespace.
type host struct {
	device io.ReadWriteCloser
	space  namespace
}

// newNet connects hosts. It reads their devices until Close.
func newNet(base [3]byte, hosts []*host, seed uint64) *Net {
	n := &Net{base: base, hosts: hosts, closed: make(chan struct{})}
	for from := range hosts {
		row := make([]*link, len(hosts))
		for to := range hosts {
			if to != from {
				row[to] = newLink(hosts[to].device, rand.New(rand.NewPCG(seed, uint64(from)<<8|uint64(to))))
				n.work.Go(func() { row[to].carry(n.closed) })
			}
		}
		n.links = append(n.links, row)
	}
	for from := range hosts {
		n.work.Go(func() { n.read(from) })
	}
	return n
}

// Hosts returns the number of hosts without the outside.
func (n *Net) Hosts() int { return len(n.hosts) - 1 }

// Address returns a host's address.
func (n *Net) Address(host int) string {
	last := host
	if host == Outside {
		last = outsideOctet
	}
	return fmt.Sprintf("%d.%d.%d.%d", n.base[0], n.base[1], n.base[2], last)
}

// Set sets the condition of a link. Packets already in its queue are still delivered. It panics if
// there is no such link.
func (n *Net) Set(from, to int, c Condition) {
	c.Delay = min(c.Delay, MaxDelay)
	n.links[from][to].condition.Store(&c)
}

// Between sets both directions.
func (n *Net) Between(a, b int, c Condition) {
	n.Set(a, b, c)
	n.Set(b, a, c)
}

// Heal removes the conditions of all links.
func (n *Net) Heal() {
	for from, row := range n.links {
		for to := range row {
			if from != to {
				n.Set(from, to, Condition{})
			}
		}
	}
}

// Counts returns the counts of one link.
func (n *Net) Counts(from, to int) Counts {
	l := n.links[from][to]
	return Counts{Passed: l.passed.Load(), Cut: l.cut.Load(), Lost: l.lost.Load(), Twice: l.twice.Load(), Late: l.late.Load(), Dropped: l.dropped.Load()}
}

// Close removes the network's devices, and the namespaces in which no process runs.
func (n *Net) Close() (err error) {
	n.once.Do(func() {
		close(n.closed)
		for _, h := range n.hosts {
			err = errors.Join(err, h.close())
		}
		n.work.Wait()
	})
	return err
}

func (h *host) close() error {
	if err := errors.Join(h.device.Close(), h.space.close()); err != nil {
		return fmt.Errorf("removing a network device: %w", err)
	}
	return nil
}

// read reads packets from a host's device until it is closed.
func (n *Net) read(from int) {
	packet := make([]byte, packetBytes)
	for {
		size, err := n.hosts[from].device.Read(packet)
		if err != nil {
			return // closed or broken: there will be no more packets
		}
		if to, ok := n.destination(packet[:size]); ok && to != from {
			n.links[from][to].send(packet[:size])
		}
	}
}

// destination returns the host that a packet is for. ok is false if there is none, as for packets
// that systems send on new devices by themselves.
func (n *Net) destination(packet []byte) (int, bool) {
	if len(packet) < 20 || packet[0]>>4 != 4 || [3]byte(packet[16:19]) != n.base {
		return 0, false
	}
	last := int(packet[19])
	if last == outsideOctet {
		return Outside, true
	}
	return last, last > Outside && last < len(n.hosts)
}

// link carries the packets from one host to another.
type link struct {
	condition atomic.Pointer[Condition]
	to        io.Writer
	random    *rand.Rand // only the reader uses it
	queue     chan delayed
	waiting   atomic.Int64 // packets in the queue or being delivered
	free      time.Time    // when a slow link has sent all packets before; only the reader uses it

	passed, cut, lost, twice, late, dropped atomic.Int64
}

// delayed is a packet in the queue.
type delayed struct {
	due    time.Time
	packet []byte
}

func newLink(to io.Writer, random *rand.Rand) *link {
	l := &link{to: to, random: random, queue: make(chan delayed, queuePackets)}
	l.condition.Store(&Condition{})
	return l
}

// send sends a packet; only one goroutine calls it.
func (l *link) send(packet []byte) {
	c := l.condition.Load()
	switch {
	case c.Cut:
		l.cut.Add(1)
		return
	case c.Loss > 0 && l.random.Float64() < c.Loss:
		l.lost.Add(1)
		return
	case c.Late > 0 && l.random.Float64() < c.Late:
		l.late.Add(1)
		late := append([]byte(nil), packet...)
		time.AfterFunc(c.Delay+lateBy, func() { l.deliver(late) }) // if the device is closed, the packet is lost
		return
	}
	wait, fits := l.squeeze(c.Rate, len(packet))
	if !fits {
		l.dropped.Add(1)
		return
	}
	copies := 1
	if c.Twice > 0 && l.random.Float64() < c.Twice {
		l.twice.Add(1)
		copies++
	}
	for range copies {
		l.pass(packet, c.Delay+wait)
	}
}

// squeeze returns how long a packet waits for a slow link. If that is too long, it doesn't fit: a
// router's buffer is limited too.
func (l *link) squeeze(rate, size int) (wait time.Duration, fits bool) {
	if rate <= 0 {
		return 0, true
	}
	now := time.Now()
	if l.free.Before(now) {
		l.free = now
	}
	if l.free.Sub(now) > longestQueue {
		return 0, false
	}
	l.free = l.free.Add(time.Duration(size) * time.Second / time.Duration(rate))
	return l.free.Sub(now), true
}

// pass delivers a packet after a time, in the order of the queue.
func (l *link) pass(packet []byte, after time.Duration) {
	if after == 0 && l.waiting.Load() == 0 {
		l.deliver(packet)
		return
	}
	l.waiting.Add(1)
	select {
	case l.queue <- delayed{time.Now().Add(after), append([]byte(nil), packet...)}:
	default:
		l.waiting.Add(-1)
		l.dropped.Add(1)
	}
}

// carry delivers the packets in the queue when they are due.
func (l *link) carry(closed <-chan struct{}) {
	timer := time.NewTimer(0)
	defer timer.Stop()
	for {
		select {
		case <-closed:
			return
		case d := <-l.queue:
			timer.Reset(time.Until(d.due))
			select {
			case <-closed:
				return
			case <-timer.C:
			}
			l.deliver(d.packet)
			l.waiting.Add(-1)
		}
	}
}

func (l *link) deliver(packet []byte) {
	if _, err := l.to.Write(packet); err != nil {
		l.dropped.Add(1)
		return
	}
	l.passed.Add(1)
}
