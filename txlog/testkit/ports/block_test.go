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

func TestNoPortIsOneThatBrowsersRefuse(t *testing.T) {
	if b := (&taken{start: first}); b.free(10080) {
		t.Error("a console at port 10080 can't be opened")
	}
}
