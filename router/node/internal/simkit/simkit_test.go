package simkit

import (
	"context"
	"errors"
	"io"
	"net"
	"os"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"go.uber.org/goleak"
)

func TestMain(m *testing.M) {
	goleak.VerifyTestMain(m, goleak.IgnoreAnyFunction("github.com/valyala/fasthttp.updateServerDate.func1"))
}

// pair is a connection between two machines that are one second apart.
type pair struct {
	a, b     *Host
	atA, atB net.Conn
}

func connect(t *testing.T, n *Network) pair {
	p := pair{a: n.Host(n.NewMachine()), b: n.Host(n.NewMachine())}
	n.SetDelay(p.a.machine, p.b.machine, time.Second)
	l, err := p.b.Listen(p.b.Address(80))
	is(t, err, nil)
	p.atA, err = p.a.Dial(t.Context(), p.b.Address(80))
	is(t, err, nil)
	p.atB, err = l.Accept()
	is(t, err, nil)
	return p
}

func is(t *testing.T, got, want error) {
	t.Helper()
	if !errors.Is(got, want) {
		t.Fatalf("the error is %v, not %v", got, want)
	}
}

func send(t *testing.T, c net.Conn, text string) {
	t.Helper()
	_, err := io.WriteString(c, text)
	is(t, err, nil)
}

func reads(t *testing.T, c net.Conn, want string, wantErr error, after time.Duration) {
	t.Helper()
	began := time.Now()
	got := make([]byte, 100)
	n, err := c.Read(got)
	is(t, err, wantErr)
	if string(got[:n]) != want || time.Since(began) != after {
		t.Fatalf("read %q after %s, not %q after %s", got[:n], time.Since(began), want, after)
	}
}

func TestBytesKeepTheirOrderWhenTheDelayShrinks(t *testing.T) {
	Run(t, func(t *testing.T, n *Network) {
		p := connect(t, n)
		send(t, p.atA, "first")
		n.SetDelay(p.a.machine, p.b.machine, time.Millisecond)
		send(t, p.atA, "second")
		reads(t, p.atB, "first", nil, time.Second)
		reads(t, p.atB, "second", nil, 0)
		is(t, p.atB.SetDeadline(time.Now().Add(time.Minute)), nil)
		reads(t, p.atB, "", os.ErrDeadlineExceeded, time.Minute)
	})
}

func TestAShortCutHoldsBytesBackAndALongOneEndsTheConnection(t *testing.T) {
	Run(t, func(t *testing.T, n *Network) {
		p := connect(t, n)
		n.CutOneWay(p.a.machine, p.b.machine)
		time.AfterFunc(5*time.Second, n.Heal)
		send(t, p.atA, "there")
		send(t, p.atB, "back")
		reads(t, p.atA, "back", nil, time.Second)
		reads(t, p.atB, "there", nil, 4*time.Second)

		n.Cut(p.a.machine, p.b.machine)
		send(t, p.atB, "lost")
		reads(t, p.atB, "", syscall.ETIMEDOUT, GiveUpAfter)
		ctx, cancel := context.WithTimeout(t.Context(), time.Minute)
		defer cancel()
		_, err := p.a.Dial(ctx, p.b.Address(80))
		is(t, err, context.DeadlineExceeded)
		n.Heal()
		reads(t, p.atA, "", syscall.ETIMEDOUT, 0)
	})
}

func TestAKilledProcessLeavesItsPortToTheNext(t *testing.T) {
	Run(t, func(t *testing.T, n *Network) {
		p := connect(t, n)
		next := n.Host(p.b.machine)
		_, err := next.Listen(next.Address(80))
		is(t, err, syscall.EADDRINUSE)

		send(t, p.atB, "last words")
		p.b.Kill()
		reads(t, p.atA, "last words", nil, time.Second)
		reads(t, p.atA, "", io.EOF, 0)
		_, err = io.WriteString(p.atA, "answer")
		is(t, err, syscall.EPIPE)
		_, err = p.a.Dial(t.Context(), p.b.Address(80))
		is(t, err, syscall.ECONNREFUSED)
		_, err = next.Listen(next.Address(80))
		is(t, err, nil)
		_, err = p.b.Dial(t.Context(), next.Address(80))
		is(t, err, net.ErrClosed)
	})
}

// A test that waits forever keeps the clock moving, so only a timeout ends it. If the parent's came first,
// nobody would see the child's stacks, or end it, or remove its files.
func TestAProcessTimesOutBeforeItsParent(t *testing.T) {
	deadline, limited := t.Deadline()
	if !limited {
		t.Skip("this run has no timeout")
	}
	left := time.Until(deadline)
	var timeout time.Duration
	for _, arg := range Command(t, t.Name()).Args {
		if text, found := strings.CutPrefix(arg, "-test.timeout="); found {
			timeout, _ = time.ParseDuration(text)
		}
	}
	if timeout <= 0 || timeout >= left {
		t.Errorf("the process gets %s, and its parent has %s left", timeout, left)
	}
}

func TestTheWatchdogShowsWhatStopsTheClock(t *testing.T) {
	if InOwnProcess(t) {
		lookEvery = time.Millisecond
		Run(t, func(*testing.T, *Network) {
			var mu sync.Mutex
			mu.Lock()
			time.AfterFunc(time.Second, mu.Unlock)
			mu.Lock()
		})
		return
	}
	output, err := Command(t, t.Name()).CombinedOutput()
	for _, want := range []string{"the simulated clock has stood still", "[sync.Mutex.Lock, synctest bubble"} {
		if err == nil || !strings.Contains(string(output), want) {
			t.Fatalf("the process ended with %v, and didn't say %q:\n%s", err, want, output)
		}
	}
}
