package services

import (
	"context"
	"encoding/json"
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

func consumerCommand(a *cli.App) *cobra.Command {
	return a.ParentCommand("consumer", "Manage the consumers of topics, and handle their messages",
		consumerList(a), consumerPut(a), consumerDelete(a), consumerSeek(a),
		consumerInfoCommand(a, "get", "Show a consumer's settings and counts", (*client.Consumer).Info),
		consumerInfoCommand(a, "pause", "Stop a consumer's deliveries", (*client.Consumer).Pause),
		consumerInfoCommand(a, "resume", "Continue a consumer's deliveries", (*client.Consumer).Resume),
		consumerReceive(a), consumerAck(a), consumerRetry(a), consumerExtend(a),
		consumerDead(a), consumerRedrive(a), consumerDiscard(a), consumerWork(a),
		consumerGuard(a))
}

// consumerOf returns the consumer that the arguments GROUP TOPIC CONSUMER name.
func consumerOf(cl *client.Client, args []string) *client.Consumer {
	return cl.Topic(args[0], args[1]).Consumer(args[2])
}

// consumerUsage describes a command with the arguments GROUP TOPIC CONSUMER.
func consumerUsage(verb, short string) *cobra.Command {
	return &cobra.Command{
		Use: verb + " GROUP TOPIC CONSUMER", Short: short, Args: cobra.ExactArgs(3),
		Example: "  lockstep consumer " + verb + " shop orders billing",
	}
}

// consumerInfoCommand returns a command that shows the consumer after do.
func consumerInfoCommand(a *cli.App, verb, short string, do func(*client.Consumer, context.Context) (client.ConsumerInfo, error)) *cobra.Command {
	return a.RequestCommand(consumerUsage(verb, short), cli.Request{
		What: cli.FixedText("waiting for the group"),
		Do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			info, err := do(consumerOf(cl, args), ctx)
			return info.Raw, err
		},
	})
}

func consumerList(a *cli.App) *cobra.Command {
	var consumers []client.ConsumerInfo
	return a.RequestCommand(&cobra.Command{
		Use:     "list GROUP [TOPIC]",
		Short:   "List consumers, and how far behind they are",
		Example: `  lockstep consumer list shop`,
		Args:    cobra.RangeArgs(1, 2),
	}, cli.Request{
		What: cli.FixedText("reading the consumers"),
		Do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			if len(args) == 2 {
				list, err := cl.Topic(args[0], args[1]).Consumers(ctx)
				consumers = list.Consumers
				return list.Raw, err
			}
			list, err := cl.Topics(ctx, args[0])
			if err != nil {
				return nil, err
			}
			var raw struct {
				Topics []struct{ Consumers []json.RawMessage }
			}
			if err := cli.DecodeAnswer(list.Raw, &raw); err != nil {
				return nil, err
			}
			documents := []json.RawMessage{}
			for i, t := range list.Topics {
				consumers, documents = append(consumers, t.Consumers...), append(documents, raw.Topics[i].Consumers...)
			}
			return json.Marshal(map[string]any{"consumers": documents})
		},
		Table: func(w io.Writer, _ json.RawMessage) error {
			t := cli.NewTable(w, "TOPIC", "CONSUMER", "MODE", "WAITING", "LEASED", "ACKNOWLEDGED", "DEAD", "OLDEST")
			for _, c := range consumers {
				if c.Push != nil {
					c.Mode += ",push"
				}
				if c.Paused {
					c.Mode += ",paused"
				}
				t.Add(c.Topic, c.Name, c.Mode, c.Waiting, c.Leased, c.Acknowledged, c.Dead, messageAge(c.Oldest))
			}
			return t.Write(w)
		},
	})
}

func consumerDelete(a *cli.App) *cobra.Command {
	return a.RequestCommand(consumerUsage("delete", "Delete a consumer"), cli.Request{
		What:     cli.FixedText("deleting the consumer"),
		Destroys: positionLost("deletes the consumer %s and its position"),
		Do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			if err := consumerOf(cl, args).Delete(ctx); err != nil {
				return nil, err
			}
			return json.Marshal(map[string]string{"deleted": args[2]})
		},
	})
}

func consumerSeek(a *cli.App) *cobra.Command {
	var from client.Position
	c := a.RequestCommand(consumerUsage("seek", "Move a consumer, to repeat or skip messages"), cli.Request{
		What:     cli.FixedText("moving the consumer"),
		Destroys: positionLost("replaces the position of the consumer %s"),
		Do: func(ctx context.Context, cl *client.Client, args []string) (json.RawMessage, error) {
			info, err := consumerOf(cl, args).Seek(ctx, from)
			return info.Raw, err
		},
	})
	c.Example += " --from start"
	c.Flags().Var((*positionFlag)(&from), "from", "continue at the start, at the end, or after a revision")
	c.MarkFlagsOneRequired("from")
	return c
}

// positionLost describes a command that discards a consumer's position. does has a %s for its name.
func positionLost(does string) cli.Preview {
	return func(ctx context.Context, cl *client.Client, args []string) *cli.Destruction {
		d := &cli.Destruction{Does: fmt.Sprintf(does, cli.Plain(args[2])), Name: args[2]}
		switch info, err := consumerOf(cl, args).Info(ctx); {
		case err == nil:
			d.Parts = []string{fmt.Sprintf("%d waiting, %d leased and %d dead messages", info.Waiting, info.Leased, info.Dead)}
		case cli.ExitCode(err) == cli.ExitRefused:
			return nil
		}
		return d
	}
}
