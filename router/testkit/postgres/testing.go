package postgres

import (
	"errors"
	"testing"
)

// Need skips a test if PostgreSQL is not installed.
func Need(t testing.TB) {
	t.Helper()
	if _, err := Find(); errors.Is(err, ErrMissing) {
		t.Skip("SKIPPED: mirrors, because ", err)
	}
}

// ForTest starts a server that ends with the test. Without PostgreSQL, the test is skipped.
func ForTest(t testing.TB) *Server {
	t.Helper()
	Need(t)
	s, err := New(t.Context(), "", "fsync=off", "shared_buffers=16MB")
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() {
		if err := s.Close(); err != nil {
			t.Error(err)
		}
	})
	return s
}
