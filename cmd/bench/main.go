package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"os/signal"
	"syscall"

	"github.com/spf13/cobra"

	"lockstep/bench/cluster"
	"lockstep/cmd/internal/switches"
	"lockstep/router/client"
)

// Exit codes.
const (
	exitDone   = 0
	exitFailed = 1
	exitUsage  = 2
)

func main() { os.Exit(run(os.Args[1:], os.Stdout, os.Stderr)) }

// app is the state that the commands share.
type app struct {
	out, err io.Writer
	started  bool // later errors are not usage errors
}

// usageError is a mistake in the command line.
type usageError struct{ error }

// run executes a command line and returns its exit code.
func run(args []string, out, errs io.Writer) int {
	a := &app{out: out, err: errs}
	ctx, cancel := signal.NotifyContext(context.Background(), syscall.SIGINT, syscall.SIGTERM)
	defer cancel()
	root := a.root()
	root.SetArgs(args)
	cmd, err := root.ExecuteContextC(ctx)
	if err == nil {
		return exitDone
	}
	fmt.Fprintln(errs, "bench:", err)
	var usage usageError
	if !a.started || errors.As(err, &usage) {
		fmt.Fprintf(errs, "Run '%s --help' for usage.\n", cmd.CommandPath())
		return exitUsage
	}
	return exitFailed
}

func (a *app) root() *cobra.Command {
	root := &cobra.Command{
		Use:   "bench",
		Short: "Measure Lockstep, and try to break it",
		Long: `Measure Lockstep, and try to break it. Every run ends with checks: money is conserved,
every acknowledged id has the acknowledged outcome, and the copies are equal. If a
check fails, no figures are printed.

Without --server, bench starts three nodes in a temporary folder and removes them
afterwards. It uses the lockstep program next to itself, or else the one on PATH.

Exit codes: 0 all checks pass, 1 a check or the run failed, 2 wrong usage.`,
		SilenceErrors: true,
		SilenceUsage:  true,
		Args:          cobra.NoArgs,
		RunE:          func(cmd *cobra.Command, _ []string) error { return cmd.Help() },
	}
	root.SetOut(a.out)
	root.SetErr(a.err)
	root.AddCommand(
		a.throughputCommand(), a.failoverCommand(), a.applicationCommand(), a.schemaCommand(),
		a.chaosCommand(), a.stormCommand(), a.networkCommand(), a.sitesCommand(), a.backupCommand(), a.movesCommand(),
		a.mirrorCommand(), a.dayCommand(), a.upgradeCommand(), a.mixedCommand(), a.scalingCommand(), a.idleCommand(),
		a.topicsCommand(), a.timersCommand(), a.filesCommand(), a.copyCommand(), a.eraseCommand(),
		a.overloadCommand(), a.compareCommand(), a.reportCommand(),
	)
	switches.ShowPlainly(root)
	return root
}

// common holds the flags that several commands share.
type common struct {
	cluster cluster.Config
	seed    uint64
	format  string
	out     string

	token, tokenFile string
}

// identify loads the certificates and the token for a running cluster.
func (c *common) identify() (err error) {
	if len(c.cluster.Servers) == 0 {
		if c.token+c.tokenFile != "" {
			return errors.New("--token is for a running cluster (--server); use --auth for bench's own cluster")
		}
		return nil
	}
	c.cluster.Trust = c.cluster.Trust.OrNamed(os.Getenv)
	c.cluster.Token, err = client.TokenOf(c.token, c.tokenFile, os.Getenv)
	return err
}

func (c *common) flags(cmd *cobra.Command, servers bool) {
	cmd.PreRunE = func(*cobra.Command, []string) error {
		if err := c.identify(); err != nil {
			return usageError{err}
		}
		return nil
	}
	f := cmd.Flags()
	if servers {
		f.StringSliceVar(&c.cluster.Servers, "server", nil, "`ADDRESSES` of the nodes of a running cluster (default: bench starts its own)")
	}
	f.BoolVar(&c.cluster.TLS, "tls", false, "use TLS in bench's own cluster, between nodes and with clients")
	f.BoolVar(&c.cluster.Auth, "auth", false, "enable access control in bench's own cluster, and send a token with each request")
	if servers {
		f.StringVar(&c.cluster.Trust.CA, "cacert", "", "`FILE` with the CA certificate of a running cluster (LOCKSTEP_CACERT)")
		f.StringVar(&c.cluster.Trust.Cert, "cert", "", "`FILE` with the client certificate (LOCKSTEP_CERT)")
		f.StringVar(&c.cluster.Trust.Key, "key", "", "`FILE` with the client certificate's key (LOCKSTEP_KEY)")
		f.StringVar(&c.token, "token", "", "access token for a running cluster (prefer LOCKSTEP_TOKEN: other users can see command lines)")
		f.StringVar(&c.tokenFile, "token-file", "", "the `FILE` that holds the token (LOCKSTEP_TOKEN_FILE)")
	}
	f.StringVar(&c.cluster.Group, "group", "bench", "group to use; created if it does not exist")
	f.StringVar(&c.cluster.Dir, "dir", "", "`FOLDER` for the data of bench's own cluster (default: the temporary folder)")
	f.Uint64Var(&c.seed, "seed", 1, "random seed")
	f.StringVarP(&c.format, "output", "o", "table", "`FORMAT` of the result: json or table")
}

// outFlag adds --out to a command that has a report.
func (c *common) outFlag(cmd *cobra.Command) {
	cmd.Flags().StringVar(&c.out, "out", "", "`FOLDER` for result.json (all measurements) and report.html (a page to share)")
}

// config is a pointer to a run's configuration.
type config[C any] interface {
	*C
	Validate() error
}

// perform validates cfg, makes a run with it and prints the result. progress points to cfg's field.
func perform[C, R any, P config[C]](ctx context.Context, a *app, c *common, cfg P, progress *func(string),
	run func(context.Context, C) (*R, error),
) error {
	return a.execute(c, cfg.Validate, func(show func(string)) error {
		*progress = show
		result, err := run(ctx, *cfg)
		return finish(ctx, a, c, result, err)
	})
}

// execute validates the flags and runs f with a progress line.
func (a *app) execute(c *common, validate func() error, f func(progress func(string)) error) error {
	return a.executeWithLines(c, validate, func(p *progress) error { return f(p.set) })
}

// executeWithLines is like execute, but f can also print permanent lines.
func (a *app) executeWithLines(c *common, validate func() error, f func(*progress) error) error {
	if c.format != "json" && c.format != "table" {
		return usageError{fmt.Errorf("--output %q: must be json or table", c.format)}
	}
	if err := validate(); err != nil {
		return usageError{err}
	}
	if c.out != "" { // fail now rather than after measuring
		if err := os.MkdirAll(c.out, 0o755); err != nil {
			return usageError{fmt.Errorf("--out: %w", err)}
		}
	}
	a.started = true
	p := newProgress(a.err)
	defer p.stop()
	return f(p)
}
