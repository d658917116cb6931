package txlog

import (
	"context"
	"errors"
	"strings"
)

// NotScrubbedError names the files that may still have dropped entries.
type NotScrubbedError struct {
	Files  []string
	Reason error
}

func (e *NotScrubbedError) Error() string { return strings.Join(e.Files, ", ") + ": " + e.Reason.Error() }

func (e *NotScrubbedError) Unwrap() error { return e.Reason }

// Scrub removes dropped entries and wiped replicas from all files of the host.
func (h *Host) Scrub(ctx context.Context) error { return errors.ErrUnsupported }
