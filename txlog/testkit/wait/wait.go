// Package wait lets tests wait for conditions. After a timeout it reports the condition and the
// last observed value.
package wait

import (
	"encoding/json"
	"fmt"
	"testing"
	"time"
)

// Patience limits waits that usually take a second or two. It only prevents hangs, so it is longer
// than a busy machine ever needs.
const Patience = 2 * time.Minute

// longestPause is the maximum interval between polls.
const longestPause = 20 * time.Millisecond

// Until polls look until it returns true, and returns its last value.
func Until[T any](t testing.TB, what string, look func() (saw T, holds bool)) T {
	t.Helper()
	pause := time.Millisecond
	for limit := time.Now().Add(Patience); ; pause = min(2*pause, longestPause) {
		saw, holds := look()
		if holds {
			return saw
		}
		if time.Now().After(limit) {
			t.Fatalf("timed out after %s waiting for: %s. Last value:\n%s", Patience, what, show(saw))
		}
		<-time.After(pause)
	}
}

// Works calls try until it succeeds.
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
		t.Fatalf("timed out after %s waiting for: %s. Nothing was received.", Patience, what)
	}
	return value
}

// maxShown limits the reported value. The end is kept, because it is the most useful part of a log.
const maxShown = 20_000

func show(saw any) string {
	text := write(saw)
	if len(text) > maxShown {
		text = "…" + text[len(text)-maxShown:]
	}
	return text
}

// write formats structs as JSON, because their fields may be pointers.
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
