package ports_test

import (
	"net"
	"testing"

	"lockstep/txlog/testkit/ports"
)

// Take skips ports in use and does not reuse a port soon.
func TestPortsAreFreeAndDiffer(t *testing.T) {
	port, err := ports.Take(1, 100)
	if err != nil {
		t.Fatal(err)
	}
	l, err := net.Listen("tcp", ports.Address(port+2))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	seen := map[int]bool{port: true, port + 1: true, port + 2: true, port + 100: true}
	for range 100 {
		next, err := ports.Take()
		if err != nil {
			t.Fatal(err)
		}
		if seen[next] {
			t.Fatalf("port %d was given twice, or is in use", next)
		}
		seen[next] = true
	}
}

func TestHeldPortsAreNotGivenAgain(t *testing.T) {
	held, err := ports.Hold(t, 100)
	if err != nil {
		t.Fatal(err)
	}
	for range 1000 {
		if port, err := ports.Take(); err != nil || port == held || port == held+100 {
			t.Fatalf("got %d and %v, while %d is held", port, err, held)
		}
	}
}
