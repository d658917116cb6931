package client_test

import (
	"context"
	"errors"
	"math"
	"path"
	"strings"
	"testing"
	"time"

	"lockstep/router/client"
)

type pointerError struct{ text string }

func (e *pointerError) Error() string { return e.text }

func TestWorkGivesAMessageBackWhateverTheErrorAndTheBackoff(t *testing.T) {
	for _, x := range []struct {
		err     error
		backoff time.Duration
		want    string
	}{
		{&pointerError{"no"}, math.MaxInt64, `"after":"31622400s"`},
		{&pointerError{"no"}, -time.Second, `["a"],"reason":"no"`},
		{brokenErrors[0], time.Second, `nil`},
		{brokenErrors[1], time.Second, `*fs.PathError`},
		{brokenErrors[2], time.Second, `saving`},
	} {
		n, c := queueNode(t, client.Ordered, "1h", nil)
		ctx, stop := context.WithCancel(t.Context())
		onError := func(err error) {
			if errors.Is(err, client.ErrLeaseLost) {
				t.Error(err)
			}
		}
		options := client.WorkOptions{OnError: onError, Backoff: func(int) time.Duration { return x.backoff }}
		err := c.Work(ctx, options, func(context.Context, *client.Delivery) error {
			stop()
			return x.err
		})
		if got := n.requests()[1]; err != nil || path.Base(got.path) != "retry" || !strings.Contains(got.body, x.want) {
			t.Errorf("want %s, got %s %s, %v", x.want, got.path, got.body, err)
		}
	}
}
