package cluster

import "testing"

func TestFreePortsDiffer(t *testing.T) {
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
		}
	}
	if ports, err := FreePorts(1000); err == nil {
		t.Errorf("got %d ports, which is more than a block has", len(ports))
	}
}
