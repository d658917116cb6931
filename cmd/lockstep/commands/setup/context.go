package setup

import (
	"cmp"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/contexts"
)

func contextCommand(a *cli.App) *cobra.Command {
	c := a.ParentCommand("context", "Keep the addresses, certificates and token file of each cluster",
		contextSet(a), contextUse(a), contextList(a), contextShow(a), contextDelete(a))
	c.Long = `A context has the addresses, certificates and token file of one cluster. A command uses
the one in --context, or else in LOCKSTEP_CONTEXT, or else the current one. The name none
chooses no context.

Flags and variables override the parts of a context. Its token and its client certificate
go only to its own addresses.`
	c.Example = `  lockstep context set prod --server db1:7400,db2:7400 --cacert ca.pem --token-file prod.token
  lockstep status --context prod
  lockstep context use prod`
	return c
}

// part is a field of a context with its flag. It is either a list or a file.
type part struct {
	flag, usage string
	list        *[]string
	file        *string
}

func partsOf(c *contexts.Context) []part {
	return []part{
		{flag: "server", usage: "the cluster's nodes, `ADDR[,ADDR...]`", list: &c.Servers},
		{flag: "nearby", usage: "those of the servers that reads ask first, `ADDR[,ADDR...]`", list: &c.Nearby},
		{flag: "cacert", usage: "use HTTPS and trust the authority in `FILE`", file: &c.CACert},
		{flag: "cert", usage: "client certificate `FILE`", file: &c.Cert},
		{flag: "key", usage: "private key `FILE` of --cert", file: &c.Key},
		{flag: "token-file", usage: "the `FILE` that holds the token", file: &c.TokenFile},
	}
}

func (p part) text() string {
	if p.list != nil {
		return strings.Join(*p.list, ",")
	}
	return *p.file
}

func (p part) set(text string) error {
	switch {
	case p.list != nil:
		*p.list = cli.SplitList(text)
	case text == "":
		*p.file = ""
	default:
		info, err := os.Stat(text)
		if err != nil {
			return err
		}
		if !info.Mode().IsRegular() {
			return fmt.Errorf("%s is not a regular file, which later commands could read", text)
		}
		*p.file, err = filepath.Abs(text)
		return err
	}
	return nil
}

// usage makes an error of the contexts a mistake in the configuration.
func usage(err error) error {
	if err == nil {
		return nil
	}
	return cli.Usagef("%w", err)
}

func contextSet(a *cli.App) *cobra.Command {
	c := &cobra.Command{
		Use:   "set CONTEXT [--server ADDR,...]",
		Short: "Create or change a context",
		Long: `Create or change a context. It keeps what you leave out, and an empty value removes a
part. It stores the names of the files, not their contents.`,
		Example: "  lockstep context set prod --server db1:7400,db2:7400 --cacert ca.pem --token-file prod.token",
		Args:    cobra.ExactArgs(1),
	}
	c.RunE = a.Runs(func(cmd *cobra.Command, args []string) error {
		name, said := args[0], ""
		err := contexts.Change(func(f *contexts.File) error {
			one, existed := f.Contexts[name]
			for _, p := range partsOf(&one) {
				if flag := cmd.Flag(p.flag); flag.Changed {
					if err := p.set(flag.Value.String()); err != nil {
						return fmt.Errorf("--%s: %w", p.flag, err)
					}
				}
			}
			f.Contexts[name] = one
			if said = "was changed"; !existed {
				said = "was created. To make it the current one: lockstep context use " + name
			}
			return nil
		})
		if err == nil {
			fmt.Fprintln(a.Out, "context", name, said)
		}
		return usage(err)
	})
	for _, p := range partsOf(new(contexts.Context)) {
		c.Flags().String(p.flag, "", p.usage)
	}
	return c
}

func contextUse(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use:   "use (CONTEXT | none)",
		Short: "Choose the current context, for all shells",
		Args:  cobra.ExactArgs(1),
		RunE: a.Runs(func(_ *cobra.Command, args []string) error {
			said := "no context is current"
			err := contexts.Change(func(f *contexts.File) (err error) {
				if f.Current = ""; args[0] != contexts.None {
					f.Current, said = args[0], "context "+args[0]+" is current"
					_, err = f.Find(args[0])
				}
				return err
			})
			if err == nil {
				fmt.Fprintln(a.Out, said)
				noteVariables(a)
			}
			return usage(err)
		}),
	}
}

// noteVariables names the variables that make this shell differ from the current context.
func noteVariables(a *cli.App) {
	for _, name := range []string{contexts.Variable, "LOCKSTEP_SERVER", "LOCKSTEP_CACERT", "LOCKSTEP_CERT", "LOCKSTEP_TOKEN", "LOCKSTEP_TOKEN_FILE"} {
		if os.Getenv(name) != "" {
			fmt.Fprintf(a.Err, "%s is set, and overrides the current context in this shell.\n", name)
		}
	}
}

// shownContext is a context in the output of list and show.
type shownContext struct {
	Name    string `json:"name"`
	Current bool   `json:"current"`
	contexts.Context
}

func contextList(a *cli.App) *cobra.Command {
	var form cli.Format
	c := &cobra.Command{Use: "list", Short: "List the contexts", Args: cobra.NoArgs}
	c.RunE = a.Runs(func(*cobra.Command, []string) error {
		f, err := contexts.Load()
		if err != nil {
			return usage(err)
		}
		all := []shownContext{}
		for _, name := range f.Names() {
			all = append(all, shownContext{name, name == f.Current, f.Contexts[name]})
		}
		return a.ShowValue(form, map[string]any{"contexts": all}, func(w io.Writer) error {
			if len(all) == 0 {
				fmt.Fprintln(a.Err, "There are no contexts. Create one with lockstep context set NAME --server ADDR")
				return nil
			}
			defer noteVariables(a)
			t := cli.NewTable(w, "CONTEXT", "CURRENT", "SERVERS")
			for _, one := range all {
				t.Add(one.Name, yesOrNo(one.Current), strings.Join(one.Servers, ","))
			}
			return t.Write(w)
		})
	})
	form.AddFlag(c)
	return c
}

func yesOrNo(is bool) string {
	if is {
		return "yes"
	}
	return "no"
}

func contextShow(a *cli.App) *cobra.Command {
	var form cli.Format
	c := &cobra.Command{Use: "show [CONTEXT]", Short: "Show a context; by default the one that this shell has chosen", Args: cobra.MaximumNArgs(1)}
	c.RunE = a.Runs(func(_ *cobra.Command, args []string) error {
		f, err := contexts.Load()
		if err != nil {
			return usage(err)
		}
		name := cmp.Or(strings.Join(args, ""), os.Getenv(contexts.Variable), f.Current, contexts.None)
		if name == contexts.None {
			return cli.Exit(cli.ExitRefused, errors.New("no context is chosen: see them with lockstep context list"))
		}
		one, err := f.Find(name)
		if err != nil {
			return usage(err)
		}
		return a.ShowValue(form, shownContext{name, name == f.Current, one}, func(w io.Writer) error {
			defer noteVariables(a)
			fmt.Fprintf(w, "%-10s  %s\n%-10s  %s\n", "context", name, "current", yesOrNo(name == f.Current))
			for _, p := range partsOf(&one) {
				if p.text() != "" {
					fmt.Fprintf(w, "%-10s  %s\n", p.flag, cli.Plain(p.text()))
				}
			}
			return nil
		})
	})
	form.AddFlag(c)
	return c
}

func contextDelete(a *cli.App) *cobra.Command {
	var yes bool
	c := &cobra.Command{Use: "delete CONTEXT", Short: "Delete a context; its files and its cluster stay", Args: cobra.ExactArgs(1)}
	c.RunE = a.Runs(func(_ *cobra.Command, args []string) error {
		name := args[0]
		f, err := contexts.Load()
		if err != nil {
			return usage(err)
		}
		one, err := f.Find(name)
		if err != nil {
			return a.NothingToDo(err)
		}
		back := []string{"lockstep", "context", "set", name}
		for _, p := range partsOf(&one) {
			if p.text() != "" {
				back = append(back, "--"+p.flag, p.text())
			}
		}
		if !yes {
			if err := a.Confirm(&cli.Destruction{Does: "deletes the context " + name, Name: name, Back: "To get it back: " + cli.CommandLine(back...)}); err != nil {
				return err
			}
		}
		said := "was deleted"
		err = contexts.Change(func(f *contexts.File) error {
			if delete(f.Contexts, name); f.Current == name {
				f.Current, said = "", "was deleted, and no context is current"
			}
			return nil
		})
		if err == nil {
			fmt.Fprintln(a.Out, "context", name, said)
		}
		return usage(err)
	})
	c.Flags().BoolVar(&yes, "yes", false, "do not ask for confirmation")
	return c
}
