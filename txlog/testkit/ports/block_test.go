package ports

import (
	"net"
	"testing"
)

func TestPortsComeFromABlockThatNoOtherRunTakes(t *testing.T) {
	for range 60 {
		port, err := Take()
		if err != nil {
			t.Fatal(err)
		}
		if l, err := net.Listen("tcp", Address(port-(port-first)%blockSize)); err == nil {
			l.Close()
			t.Fatalf("another run could take the block of the port %d", port)
		}
	}
}
