package wire

import (
	"errors"
	"fmt"
	"net"
	"net/netip"
	"os"
	"runtime"

	"golang.org/x/sys/unix"
)

const (
	// blocks is the number of blocks of 256 addresses in 198.18.0.0/15.
	blocks = 512
	// deviceQueue is the number of packets that a device queues until this process reads them:
	// enough for the windows of a few connections while this process isn't scheduled.
	deviceQueue = 10_000
	// mtu of the devices is Ethernet's, so that a rate of lost packets has the usual effect.
	mtu = 1500
)

// namespace is a network namespace. The open file keeps it alive.
type namespace struct{ file *os.File }

func (s namespace) close() error { return s.file.Close() }

// insideName is the name of a host's device in its own namespace.
const insideName = "wire0"

// Open creates a network with the given number of hosts. seed determines which packets are lost.
func Open(hosts int, seed uint64) (*Net, error) {
	if hosts < 1 || hosts > MaxHosts {
		return nil, fmt.Errorf("%d hosts: must be 1 to %d", hosts, MaxHosts)
	}
	base, outside, err := openOutside()
	if err != nil {
		return nil, err
	}
	all := []*host{outside}
	for i := 1; i <= hosts; i++ {
		h, err := openHost(base, byte(i))
		if err != nil {
			for _, h := range all {
				err = errors.Join(err, h.close())
			}
			return nil, err
		}
		all = append(all, h)
	}
	return newNet(base, all, seed), nil
}

// openOutside reserves a block of addresses in this process's namespace, with a device of the
// block's name.
func openOutside() (base [3]byte, h *host, err error) {
	taken, err := present()
	if err != nil {
		return base, nil, err
	}
	space, err := ownNamespace()
	if err != nil {
		return base, nil, err
	}
	for i := range blocks {
		block := (os.Getpid() + i) % blocks
		base = [3]byte{198, byte(18 + block/256), byte(block % 256)}
		if taken[base] {
			continue
		}
		device, err := openDevice(fmt.Sprintf("lockstep%d", block), append(base[:], outsideOctet))
		if errors.Is(err, unix.EBUSY) || errors.Is(err, unix.EINVAL) {
			continue // in use
		}
		if err != nil {
			return base, nil, errors.Join(err, space.close())
		}
		return base, &host{device: device, space: space}, nil
	}
	return base, nil, errors.Join(fmt.Errorf("all %d blocks of 198.18.0.0/15 are in use here: stop the programs that use them", blocks), space.close())
}

// present returns the blocks of addresses that devices here have.
func present() (map[[3]byte]bool, error) {
	all, err := net.InterfaceAddrs()
	if err != nil {
		return nil, fmt.Errorf("reading this machine's addresses: %w", err)
	}
	taken := map[[3]byte]bool{}
	for _, a := range all {
		if prefix, err := netip.ParsePrefix(a.String()); err == nil && prefix.Addr().Is4() {
			ip := prefix.Addr().As4()
			taken[[3]byte(ip[:3])] = true
		}
	}
	return taken, nil
}

// openHost creates a namespace with one device. It uses a new thread, which then ends.
func openHost(base [3]byte, last byte) (h *host, err error) {
	done := make(chan struct{})
	go func() {
		defer close(done)
		runtime.LockOSThread() // never unlocked, so that no other goroutine runs in this namespace
		h, err = enterHost(base, last)
	}()
	<-done
	return h, err
}

func enterHost(base [3]byte, last byte) (*host, error) {
	if err := unix.Unshare(unix.CLONE_NEWNET); err != nil {
		return nil, unavailable("creating a network namespace", err)
	}
	space, err := ownNamespace()
	if err != nil {
		return nil, err
	}
	if err := setUp("lo", nil); err != nil {
		return nil, errors.Join(err, space.close())
	}
	device, err := openDevice(insideName, append(base[:], last))
	if err != nil {
		return nil, errors.Join(err, space.close())
	}
	return &host{device: device, space: space}, nil
}

// ownNamespace returns the namespace of this thread.
func ownNamespace() (namespace, error) {
	f, err := os.Open("/proc/thread-self/ns/net")
	if err != nil {
		return namespace{}, unavailable("opening this thread's network namespace", err)
	}
	return namespace{f}, nil
}

// openDevice creates a device with an address in this thread's namespace. Closing the file removes
// it.
func openDevice(name string, address []byte) (*os.File, error) {
	const tun = "/dev/net/tun"
	fd, err := unix.Open(tun, unix.O_RDWR|unix.O_CLOEXEC|unix.O_NONBLOCK, 0)
	if err != nil {
		return nil, unavailable("opening "+tun, err)
	}
	f := func() error {
		req, err := unix.NewIfreq(name)
		if err != nil {
			return fmt.Errorf("naming the device %s: %w", name, err)
		}
		req.SetUint16(unix.IFF_TUN | unix.IFF_NO_PI)
		if err := unix.IoctlIfreq(fd, unix.TUNSETIFF, req); err != nil {
			return unavailable("creating the device "+name, err)
		}
		return setUp(name, address)
	}
	if err := f(); err != nil {
		return nil, errors.Join(err, unix.Close(fd))
	}
	return os.NewFile(uintptr(fd), tun), nil
}

// setUp sets a device's address, if any, and activates it.
func setUp(name string, address []byte) error {
	socket, err := unix.Socket(unix.AF_INET, unix.SOCK_DGRAM|unix.SOCK_CLOEXEC, 0)
	if err != nil {
		return fmt.Errorf("opening a socket: %w", err)
	}
	defer unix.Close(socket)
	set := func(request uint, fill func(*unix.Ifreq) error) error {
		req, err := unix.NewIfreq(name)
		if err != nil {
			return err
		}
		if err := fill(req); err != nil {
			return err
		}
		return unix.IoctlIfreq(socket, request, req)
	}
	number := func(n uint32) func(*unix.Ifreq) error {
		return func(r *unix.Ifreq) error { r.SetUint32(n); return nil }
	}
	if address != nil {
		err = errors.Join(
			set(unix.SIOCSIFADDR, func(r *unix.Ifreq) error { return r.SetInet4Addr(address) }),
			set(unix.SIOCSIFNETMASK, func(r *unix.Ifreq) error { return r.SetInet4Addr([]byte{255, 255, 255, 0}) }),
			set(unix.SIOCSIFMTU, number(mtu)),
			set(unix.SIOCSIFTXQLEN, number(deviceQueue)),
		)
	}
	err = errors.Join(err, set(unix.SIOCSIFFLAGS, func(r *unix.Ifreq) error { r.SetUint16(unix.IFF_UP); return nil }))
	if err != nil {
		return unavailable("setting up the device "+name, err)
	}
	return nil
}

// unavailable returns an error with the reason and the remedy.
func unavailable(what string, err error) error {
	remedy := ""
	switch {
	case errors.Is(err, unix.EPERM), errors.Is(err, unix.EACCES):
		remedy = ": run it as root or, if all users may open /dev/net/tun, with unshare --user --map-root-user --net; in a container, give it SYS_ADMIN and NET_ADMIN"
	case errors.Is(err, unix.ENOENT), errors.Is(err, unix.ENODEV), errors.Is(err, unix.ENXIO):
		remedy = ": load the kernel's module (modprobe tun); in a container, give it the device /dev/net/tun"
	}
	return fmt.Errorf("%w: %s: %w%s", ErrUnavailable, what, err, remedy)
}

// Within calls f on a thread in a host's namespace. Sockets that f creates and processes that it
// starts are in this namespace too.
func (n *Net) Within(host int, f func() error) error {
	back, err := ownNamespace()
	if err != nil {
		return err
	}
	runtime.LockOSThread()
	if err := unix.Setns(int(n.hosts[host].space.file.Fd()), unix.CLONE_NEWNET); err != nil {
		runtime.UnlockOSThread()
		return errors.Join(unavailable("entering a network namespace", err), back.close())
	}
	failed := f()
	if err := unix.Setns(int(back.file.Fd()), unix.CLONE_NEWNET); err != nil {
		// The thread stays locked, so it ends with this goroutine.
		return errors.Join(failed, fmt.Errorf("leaving a network namespace: %w", err), back.close())
	}
	runtime.UnlockOSThread()
	return errors.Join(failed, back.close())
}
