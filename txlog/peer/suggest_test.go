package peer

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"lockstep/txlog/testkit/wait"
)

// Three nodes start again, each at the address of another. Whoever is asked for another node learns who asks, and
// the one who asks learns who answered.
func TestNodesThatGotEachOthersAddressesMeet(t *testing.T) {
	var nodes []*Network
	for _, id := range []uint64{0xa, 0xb, 0xc} {
		nodes = append(nodes, open(t, id, nil))
		serveEcho(nodes[len(nodes)-1])
	}
	for _, n := range nodes {
		for i, other := range nodes {
			n.Learn(other.Self(), nodes[(i+1)%len(nodes)].Addr())
		}
	}
	a, b, c := nodes[0], nodes[1], nodes[2]
	if _, err := a.Dial(within(t), 0xb, echo); !errors.Is(err, ErrWrongNode) {
		t.Fatalf("c answers in b's place: %v", err)
	}
	if at, _ := a.Address(0xc); at != c.Addr() {
		t.Errorf("a, which was answered by c in b's place, looks for it at %s and not at %s", at, c.Addr())
	}
	if at, _ := c.Address(0xa); at != a.Addr() {
		t.Errorf("c, which a took for b, looks for a at %s and not at %s", at, a.Addr())
	}
	dial(t, a, 0xc, echo)
	a.Suggest(0xc, b.Addr())
	if at, _ := a.Address(0xc); at != c.Addr() {
		t.Errorf("what somebody else says of c counts more than the connection with it: %s", at)
	}
	a.Suggest(0xb, b.Addr())
	dial(t, a, 0xb, echo)
}

func TestAReplacedNodeIsNotDialledAgainAndAgain(t *testing.T) {
	var told journal
	a, replacement := open(t, 0xa, nil), open(t, 0xc, func(c *Config) { c.Log = slog.New(slog.NewTextHandler(&told, nil)) })
	serveEcho(a)
	a.Learn(0xb, replacement.Addr())
	for range 20 {
		if _, err := a.Dial(within(t), 0xb, echo); !errors.Is(err, ErrWrongNode) {
			t.Fatal(err)
		}
	}
	replacement.Close()
	if got := strings.Count(told.text.String(), "connection refused"); got != 1 {
		t.Errorf("the replacement was dialled %d times", got)
	}

	// The former node returns, and needn't wait.
	b := open(t, 0xb, func(c *Config) { c.Listen = replacement.Addr() })
	serveEcho(b)
	c, err := b.DialAddr(within(t), a.Addr(), echo)
	if err == nil {
		err = c.Send([]byte("back"))
	}
	if err == nil {
		_, err = c.ReadFrame()
	}
	if err == nil {
		_, err = a.Dial(within(t), 0xb, echo)
	}
	if err != nil {
		t.Error(err)
	}
}

// The original stays connected, so it doesn't announce its address again.
func TestAnEndedCloneDoesNotCutOffTheOriginal(t *testing.T) {
	a, original, clone := open(t, 0xa, nil), open(t, 0xb, nil), open(t, 0xb, nil)
	serveEcho(a)
	serveEcho(original)
	for _, b := range []*Network{original, clone} {
		b.Learn(0xa, a.Addr())
		dial(t, b, 0xa, echo)
		wait.Until(t, "a has the address", func() (string, bool) { at, _ := a.Address(0xb); return at, at == b.Addr() })
	}
	clone.Close()
	wait.Works(t, func() error {
		_, err := a.Dial(within(t), 0xb, echo)
		return err
	})
}
