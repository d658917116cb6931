package setup

import (
	"fmt"
	"io"
	"runtime"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/internal/command"
	"lockstep/router/version"
)

// versionPatience is short, because people also ask for the version where no cluster runs.
const versionPatience = 5 * time.Second

type versions struct {
	Version  string        `json:"version"`
	Go       string        `json:"go"`
	Platform string        `json:"platform"`
	Nodes    []nodeVersion `json:"nodes"`
	Error    string        `json:"error,omitempty"` // why there are no nodes
}

type nodeVersion struct {
	Name    string `json:"name"`
	Version string `json:"version"`
	Status  string `json:"status"`
}

func versionCommand(a *cli.App) *cobra.Command {
	c := command.Remote(a, &cobra.Command{
		Use:   "version",
		Short: "Show the versions of this program and of the nodes",
		Long: `Show the versions of this program and of the nodes. If no node answers, it shows only
its own, says why, and still succeeds. The flag --version of the program asks no node.`,
		Args: cobra.NoArgs,
	}, func(cmd *cobra.Command, conn *cli.Connection, form cli.Format, _ []string) error {
		if form == cli.FormatTable { // before any waiting
			fmt.Fprintln(a.Out, "lockstep", cli.Version())
		}
		v := versions{Version: version.String(), Go: runtime.Version(), Platform: runtime.GOOS + "/" + runtime.GOARCH, Nodes: []nodeVersion{}}
		if !cmd.Flags().Changed("timeout") {
			conn.Hurry(versionPatience)
		}
		ctx, cl, release, err := conn.Open(cmd)
		if err != nil {
			return err
		}
		defer release()
		stop := a.Waiting("asking " + cl.Servers()[0])
		status, err := cl.Status(ctx) // unlike the list of nodes, it needs no majority
		stop()
		if err != nil {
			v.Error = err.Error()
			fmt.Fprintln(cli.Escaped(a.Err), "The versions of the nodes are unknown:", v.Error)
		} else {
			for _, n := range status.Nodes {
				v.Nodes = append(v.Nodes, nodeVersion{n.Name, n.Version, n.Status})
			}
		}
		return a.ShowValue(form, v, v.table)
	})
	c.Flag("timeout").DefValue = versionPatience.String()
	return c
}

func (v versions) table(w io.Writer) error {
	if len(v.Nodes) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := cli.NewTable(w, "NODE", "VERSION", "STATUS")
	for _, n := range v.Nodes {
		t.Add(n.Name, n.Version, n.Status)
	}
	return t.Write(w)
}
