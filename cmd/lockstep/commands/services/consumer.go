package services

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"strings"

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

func consumerPut(a *cli.App) *cobra.Command {
	var (
		cfg     client.ConsumerConfig
		push    = client.Push{Headers: map[string]string{}}
		headers []string
	)
	c := consumerInfoCommand(a, "put", "Create a consumer or replace its settings", func(c *client.Consumer, ctx context.Context) (client.ConsumerInfo, error) {
		before, err := c.Info(ctx)
		if err != nil && cli.ExitCode(err) != cli.ExitRefused { // a refusal usually means that it is new
			return before, err
		}
		after, err := c.Put(ctx, cfg)
		if lost := resetFlags(before.ConsumerConfig, cfg, after.ConsumerConfig); err == nil && lost != nil {
			fmt.Fprintln(a.Err, "lockstep: warning: put has reset the settings that you left out; to get them back, repeat it with", cli.Plain(strings.Join(lost, " ")))
		}
		for _, warning := range after.Warnings {
			fmt.Fprintln(a.Err, "lockstep: warning:", cli.Plain(warning))
		}
		return after, err
	})
	c.SuggestFor = []string{"create", "add", "apply", "update"}
	c.Long = `Create a consumer or replace its settings. Settings that you leave out get their
defaults. An existing consumer keeps its position; seek moves it.`
	c.Example += ` --attempts 5 --dead-letters orders_dead
  lockstep consumer put shop orders audit --mode ordered --filter 'value.total > 1000'
  lockstep consumer put shop orders crm --push https://crm.example.com/hook --secret CRM`
	c.PreRunE = func(*cobra.Command, []string) error {
		for _, header := range headers {
			name, value, ok := strings.Cut(header, ":")
			if _, twice := push.Headers[name]; !ok || twice {
				return cli.Usagef("--header: write 'NAME: VALUE', once for each name")
			}
			push.Headers[name] = strings.TrimSpace(value)
		}
		if push.URL != "" {
			cfg.Push = &push
		} else if push.Secret != "" || len(headers) > 0 {
			return cli.Usagef("--header and --secret need --push")
		}
		return nil
	}
	f := c.Flags()
	f.Var((*positionFlag)(&cfg.From), "from", "where a new consumer begins (default start)")
	f.StringVar(&cfg.Mode, "mode", "", "`MODE`: shared among workers (the default), or ordered")
	f.DurationVar(&cfg.Lease, "lease", 0, "how long a worker has a message before it returns (default 30s)")
	f.IntVar(&cfg.Attempts, "attempts", 0, "deliveries before a message is dead (default: 5 with --dead-letters, otherwise no limit)")
	f.StringVar(&cfg.DeadLetters, "dead-letters", "", "the `TOPIC` for dead messages")
	f.StringVar(&cfg.Filter, "filter", "", "deliver only messages for which this `EXPRESSION` over key and value is true")
	f.StringVar(&push.URL, "push", "", "post the messages to this `URL`")
	f.StringArrayVar(&headers, "header", nil, "with --push: send the header `'NAME: VALUE'`; can be repeated")
	f.StringVar(&push.Secret, "secret", "", "with --push: sign with the secret of this `NAME` in the nodes' configuration")
	return c
}

// resetFlags returns the former settings that have changed only because a put didn't give them.
func resetFlags(before, given, after client.ConsumerConfig) (flags []string) {
	was, asked, is, unset := settingFlags(before), settingFlags(given), settingFlags(after), settingFlags(client.ConsumerConfig{})
	for i, flag := range was {
		if flag != unset[i] && flag != is[i] && asked[i] == unset[i] {
			flags = append(flags, flag)
		}
	}
	return flags
}

// settingFlags returns a flag for each setting. It hides URLs and headers, which may have credentials.
func settingFlags(c client.ConsumerConfig) []string {
	var push, secret, headers string
	if p := c.Push; p != nil {
		push, secret = "--push URL", p.Secret
		if len(p.Headers) > 0 {
			headers = "--header 'NAME: VALUE'"
		}
	}
	return []string{
		"--mode " + c.Mode, "--lease " + c.Lease.String(), fmt.Sprint("--attempts ", c.Attempts), "--dead-letters " + c.DeadLetters,
		"--filter " + cli.CommandLine(c.Filter), push, "--secret " + secret, headers,
	}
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
