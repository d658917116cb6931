package peer

import (
	"errors"
	"net"
	"os"
	"testing"

	"lockstep/txlog/testkit/ports"
	"lockstep/txlog/testkit/wait"
)

func listenAtFreePort(t *testing.T) net.Listener {
	t.Helper()
	address, err := ports.TakeAddress()
	if err != nil {
		t.Fatal(err)
	}
	listener, err := TCP{}.Listen(address)
	if err != nil {
		t.Fatal(err)
	}
	return listener
}

// A child process has such a copy until it has loaded its program.
func TestAClosedPortIsFreeAlthoughItsSocketHasACopy(t *testing.T) {
	first := listenAtFreePort(t)
	copied, err := first.(interface{ File() (*os.File, error) }).File()
	if err != nil {
		t.Fatal(err)
	}
	defer copied.Close()
	if err := first.Close(); err != nil {
		t.Fatal(err)
	}
	second, err := TCP{}.Listen(first.Addr().String())
	if err != nil {
		t.Fatal(err)
	}
	second.Close()
}

// Servers tell a stop from a fault by this error. The rounds let Accept and Close meet in each order.
func TestClosingAPortEndsAcceptWithErrClosed(t *testing.T) {
	for range 2000 {
		listener := listenAtFreePort(t)
		started, ended := make(chan struct{}), make(chan error, 1)
		go func() {
			close(started)
			_, err := listener.Accept()
			ended <- err
		}()
		<-started
		if err := listener.Close(); err != nil {
			t.Fatal(err)
		}
		if err := wait.For(t, "Accept to end", ended); !errors.Is(err, net.ErrClosed) {
			t.Fatalf("Accept ended with %v", err)
		}
	}
}
