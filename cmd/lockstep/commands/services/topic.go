package services

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strconv"
	"strings"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/client"
)

func topicCommand(a *cli.App) *cobra.Command {
	return a.ParentCommand("topic", "Append and read messages", topicList(a), topicAppend(a), topicRead(a))
}

func topicList(a *cli.App) *cobra.Command {
	var list client.TopicList
	return a.RequestCommand(&cobra.Command{
		Use:     "list GROUP",
		Short:   "List the topics that a group's schema declares",
		Example: `  lockstep topic list shop`,
		Args:    cobra.ExactArgs(1),
	}, cli.Request{
		What: cli.FixedText("reading the topics"),
		Do: func(ctx context.Context, cl *client.Client, args []string) (_ json.RawMessage, err error) {
			list, err = cl.Topics(ctx, args[0])
			return list.Raw, err
		},
		Table: func(w io.Writer, _ json.RawMessage) error {
			t := cli.NewTable(w, "TOPIC", "MESSAGES", "SIZE", "MAX SIZE", "CONSUMERS", "OLDEST")
			for _, x := range list.Topics {
				t.Add(x.Name, x.Messages, humanize.IBytes(uint64(x.Bytes)), humanize.IBytes(uint64(x.MaxSize)), len(x.Consumers), messageAge(x.Oldest))
			}
			return t.Write(w)
		},
	})
}

func messageAge(appended time.Time) string {
	if appended.IsZero() {
		return "-"
	}
	return max(time.Since(appended), 0).Round(time.Second).String()
}

func topicRead(a *cli.App) *cobra.Command {
	var (
		from          = positionFlag(client.FromStart)
		offset, limit uint64
		follow        bool
	)
	c := command.Remote(a, &cobra.Command{
		Use:   "read GROUP TOPIC",
		Short: "Print a topic's messages without consuming them",
		Long: `Print the offset, time, key and value of each message. With -o json each message is
one line. If a node fails, the command continues on another without missing or repeating
a message. With --follow it waits through any outage.`,
		Example: `  lockstep topic read shop orders --limit 10
  lockstep topic read shop orders --from end --follow -o json`,
		Args: cobra.ExactArgs(2),
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, args []string) error {
		conn.Follows = follow
		ctx, cl, release, err := conn.OpenUntilInterrupt(cmd)
		if err != nil {
			return err
		}
		defer release()
		o := client.TopicReadOptions{From: from.revision(), Now: client.Position(from) == client.FromEnd, Follow: follow}
		if cmd.Flags().Changed("offset") {
			o.Offset = &offset
		}
		var shown uint64
		for m, err := range cl.Topic(args[0], args[1]).Read(ctx, o) {
			switch {
			case follow && ctx.Err() != nil:
				return nil // Ctrl-C is the normal way to stop
			case err != nil && shown > 0 && !client.HasCode(err, "unknown_revision"): // no offset leads across a break
				return fmt.Errorf("%w\ncontinue with --offset %d", err, offset)
			case err != nil:
				return err
			case form == cli.FormatYAML:
				fmt.Fprintln(a.Out, "---") // each message is a document
			}
			err = a.ShowValue(form, m, func(w io.Writer) error { return writeTopicMessage(w, m) })
			if shown, offset = shown+1, m.Offset+1; err != nil || shown == limit {
				return err
			}
		}
		return nil
	})
	c.Flags().Var(&from, "from", "begin at the start, at the end, or after a revision")
	c.Flags().Uint64Var(&offset, "offset", 0, "begin with the message at this offset")
	c.Flags().Uint64Var(&limit, "limit", 0, "exit after this many messages")
	c.Flags().BoolVar(&follow, "follow", false, "wait for new messages")
	c.MarkFlagsMutuallyExclusive("from", "offset")
	return c
}

func writeTopicMessage(w io.Writer, m *client.TopicMessage) error {
	line := fmt.Sprintf("%d  %s  ", m.Offset, m.Time.Format("2006-01-02T15:04:05.000Z07:00"))
	if m.Key != "" {
		line += m.Key + "  "
	}
	line += string(m.Value)
	if d := m.Dead; d != nil {
		line += fmt.Sprintf("  (%s/%s gave up after attempt %d: %s)", d.Topic, d.Consumer, d.Attempts, d.Reason)
	}
	_, err := fmt.Fprintln(w, cli.Plain(line))
	return err
}

// positionFlag is the value of --from for topics and consumers.
type positionFlag client.Position

func (p *positionFlag) String() string { return string(*p) }

func (p *positionFlag) Type() string { return "start|end|REVISION" }

func (p *positionFlag) Set(text string) error {
	word := client.Position(strings.ToLower(strings.TrimSpace(text)))
	if _, err := strconv.ParseUint(string(word), 10, 64); err != nil && word != client.FromStart && word != client.FromEnd {
		return errors.New("must be start, end or a revision")
	}
	*p = positionFlag(word)
	return nil
}

// revision returns 0 for start and end.
func (p *positionFlag) revision() uint64 {
	n, _ := strconv.ParseUint(string(*p), 10, 64)
	return n
}
