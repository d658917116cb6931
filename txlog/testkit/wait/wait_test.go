package wait

import (
	"errors"
	"fmt"
	"runtime"
	"strings"
	"testing"
	"testing/synctest"
	"time"
)

// failing records a test's failure.
type failing struct {
	testing.TB
	said string
}

func (f *failing) Helper() {}

func (f *failing) Fatalf(format string, args ...any) {
	f.said = fmt.Sprintf(format, args...)
	runtime.Goexit()
}

// fails runs a wait that times out, and returns its message.
func fails(t *testing.T, wait func(t testing.TB)) string {
	t.Helper()
	f := &failing{TB: t}
	done := make(chan struct{})
	go func() {
		defer close(done)
		wait(f)
		f.said = "it did not fail"
	}()
	<-done
	return f.said
}

// A timeout reports the condition, the time waited and the last value.
func TestTimeoutsReportTheLastValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		node := struct {
			Name string `json:"name"`
			Lag  *int   `json:"lag"`
		}{"n1", new(int)}
		for _, one := range []struct {
			saw  any
			want string
		}{
			{node, "\n \"name\": \"n1\",\n \"lag\": 0\n"}, {"some text", "\nsome text"}, {[]byte("bytes"), "\nbytes"},
			{errors.New("refused"), "\nrefused"}, {nil, "\nnothing"}, {func() {}, "\n0x"},
		} {
			said := fails(t, func(t testing.TB) { Until(t, "n1 is away", func() (any, bool) { return one.saw, false }) })
			if !strings.HasPrefix(said, "timed out after 2m0s waiting for: n1 is away. Last value:\n") || !strings.Contains(said, one.want) {
				t.Errorf("%v: %s", one.saw, said)
			}
		}
		said := fails(t, func(t testing.TB) { For(t, "n1's end", make(chan error)) })
		if said != "timed out after 2m0s waiting for: n1's end. Nothing was received." {
			t.Error(said)
		}
	})
}

func TestWaitsReturnTheValue(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		looks := 0
		if saw := Until(t, "a third look", func() (int, bool) { looks++; return looks, looks == 3 }); saw != 3 || time.Since(began) != 3*time.Millisecond {
			t.Errorf("it saw %d after %s", saw, time.Since(began))
		}
		c := make(chan int, 1)
		c <- 7
		if got := For(t, "a number", c); got != 7 {
			t.Errorf("received %d", got)
		}
	})
}
