package services

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

func consumerReceive(a *cli.App) *cobra.Command {
	var (
		o   client.ReceiveOptions
		got client.Received
	)
	c := a.RequestCommand(consumerUsage("receive", "Lease messages; they return unless you acknowledge them"), cli.Request{
		What: cli.FixedText("waiting for messages"),
		Do: func(ctx context.Context, cl *client.Client, args []string) (_ json.RawMessage, err error) {
			// Without a deadline, the client adds --wait to --timeout.
			got, err = consumerOf(cl, args).Receive(context.WithoutCancel(ctx), o)
			return got.Raw, err
		},
		Table: func(w io.Writer, _ json.RawMessage) error {
			t := cli.NewTable(w, "ID", "ATTEMPT", "RECEIPT", "KEY", "VALUE").Uncut()
			for _, m := range got.Messages {
				t.Add(m.ID, m.Attempt, m.Receipt, cmp.Or(m.Key, "-"), string(m.Value))
			}
			return t.Write(w)
		},
	})
	c.Example += " --max 10 --wait 20s"
	c.Flags().IntVar(&o.Max, "max", 1, "the most messages to receive")
	c.Flags().DurationVar(&o.Wait, "wait", 0, "how long to wait if there is no message")
	c.Flags().DurationVar(&o.Lease, "lease", 0, "how long to have the messages (default: the consumer's lease)")
	return c
}

// receiptsCommand returns a command that calls do with the receipts in its arguments.
func receiptsCommand(a *cli.App, verb, short string, do func(context.Context, *client.Consumer, []string) error) *cobra.Command {
	c := consumerUsage(verb, short)
	c.Use, c.Example, c.Args = c.Use+" RECEIPT…", c.Example+` "$receipt"`, cobra.MinimumNArgs(4)
	return a.RequestCommand(c, cli.Request{
		What: cli.FixedText("waiting for the group"),
		Do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			err := do(ctx, consumerOf(cl, args), args[3:])
			if lost := client.LostReceipts(err); lost != nil {
				err = fmt.Errorf("%w\nlost: %s", err, strings.Join(lost, " "))
			}
			return fmt.Appendf(nil, `{"count":%d}`, len(args[3:])), err
		},
	})
}

func consumerAck(a *cli.App) *cobra.Command {
	return receiptsCommand(a, "ack", "Acknowledge messages as done", func(ctx context.Context, c *client.Consumer, receipts []string) error {
		return c.Ack(ctx, receipts...)
	})
}

func consumerRetry(a *cli.App) *cobra.Command {
	var (
		after  time.Duration
		reason string
	)
	c := receiptsCommand(a, "retry", "Give messages back for another attempt", func(ctx context.Context, c *client.Consumer, receipts []string) error {
		return c.Retry(ctx, after, reason, receipts...)
	})
	c.Flags().DurationVar(&after, "after", 0, "the time before the next attempt")
	c.Flags().StringVar(&reason, "reason", "", "what went wrong; dead letters keep it")
	return c
}

func consumerExtend(a *cli.App) *cobra.Command {
	var lease time.Duration
	c := receiptsCommand(a, "extend", "Renew the leases of messages", func(ctx context.Context, c *client.Consumer, receipts []string) error {
		return c.Extend(ctx, lease, receipts...)
	})
	c.Flags().DurationVar(&lease, "lease", 0, "the new lease, from now (default: the consumer's)")
	return c
}
