package client

import (
	"context"
	"errors"
	"fmt"
	"io"
)

// errAbsent is in no error's tree, so a search for it visits all of the tree.
var errAbsent = errors.New("absent")

// sound returns an error of the caller's code, or a description of it if its methods panic. Those
// of a nil pointer usually do, which would crash whoever looks at the error.
func sound(err error) (usable error) {
	if err == nil {
		return nil
	}
	defer func() {
		if recover() != nil { // fmt survives the same panic
			usable = fmt.Errorf("%v (a method of this %T panics: return a plain nil, never a nil pointer, as an error)", err, err)
		}
	}()
	_, _ = err.Error(), errors.Is(err, errAbsent)
	return err
}

// ownError is sound for the error of an attempt, which may be the cause of ctx. An errgroup's cause is the
// error of another call. If that tells an outcome, only its text is kept, or it would pass for this call's.
func ownError(ctx context.Context, err error) error {
	cause := sound(context.Cause(ctx))
	_, refused := errors.AsType[*Problem](cause)
	_, unanswered := errors.AsType[*Unavailable](cause)
	if refused || unanswered || neverSent(cause) {
		return fmt.Errorf("%w after another error: %v", ctx.Err(), cause)
	}
	return sound(err)
}

// soundReader is a reader of the caller whose errors are safe to look at.
type soundReader struct{ io.Reader }

func (r soundReader) Read(p []byte) (int, error) {
	n, err := r.Reader.Read(p)
	return n, sound(err)
}
