package services

import (
	"context"
	"fmt"
	"maps"
	"net/url"
	"slices"
	"strings"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

// putTries limits how often a put begins again, because somebody else has changed the settings that it has read.
const putTries = 5

// consumerFlags has what consumer put was given.
type consumerFlags struct {
	set     *pflag.FlagSet
	config  client.ConsumerConfig
	push    client.Push // a header with an empty value is to be removed
	headers []string
}

func consumerPut(a *cli.App) *cobra.Command {
	var given consumerFlags
	c := consumerInfoCommand(a, "put", "Create a consumer or change its settings", func(c *client.Consumer, ctx context.Context) (client.ConsumerInfo, error) {
		after, err := given.put(ctx, c)
		for tries := 1; client.HasCode(err, "changed") && tries < putTries; tries++ {
			after, err = given.put(ctx, c)
		}
		for _, warning := range after.Warnings {
			fmt.Fprintln(a.Err, "lockstep: warning:", cli.Plain(warning))
		}
		return after, err
	})
	c.SuggestFor = []string{"create", "add", "apply", "update"}
	c.Long = `Create a consumer or change its settings. An existing one keeps the settings that you
leave out. An empty value or 0 resets one, and --header 'NAME:' removes a header.
It also keeps its position; seek moves it.`
	c.Example += ` --attempts 5 --dead-letters orders_dead
  lockstep consumer put shop orders audit --mode ordered --filter 'value.total > 1000'
  lockstep consumer put shop orders crm --push https://crm.example.com/hook --secret CRM`
	c.PreRunE = func(*cobra.Command, []string) error { return given.readHeaders() }
	given.add(c.Flags())
	return c
}

// put reads the consumer's settings, and stores them with the given ones unless they have changed meanwhile.
func (f *consumerFlags) put(ctx context.Context, c *client.Consumer) (client.ConsumerInfo, error) {
	before, err := c.Info(ctx)
	isNew := client.HasCode(err, "unknown_consumer") || client.HasCode(err, "unknown_topic") // the put explains a missing topic
	if err != nil && !isNew {
		return before, err
	}
	config, err := f.appliedTo(&before)
	if err != nil {
		return before, err
	}
	var after client.ConsumerInfo
	if isNew {
		after, err = c.Create(ctx, config)
	} else {
		after, err = c.Change(ctx, before.ConsumerConfig, config)
	}
	// A cluster before format 10 refuses the condition. A mistake in the settings is refused once more.
	if client.HasCode(err, "malformed") || client.HasCode(err, "invalid") {
		return c.Put(ctx, config)
	}
	return after, err
}

func (f *consumerFlags) add(set *pflag.FlagSet) {
	f.set = set
	set.Var((*positionFlag)(&f.config.From), "from", "where a new consumer begins (default start)")
	set.StringVar(&f.config.Mode, "mode", "", "`MODE`: shared among workers (the default), or ordered")
	set.DurationVar(&f.config.Lease, "lease", 0, "how long a worker has a message before it returns (default 30s)")
	set.IntVar(&f.config.Attempts, "attempts", 0, "deliveries before a message is dead (for a new consumer: 5 with --dead-letters, otherwise no limit)")
	set.StringVar(&f.config.DeadLetters, "dead-letters", "", "the `TOPIC` for dead messages")
	set.StringVar(&f.config.Filter, "filter", "", "deliver only messages for which this `EXPRESSION` over key and value is true")
	set.StringVar(&f.push.URL, "push", "", "post the messages to this `URL`")
	set.StringArrayVar(&f.headers, "header", nil, "with --push: send the header `'NAME: VALUE'`; can be repeated")
	set.StringVar(&f.push.Secret, "secret", "", "with --push: sign with the secret of this `NAME` in the nodes' configuration")
}

func (f *consumerFlags) readHeaders() error {
	f.push.Headers = map[string]string{}
	for _, header := range f.headers {
		name, value, ok := strings.Cut(header, ":")
		if _, twice := f.push.Headers[name]; !ok || twice {
			return cli.Usagef("--header: write 'NAME: VALUE', once for each name")
		}
		f.push.Headers[name] = strings.TrimSpace(value)
	}
	return nil
}

// appliedTo returns a consumer's settings with those that were given.
func (f *consumerFlags) appliedTo(before *client.ConsumerInfo) (c client.ConsumerConfig, err error) {
	c = before.ConsumerConfig
	if before.Broken != "" && c.DeadLetters != "" && !f.set.Changed("dead-letters") { // another topic may have the name by now
		return c, cli.Usagef("give --dead-letters too, because a schema change has broken the consumer: %s", cli.Plain(before.Broken))
	}
	c.From = f.config.From
	if f.set.Changed("mode") {
		c.Mode = f.config.Mode
	}
	if f.set.Changed("lease") {
		c.Lease = f.config.Lease
	}
	if f.set.Changed("attempts") {
		c.Attempts = f.config.Attempts
	}
	if f.set.Changed("filter") {
		c.Filter = f.config.Filter
	}
	if f.set.Changed("dead-letters") {
		c.DeadLetters = f.config.DeadLetters
	}
	c.Push, err = f.pushAppliedTo(c.Push)
	return c, err
}

// pushAppliedTo is appliedTo for the webhook. was and the result are nil if there is none.
func (f *consumerFlags) pushAppliedTo(was *client.Push) (*client.Push, error) {
	var push client.Push
	if was != nil {
		push = *was
	}
	if f.set.Changed("push") {
		push.URL = f.push.URL
	}
	if push.URL == "" {
		if f.push.Secret != "" || len(f.headers) > 0 {
			return nil, cli.Usagef("--header and --secret need --push")
		}
		return nil, nil
	}
	if f.set.Changed("secret") {
		push.Secret = f.push.Secret
	}
	headers := map[string]string{}
	maps.Copy(headers, push.Headers)
	for name := range f.push.Headers {
		maps.DeleteFunc(headers, func(kept, _ string) bool { return strings.EqualFold(kept, name) })
	}
	if len(headers) > 0 && originOf(was.URL) != originOf(push.URL) { // a header may be the former host's credential
		kept := strings.Join(slices.Sorted(maps.Keys(headers)), ", ")
		return nil, cli.Usagef("--push names another host, which would get the headers %s: give each again, or remove it with --header 'NAME:'", cli.Plain(kept))
	}
	for name, value := range f.push.Headers {
		if value != "" {
			headers[name] = value
		}
	}
	push.Headers = headers
	return &push, nil
}

// originOf returns the scheme and host of an address, or all of an invalid one.
func originOf(address string) string {
	u, err := url.Parse(address)
	if err != nil {
		return address
	}
	return u.Scheme + "://" + u.Host
}
