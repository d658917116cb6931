// Package wait has tests wait for conditions. A test that waits in vain says what it
// waited for, and what it saw instead.
package wait

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"
)

// Patience bounds what should come within a second or two. It only keeps a test from
// hanging, so it is longer than a busy machine ever takes.
const Patience = 2 * time.Minute

// longestPause leaves the processor to others between two looks.
const longestPause = 20 * time.Millisecond

// Until calls look until it says that the condition holds, and returns what look saw then.
func Until[T any](t testing.TB, what string, look func() (saw T, holds bool)) T {
	t.Helper()
	pause := time.Millisecond
	for limit := time.Now().Add(Patience); ; pause = min(2*pause, longestPause) {
		saw, holds := look()
		if holds {
			return saw
		}
		if time.Now().After(limit) {
			t.Fatalf("waited %s in vain: %s. There is instead:\n%s", Patience, what, show(saw))
		}
		<-time.After(pause)
	}
}

// Works calls try until it gives no error.
func Works(t testing.TB, try func() error) {
	t.Helper()
	Until(t, "it works", func() (error, bool) { err := try(); return err, err == nil })
}

// For returns the first value of a channel, or the zero value once it is closed.
func For[T any](t testing.TB, what string, from <-chan T) (value T) {
	t.Helper()
	select {
	case value = <-from:
	case <-time.After(Patience):
		t.Fatalf("waited %s in vain: %s. Nothing came.", Patience, what)
	}
	return value
}

// mostShown bounds what is shown, such as a log: its end tells most.
const mostShown = 20_000

func show(saw any) string {
	text := write(saw)
	if len(text) > mostShown {
		text = "…" + text[len(text)-mostShown:]
	}
	return text
}

// write gives structures as JSON, for their fields may be pointers.
func write(saw any) string {
	switch v := saw.(type) {
	case nil:
		return "nothing"
	case []byte:
		return string(v)
	case string, error, fmt.Stringer:
		return fmt.Sprint(v)
	}
	text, err := json.MarshalIndent(saw, "", " ")
	if err != nil {
		return fmt.Sprintf("%+v", saw)
	}
	return string(text)
}
