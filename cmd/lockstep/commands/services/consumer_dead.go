package services

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"slices"
	"strconv"
	"strings"
	"sync/atomic"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/client"
)

// discardStep is the most dead messages that one request lists or discards.
// TestDiscardingAllSparesMessagesThatDieMeanwhile repeats the number.
const discardStep = 1000

func consumerDead(a *cli.App) *cobra.Command {
	var (
		offset uint64
		limit  int
		page   client.DeadPage
	)
	c := a.RequestCommand(consumerUsage("dead", "List a consumer's dead messages, with their reasons"), cli.Request{
		What: cli.FixedText("reading the dead messages"),
		Do: func(ctx context.Context, cl *client.Client, args []string) (_ json.RawMessage, err error) {
			page, err = consumerOf(cl, args).Dead(ctx, offset, limit)
			return page.Raw, err
		},
		Table: func(w io.Writer, _ json.RawMessage) error {
			t := cli.NewTable(w, "OFFSET", "ID", "KEY", "ATTEMPTS", "REASON", "VALUE")
			for _, m := range page.Messages {
				attempts, reason := "-", "-" // an older format didn't keep them
				if m.Dead != nil && m.Dead.Reason != "" {
					attempts, reason = strconv.Itoa(m.Dead.Attempts), m.Dead.Reason
				}
				t.Add(m.Offset, m.ID, cmp.Or(m.Key, "-"), attempts, reason, string(m.Value))
				offset = m.Offset + 1
			}
			err := t.Write(w)
			if page.More {
				fmt.Fprintf(a.Err, "There are more: continue with --offset %d\n", offset)
			}
			return err
		},
	})
	c.Flags().Uint64Var(&offset, "offset", 0, "begin at this offset")
	c.Flags().IntVar(&limit, "limit", 100, "the most messages to show, up to 1000")
	return c
}

func consumerDiscard(a *cli.App) *cobra.Command {
	var (
		conn    cli.Connection
		form    cli.Format
		all     bool
		offsets []uint64
		counted *client.DeadPage // for the question
	)
	c := consumerUsage("discard", "Delete dead messages of a consumer")
	c.Use, c.Example = c.Use+" [OFFSET…]", c.Example+" 17 42\n"+c.Example+" --all"
	c.Long = `Delete dead messages of a consumer, so that no redrive delivers them. "lockstep consumer dead"
shows their offsets. Their dead letters stay in their topic.`
	c.Args = func(_ *cobra.Command, args []string) error {
		if len(args) < 3 || all == (len(args) > 3) {
			return errors.New("give GROUP TOPIC CONSUMER, then either offsets or --all")
		}
		for _, text := range args[3:] {
			offset, err := strconv.ParseUint(text, 10, 64)
			if err != nil {
				return fmt.Errorf("%q is no offset; lockstep consumer dead shows them", text)
			}
			offsets = append(offsets, offset)
		}
		slices.Sort(offsets)
		offsets = slices.Compact(offsets)
		return nil
	}
	c.RunE = a.Runs(func(cmd *cobra.Command, args []string) error {
		cl, err := conn.Client()
		if err != nil {
			return err
		}
		defer cl.Close()
		stop := a.Waiting("discarding dead messages")
		count := int64(len(offsets))
		if all {
			count, err = discardAllDead(cmd.Context(), consumerOf(cl, args), counted)
		} else {
			err = consumerOf(cl, args).Discard(cmd.Context(), offsets...)
		}
		if stop(); err != nil {
			return err
		}
		doc := fmt.Appendf(nil, `{"count":%d}`, count)
		return a.Show(form, doc, func(w io.Writer) error { return cli.JSONTable(w, doc) })
	})
	conn.AddFlags(c)
	form.AddFlag(c)
	c.Flags().BoolVar(&all, "all", false, "discard all that are dead now, but none that die meanwhile")
	a.Destroys(c, &conn, func(ctx context.Context, cl *client.Client, args []string) *cli.Destruction {
		if _, err := consumerOf(cl, args).Info(ctx); cli.ExitCode(err) == cli.ExitRefused {
			return nil
		}
		d := &cli.Destruction{Does: "deletes dead messages of the consumer " + cli.Plain(args[2]), Name: args[2]}
		if !all {
			d.Parts = []string{deadAt(offsets)}
		} else if page, err := consumerOf(cl, args).Dead(ctx, 0, 1); err == nil {
			d.Parts, counted = []string{fmt.Sprintf("all %d", page.Total)}, &page
		}
		return d
	})
	return c
}

// deadAt describes what a discard deletes. Only the discard itself can tell whether all are dead.
func deadAt(offsets []uint64) string {
	if len(offsets) == 1 {
		return fmt.Sprintf("the one at offset %d, if it is dead", offsets[0])
	}
	list := strings.ReplaceAll(strings.Trim(fmt.Sprint(offsets), "[]"), " ", ", ")
	return "those at the offsets " + list + "; nothing is deleted unless all of them are dead"
}

// discardAllDead discards the messages that were dead when they were counted, or else when it
// begins. Nobody has seen those that die later, so they stay.
func discardAllDead(ctx context.Context, c *client.Consumer, counted *client.DeadPage) (count int64, err error) {
	if counted == nil {
		page, err := c.Dead(ctx, 0, 1)
		if err != nil {
			return 0, err
		}
		counted = &page
	}
	for next, more := uint64(0), true; more && count < counted.Total; {
		var offsets []uint64
		page, err := c.Dead(ctx, next, discardStep)
		if err == nil {
			for _, m := range page.Messages {
				if next = m.Offset + 1; m.DeadRevision <= counted.Revision {
					offsets = append(offsets, m.Offset)
				}
			}
			err = c.Discard(ctx, offsets...)
		}
		if err != nil {
			return count, fmt.Errorf("after %d dead messages: %w", count, err)
		}
		count, more = count+int64(len(offsets)), page.More
	}
	return count, nil
}

// redriveStep is the number of dead letters in one request.
const redriveStep = 1000

func consumerRedrive(a *cli.App) *cobra.Command {
	var limit uint32
	c := consumerUsage("redrive", "Give a consumer's dead letters to it again")
	command.Remote(a, c, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, args []string) error {
		cl, err := conn.Client()
		if err != nil {
			return err
		}
		defer cl.Close()
		count, err := redrive(cmd.Context(), a, consumerOf(cl, args), int64(limit))
		if err != nil {
			return err
		}
		doc := fmt.Appendf(nil, `{"count":%d}`, count)
		return a.Show(form, doc, func(w io.Writer) error { return cli.JSONTable(w, doc) })
	})
	c.Flags().Uint32Var(&limit, "max", 0, "the most dead letters to send (default: all)")
	return c
}

// redrive sends no more than are dead now, so it ends even if the messages keep failing.
func redrive(ctx context.Context, a *cli.App, c *client.Consumer, limit int64) (int64, error) {
	var sent atomic.Int64
	defer a.Progress(func() string { return fmt.Sprintf("%d dead letters sent", sent.Load()) })()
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
