package backup

import (
	"fmt"
	"io"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/client"
)

func verifyCommand(a *cli.App) *cobra.Command {
	return command.Remote(a, &cobra.Command{
		Use:   "verify GROUP",
		Short: "Compare all data of a group's copies at one revision",
		Long: `Take the primary's revision, wait up to --timeout for every data copy to reach it,
and compare whole contents and running digests at that one revision.

Exit codes: 0 all equal, 1 digests differ, 3 a copy could not be checked.`,
		Args: cobra.ExactArgs(1),
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, args []string) error {
		conn.NeedsMajority(cmd)
		cl, err := conn.Client()
		if err != nil {
			return err
		}
		defer cl.Close()
		stop := a.Waiting("comparing the copies of " + args[0])
		v, err := cl.Verify(cmd.Context(), args[0], conn.Timeout)
		stop()
		if err != nil {
			return err
		}
		if err := a.Show(form, v.Raw, func(w io.Writer) error { return verifyTable(w, v) }); err != nil {
			return err
		}
		return verifyError(v)
	})
}

// verifyError turns a comparison into an exit code. Different digests take precedence over a replica
// that could not be checked.
func verifyError(v *client.Verification) error {
	if v.Differ() {
		return cli.Exit(cli.ExitRefused, fmt.Errorf("the copies of %s differ at revision %d", v.Group, v.Revision))
	}
	if !v.Complete() {
		return cli.Exit(cli.ExitUnavailable, fmt.Errorf("not every copy of %s could be checked", v.Group))
	}
	if !v.Equal {
		return cli.Exit(cli.ExitRefused, fmt.Errorf("the copies of %s are not equal", v.Group))
	}
	return nil
}

func verifyTable(w io.Writer, v *client.Verification) error {
	equal := "no"
	switch {
	case v.Equal:
		equal = "yes"
	case !v.Differ():
		equal = "unknown: the copies that could be checked agree"
	}
	head := cli.NewTable(w)
	head.Add("group", v.Group)
	head.Add("revision", v.Revision)
	head.Add("equal", equal)
	if err := head.Write(w); err != nil {
		return err
	}
	fmt.Fprintln(w)
	t := cli.NewTable(w, "NODE", "REVISION", "DIGEST")
	for _, p := range v.Partitions {
		digest := p.Digest
		if p.Error != "" {
			digest = "error: " + p.Error
		}
		t.Add(p.Node, p.Revision, digest)
	}
	return t.Write(w)
}
