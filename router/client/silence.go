package client

import (
	"context"
	"fmt"
	"io"
	"time"
)

// watchedBody cancels its request if one read takes too long. Closing the body wouldn't end that
// read at once, because net/http first tries to drain it.
type watchedBody struct {
	body     io.ReadCloser
	patience time.Duration
	cancel   context.CancelCauseFunc
}

func (b *watchedBody) Read(p []byte) (int, error) {
	defer cancelAfter(b.patience, b.cancel).Stop()
	return b.body.Read(p)
}

func (b *watchedBody) Close() error {
	defer b.cancel(nil)
	return b.body.Close()
}

// cancelAfter cancels a request because its server is silent, unless the timer is stopped in time.
func cancelAfter(patience time.Duration, cancel context.CancelCauseFunc) *time.Timer {
	return time.AfterFunc(patience, func() { cancel(fmt.Errorf("the server sent nothing for %s", patience)) })
}

// beginWatched is begin for an answer that may be silent only so long.
func (c *Client) beginWatched(ctx context.Context, r *call, patience time.Duration) (io.ReadCloser, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	body, err := c.begin(ctx, r)
	if err != nil {
		cancel(nil)
		return nil, err
	}
	return &watchedBody{body, patience, cancel}, nil
}
