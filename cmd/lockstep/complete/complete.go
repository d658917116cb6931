package complete

import (
	"context"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

const (
	// patience limits the wait, because the shell takes no keys meanwhile.
	patience = 2 * time.Second
	// maxOffers is more than anybody reads, and keeps the shell's own work short.
	maxOffers = 2000
)

// harmless matches the only offers that are printed: a word that means nothing to any shell and
// isn't a flag, and perhaps a word that describes it. Names come from a server, so they are not trusted.
var harmless = regexp.MustCompile(`^\w[\w./@,-]{0,500}(:?=)?(\t\w{1,40})?$`)

// Install adds completion to a command and all commands below it.
func Install(c *cobra.Command) {
	for _, sub := range c.Commands() {
		Install(sub)
	}
	if c.ValidArgsFunction == nil && c.ValidArgs == nil {
		c.ValidArgsFunction = func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
			return offer(cmd, args, typed, following(formsOf(cmd), len(args)), true)
		}
	}
	c.Flags().VisitAll(func(f *pflag.Flag) {
		placeholder, _ := pflag.UnquoteUsage(f)
		if f.Name == "owner" { // its help says NAME
			placeholder = "CALLER"
		}
		words := strings.Split(placeholder, "|")
		if !Knows(c, placeholder) && (len(words) == 1 || !isFixed(placeholder)) {
			return
		}
		// This fails only if the flag has its own completion, which then stays.
		_ = c.RegisterFlagCompletionFunc(f.Name, func(cmd *cobra.Command, args []string, typed string) ([]string, cobra.ShellCompDirective) {
			return offer(cmd, args, typed, words, false)
		})
	})
}

// Placeholders returns the placeholders for the arguments of a command.
func Placeholders(cmd *cobra.Command) (words []string) {
	for _, f := range formsOf(cmd) {
		for _, s := range f {
			if !isFixed(s.word) && !slices.Contains(words, s.word) {
				words = append(words, s.word)
			}
		}
	}
	return words
}

// PlaceholdersAt returns what the argument with index i can stand for.
func PlaceholdersAt(cmd *cobra.Command, i int) []string { return following(formsOf(cmd), i) }

// Knows reports whether the command can offer names for a placeholder.
func Knows(cmd *cobra.Command, placeholder string) bool {
	s, ok := sourceOf(placeholder)
	return ok && (s.local || cli.ConnectionOf(cmd) != nil)
}

// request is one press of the tab key, or one misspelt name.
type request struct {
	cmd    *cobra.Command
	args   []string
	client *client.Client // nil for local sources
	typed  string         // of the name that is completed
	in     string         // the group, if the command line doesn't tell it
}

// Names is the cli.Names of all commands, so a misspelt name is compared with what the tab key offers.
func Names(ctx context.Context, cmd *cobra.Command, cl *client.Client, placeholder, group string) []string {
	s, ok := sourceOf(placeholder)
	if !ok {
		return nil
	}
	return s.names(ctx, request{cmd: cmd, args: cmd.Flags().Args(), client: cl, in: group})
}

// offer returns the names that begin with typed, for all of the words.
func offer(cmd *cobra.Command, args []string, typed string, words []string, positional bool) (offers []string, how cobra.ShellCompDirective) {
	ctx, cancel := context.WithTimeout(context.Background(), patience)
	defer cancel()
	how = cobra.ShellCompDirectiveNoFileComp
	if strings.Contains(typed, "=") { // a value, which only the user knows
		return nil, how
	}
	if slices.ContainsFunc(words, isPath) {
		how = cobra.ShellCompDirectiveDefault // the shell offers files if no name fits
	}
	for _, word := range words {
		s, _ := sourceOf(word)
		var names, given []string
		before := ""
		if s.list {
			before = typed[:strings.LastIndex(typed, ",")+1]
			given = cli.SplitList(before)
		} else if positional && repeated(cmd, word) {
			given = args
		}
		switch {
		case isFixed(word):
			names = []string{word}
		case Knows(cmd, word):
			names = s.within(ctx, request{cmd: cmd, args: args, typed: typed[len(before):]})
		}
		for _, name := range names {
			text := before + name
			bare, _, _ := strings.Cut(text, "\t")
			if !strings.HasPrefix(bare, typed) || !harmless.MatchString(text) || slices.Contains(given, name) || slices.Contains(offers, text) {
				continue
			}
			if strings.HasSuffix(bare, "=") || strings.HasSuffix(bare, "@") {
				how |= cobra.ShellCompDirectiveNoSpace | cobra.ShellCompDirectiveKeepOrder
			}
			if offers = append(offers, text); len(offers) == maxOffers {
				return offers, how
			}
		}
	}
	return offers, how
}

// repeated reports whether a placeholder stands for any number of arguments.
func repeated(cmd *cobra.Command, word string) bool {
	return slices.ContainsFunc(formsOf(cmd), func(f form) bool { return slices.Contains(f, slot{word, true}) })
}

func isPath(word string) bool {
	return slices.Contains([]string{"FILE", "FOLDER", "DIR", "OLD", "NEW", "COMMAND", "ARGUMENT"}, word)
}

// within lists the names, or none if that fails or ctx ends. It doesn't wait for the work to end,
// because reading a certificate or a token from a pipe ignores ctx.
func (s source) within(ctx context.Context, r request) []string {
	if ctx.Err() != nil {
		return nil
	}
	found := make(chan []string, 1)
	go func() {
		if !s.local {
			conn := cli.ConnectionOf(r.cmd)
			conn.Hurry(patience)
			var err error
			if r.client, err = conn.Client(); err != nil {
				found <- nil
				return
			}
			defer r.client.Close()
		}
		found <- s.names(ctx, r)
	}()
	select {
	case names := <-found:
		return names
	case <-ctx.Done():
		return nil
	}
}
