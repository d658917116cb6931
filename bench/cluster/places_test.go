package cluster

import (
	"net"
	"testing"
)

func TestPortsComeFromABlockThatNoOtherRunTakes(t *testing.T) {
	seen := map[int]bool{}
	for range 10 {
		ports, err := FreePorts(6)
		if err != nil {
			t.Fatal(err)
		}
		for _, port := range ports {
			if seen[port] {
				t.Errorf("the port %d is given twice", port)
			}
			seen[port] = true
			if l, err := net.Listen("tcp", local(port-(port-firstPort)%blockPorts)); err == nil {
				l.Close()
				t.Fatalf("another run could take the block of the port %d", port)
			}
		}
	}
}
