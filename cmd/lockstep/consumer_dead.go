package main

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

	"github.com/spf13/cobra"

	"lockstep/router/client"
)

// discardStep is the most dead messages that one request lists or discards.
const discardStep = 1000

func consumerDead(a *app) *cobra.Command {
	var (
		offset uint64
		limit  int
		page   client.DeadPage
	)
	c := a.requestCommand(consumerUsage("dead", "List a consumer's dead messages, with their reasons"), request{
		what: fixedText("reading the dead messages"),
		do: func(ctx context.Context, cl *client.Client, args []string) (_ json.RawMessage, err error) {
			page, err = consumerOf(cl, args).Dead(ctx, offset, limit)
			return page.Raw, err
		},
		table: func(w io.Writer, _ json.RawMessage) error {
			t := newTable(w, "OFFSET", "ID", "KEY", "ATTEMPTS", "REASON", "VALUE")
			for _, m := range page.Messages {
				attempts, reason := "-", "-" // an older format didn't keep them
				if m.Dead != nil && m.Dead.Reason != "" {
					attempts, reason = strconv.Itoa(m.Dead.Attempts), m.Dead.Reason
				}
				t.add(m.Offset, m.ID, cmp.Or(m.Key, "-"), attempts, reason, string(m.Value))
				offset = m.Offset + 1
			}
			err := t.write(w)
			if page.More {
				fmt.Fprintf(a.err, "There are more: continue with --offset %d\n", offset)
			}
			return err
		},
	})
	c.Flags().Uint64Var(&offset, "offset", 0, "begin at this offset")
	c.Flags().IntVar(&limit, "limit", 100, "the most messages to show, up to 1000")
	return c
}

func consumerDiscard(a *app) *cobra.Command {
	var (
		conn    connection
		form    format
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
	c.RunE = a.runs(func(cmd *cobra.Command, args []string) error {
		cl, err := conn.client()
		if err != nil {
			return err
		}
		defer cl.Close()
		stop := a.waiting("discarding dead messages")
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
		return a.show(form, doc, func(w io.Writer) error { return jsonTable(w, doc) })
	})
	conn.flags(c)
	form.flag(c)
	c.Flags().BoolVar(&all, "all", false, "discard all that are dead now, but none that die meanwhile")
	a.destroys(c, &conn, func(ctx context.Context, cl *client.Client, args []string) *destruction {
		if _, err := consumerOf(cl, args).Info(ctx); exitCode(err) == exitRefused {
			return nil
		}
		d := &destruction{does: "deletes dead messages of the consumer " + plain(args[2]), name: args[2]}
		if !all {
			d.parts = []string{deadAt(offsets)}
		} else if page, err := consumerOf(cl, args).Dead(ctx, 0, 1); err == nil {
			d.parts, counted = []string{fmt.Sprintf("all %d", page.Total)}, &page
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
