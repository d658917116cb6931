package main

import (
	"context"
	"fmt"
	"io"

	"lockstep/router/client"
)

// listPauses says what a new group doesn't do by itself, and how to resume that. The group exists
// already, so a failure here must not fail the command. Older nodes have neither timers nor topics.
func listPauses(ctx context.Context, w io.Writer, cl *client.Client, group string) {
	name := plain(group)
	switch timers, err := cl.Timers(group).Info(ctx); {
	case err == nil && timers.Paused:
		fmt.Fprintln(w, timersPaused(group))
	case err != nil && !client.HasCode(err, "not_found"):
		fmt.Fprintf(w, "Its timers may be paused; see lockstep schedule list %s. They can't be read now: %v\n", name, err)
	}
	list, err := cl.Topics(ctx, group)
	if err != nil && !client.HasCode(err, "not_found") {
		fmt.Fprintf(w, "Its push delivery may be paused; see lockstep topic list %s. The topics can't be read now: %v\n", name, err)
	}
	for _, t := range list.Topics {
		for _, c := range t.Consumers {
			if c.Push != nil && c.Paused {
				fmt.Fprintf(w, "Push delivery is paused. Check the consumer's URL, then: lockstep consumer resume %s %s %s\n", name, plain(t.Name), plain(c.Name))
			}
		}
	}
}
