package schema

import (
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/cmd/lockstep/internal/schemaplan"
	"lockstep/cmd/lockstep/schemachange"
	"lockstep/router/api"
	"lockstep/router/client"
)

// languageSwitch has the flags of schema upgrade.
type languageSwitch struct {
	conn     cli.Connection
	form     cli.Format
	option   client.SchemaOptions
	all, yes bool
}

func schemaUpgrade(a *cli.App) *cobra.Command {
	var s languageSwitch
	c := &cobra.Command{
		Use:   "upgrade GROUP | --all",
		Short: "Switch a group to a newer language, with its current schema",
		Long: `Switch a group to the language version that new groups get. Its schema stays the same.
"lockstep cluster format" lists the groups with an earlier version, and --all switches them.

A group whose schema is invalid in the new version stays as it is. From version 3 on, a value
always has the type of its expression, and a scan with count counts all rows.

From version 9 on, fold treats composed and decomposed text alike. The switch computes the columns,
indexes and checks that use it again, while the group keeps working. It fails if two rows would
collide in a unique index. It continues after --timeout; repeat the command to wait for it.

Version 10 needs the edits that "lockstep status" names for the schema and for roles.
"lockstep schema apply GROUP FILE --language 10" switches with an edited schema in one step.`,
		Example: "  lockstep schema upgrade --all",
		Args:    cobra.MaximumNArgs(1),
		RunE: a.Runs(func(cmd *cobra.Command, args []string) error {
			if s.all == (len(args) == 1) {
				return cli.Usagef("give either a group or --all")
			}
			return upgradeGroups(a, cmd, &s, args)
		}),
	}
	s.conn.AddFlags(c)
	s.form.AddFlag(c)
	c.Flags().BoolVar(&s.all, "all", false, "switch all groups that have an earlier version")
	c.Flags().BoolVar(&s.yes, "yes", false, "do not ask for confirmation")
	c.Flags().Uint32Var(&s.option.Language, "language", 0, "switch to this `VERSION` instead; programs without it can then no longer run the group")
	breaksFlag(c, &s.option)
	return c
}

// upgradeGroups continues after a failure, so that one group doesn't hold back the others.
func upgradeGroups(a *cli.App, cmd *cobra.Command, s *languageSwitch, groups []string) error {
	s.conn.NeedsMajority(cmd)
	ctx, cl, release, err := s.conn.Open(cmd)
	if err != nil {
		return err
	}
	defer release()
	known, err := command.Decode[api.FormatStatus](cl.Format(ctx))
	if err != nil {
		return err
	}
	if known.Language == 0 && (s.all || s.option.Language == 0) {
		return errors.New("this node runs an earlier version that reports no languages; name one group, and give --language")
	}
	s.option.Language = cmp.Or(s.option.Language, known.Language)
	for _, g := range known.OldLanguages {
		if s.all && g.Language < s.option.Language {
			groups = append(groups, g.Group)
		}
	}
	if len(groups) == 0 {
		fmt.Fprintf(a.Err, "No group has a language version below %d. Later versions come with lockstep cluster format.\n", s.option.Language)
	}
	var failed []error
	for _, group := range groups {
		if err := upgradeGroup(a, cmd, s, cl, group); err != nil {
			failed = append(failed, fmt.Errorf("%s: %w", group, err))
		}
	}
	return errors.Join(failed...)
}

func upgradeGroup(a *cli.App, cmd *cobra.Command, s *languageSwitch, cl *client.Client, group string) error {
	ctx, cancel := s.conn.Context(cmd)
	current, err := cl.TypedSchema(ctx, group)
	if cancel(); err != nil {
		return err
	}
	var doc struct{ Derived struct{ Language uint32 } }
	if err := cli.DecodeAnswer(current.Document, &doc); err != nil {
		return err
	}
	o := s.option
	if cmd.Flags().Changed("language") && o.Language < doc.Derived.Language {
		fmt.Fprintf(a.Err, "An upgrade never goes back, so %s keeps language version %d. To go back: lockstep schema apply %[1]s FILE --language %[3]d\n",
			group, doc.Derived.Language, o.Language)
	}
	o.IfMatch, o.Language = current.ETag, max(o.Language, doc.Derived.Language)
	answer, err := putConfirmed(cmd.Context(), a, cl, group, o, s.yes, func(o client.SchemaOptions) (json.RawMessage, error) {
		ctx, cancel := s.conn.Context(cmd)
		defer cancel()
		defer schemachange.ShowProgress(ctx, a, cl, group, false)()
		return cl.PutSchema(ctx, group, current.Document, o)
	})
	if err != nil {
		return err
	}
	var result schemaAnswer
	if err := cli.DecodeAnswer(answer, &result); err != nil {
		return err
	}
	return a.Show(s.form, answer, func(w io.Writer) error {
		did := "has"
		if o.Language > doc.Derived.Language {
			did = fmt.Sprintf("switched from %d to", doc.Derived.Language)
		}
		lines := []string{fmt.Sprintf("%s: %s language version %d", group, did, o.Language)}
		lines = append(lines, schemaplan.Lines(&result.Plan, false)...)
		_, err := fmt.Fprintln(w, strings.Join(lines, "\n"))
		return err
	})
}
