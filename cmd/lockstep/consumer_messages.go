package main

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"
	"sync/atomic"
	"time"

	"github.com/spf13/cobra"

	"lockstep/router/client"
)

// redriveStep is the number of dead letters in one request.
const redriveStep = 1000

func consumerReceive(a *app) *cobra.Command {
	var (
		o   client.ReceiveOptions
		got client.Received
	)
	c := a.requestCommand(consumerUsage("receive", "Lease messages; they return unless you acknowledge them"), request{
		what: fixedText("waiting for messages"),
		do: func(ctx context.Context, cl *client.Client, args []string) (_ json.RawMessage, err error) {
			// Without a deadline, the client adds --wait to --timeout.
			got, err = consumerOf(cl, args).Receive(context.WithoutCancel(ctx), o)
			return got.Raw, err
		},
		table: func(w io.Writer, _ json.RawMessage) error {
			t := newTable(w, "ID", "ATTEMPT", "RECEIPT", "KEY", "VALUE")
			for _, m := range got.Messages {
				t.add(m.ID, m.Attempt, m.Receipt, cmp.Or(m.Key, "-"), string(m.Value))
			}
			return t.write(w)
		},
	})
	c.Example += " --max 10 --wait 20s"
	c.Flags().IntVar(&o.Max, "max", 1, "the most messages to receive")
	c.Flags().DurationVar(&o.Wait, "wait", 0, "how long to wait if there is no message")
	c.Flags().DurationVar(&o.Lease, "lease", 0, "how long to have the messages (default: the consumer's lease)")
	return c
}

// receiptsCommand returns a command that calls do with the receipts in its arguments.
func receiptsCommand(a *app, verb, short string, do func(context.Context, *client.Consumer, []string) error) *cobra.Command {
	c := consumerUsage(verb, short)
	c.Use, c.Example, c.Args = c.Use+" RECEIPT…", c.Example+` "$receipt"`, cobra.MinimumNArgs(4)
	return a.requestCommand(c, request{
		what: fixedText("waiting for the group"),
		do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			err := do(ctx, consumerOf(cl, args), args[3:])
			if lost := client.LostReceipts(err); lost != nil {
				err = fmt.Errorf("%w\nlost: %s", err, strings.Join(lost, " "))
			}
			return fmt.Appendf(nil, `{"count":%d}`, len(args[3:])), err
		},
	})
}

func consumerAck(a *app) *cobra.Command {
	return receiptsCommand(a, "ack", "Acknowledge messages as done", func(ctx context.Context, c *client.Consumer, receipts []string) error {
		return c.Ack(ctx, receipts...)
	})
}

func consumerRetry(a *app) *cobra.Command {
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

func consumerExtend(a *app) *cobra.Command {
	var lease time.Duration
	c := receiptsCommand(a, "extend", "Renew the leases of messages", func(ctx context.Context, c *client.Consumer, receipts []string) error {
		return c.Extend(ctx, lease, receipts...)
	})
	c.Flags().DurationVar(&lease, "lease", 0, "the new lease, from now (default: the consumer's)")
	return c
}

func consumerRedrive(a *app) *cobra.Command {
	var (
		conn  connection
		form  format
		limit uint32
	)
	c := consumerUsage("redrive", "Give a consumer's dead letters to it again")
	c.RunE = a.runs(func(cmd *cobra.Command, args []string) error {
		cl, err := conn.client()
		if err != nil {
			return err
		}
		defer cl.Close()
		count, err := redrive(cmd.Context(), a, consumerOf(cl, args), int64(limit))
		if err != nil {
			return err
		}
		doc := fmt.Appendf(nil, `{"count":%d}`, count)
		return a.show(form, doc, func(w io.Writer) error { return jsonTable(w, doc) })
	})
	conn.flags(c)
	form.flag(c)
	c.Flags().Uint32Var(&limit, "max", 0, "the most dead letters to send (default: all)")
	return c
}

// redrive sends no more than are dead now, so it ends even if the messages keep failing.
func redrive(ctx context.Context, a *app, c *client.Consumer, limit int64) (int64, error) {
	var sent atomic.Int64
	defer a.progress(func() string { return fmt.Sprintf("%d dead letters sent", sent.Load()) })()
	info, err := c.Info(ctx)
	if err != nil {
		return 0, err
	}
	limit = min(cmp.Or(limit, info.Dead), info.Dead)
	for more := true; more && sent.Load() < limit; {
		var count int
		if count, more, err = c.Redrive(ctx, int(min(limit-sent.Load(), redriveStep))); err != nil {
			return 0, fmt.Errorf("after %d dead letters: %w", sent.Load(), err)
		}
		sent.Add(int64(count))
	}
	return sent.Load(), nil
}
