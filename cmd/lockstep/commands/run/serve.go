package run

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"runtime"
	"runtime/debug"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/cmd/lockstep/dev"
	"lockstep/cmd/lockstep/settings"
	"lockstep/router/callers"
	"lockstep/router/node"
	"lockstep/router/node/config"
	"lockstep/txlog/loglimit"
)

// stopTime bounds a graceful stop: handing over primaries takes well under a
// second, and a request's default deadline is 30 s.
const stopTime = 30 * time.Second

// stopGrace is the extra time for cleanup after stopTime.
const stopGrace = 5 * time.Second

func serveCommand(a *cli.App) *cobra.Command {
	given := map[string]string{}
	var (
		file              string
		check, openDeploy bool
	)
	c := &cobra.Command{
		Use:   "serve --name NAME --data DIR --http ADDR --raft ADDR [--bootstrap] [--join ADDR,...]",
		Short: "Run one node",
		Long: `Run one node. On SIGTERM or SIGINT it hands over its primaries, finishes running
requests and exits with 0. A second signal ends it at once. SIGHUP reloads the
certificates and log_level, and logs the result.

For a new cluster, give all nodes the same --join with all their raft addresses, and run
"lockstep cluster init" at one of them. A later node needs --join with any member's address.
Restart a node with the same flags; it remembers the other nodes. If all their addresses
have changed, give the new ones to one node with --join.

For tests, --bootstrap takes the place of "cluster init" whenever the data folder is empty.
With --join, it waits until each listed node has confirmed that it belongs to no cluster.

A node that other machines can reach needs certificates ("lockstep cert") or --insecure.
In a new cluster, it turns authentication on.

Every setting is also an environment variable (--http is LOCKSTEP_HTTP) and a key in the
--config file (--raft-profile is raft_profile). Flags override the environment, which
overrides the file. Write durations as 10s or 30d, sizes as 512MiB or 1GB.`,
		Example: `  lockstep serve --name n1 --data n1 --http 127.0.0.1:7400 --raft 127.0.0.1:7500 --bootstrap
  lockstep serve --name n2 --data /var/lib/lockstep --http 10.0.0.2:7400 --raft 10.0.0.2:7500 --join 10.0.0.1:7500 \
    --cacert ca.crt --cert n2.crt --key n2.key
  lockstep serve --config /etc/lockstep.yaml`,
		Args: cobra.NoArgs,
		RunE: a.Runs(func(cmd *cobra.Command, _ []string) error {
			read := func() (settings.Config, error) { return settings.Load(file, given, os.LookupEnv) }
			cfg, err := read()
			if err != nil {
				return err
			}
			if cfg.Node.OpenDeploy = openDeploy; openDeploy {
				if err := node.Validate(&cfg.Node); err != nil {
					return cli.Usagef("%w", err)
				}
			}
			if check {
				return checkConfig(cmd.Context(), a, cfg)
			}
			return serve(cmd.Context(), a, cfg, read)
		}),
	}
	c.Flags().StringVar(&file, "config", "", "read settings from the YAML `FILE` (LOCKSTEP_CONFIG)")
	c.Flags().BoolVar(&check, "check-config", false, "check the settings and their files and addresses, then exit")
	// It is no setting, so that no file or variable can turn it on.
	c.Flags().BoolVar(&openDeploy, dev.OpenDeployFlag, false, "")
	c.Flags().Lookup(dev.OpenDeployFlag).Hidden = true
	settings.AddFlags(c, given)
	c.Flags().SortFlags = false
	return c
}

// serve runs a node until a signal. read reads its configuration again.
func serve(ctx context.Context, a *cli.App, cfg settings.Config, read func() (settings.Config, error)) error {
	cli.OutliveReaders()
	debug.SetMemoryLimit(cfg.HeapLimit)
	relaxTimers(runtime.NumCPU(), runtime.GOMAXPROCS(0))
	reloads := make(chan os.Signal, 1) // from the start: SIGHUP would end a node that is still joining
	signal.Notify(reloads, syscall.SIGHUP)
	defer signal.Stop(reloads)
	debug := &debugServer{}
	log := newLog(a.Err, cfg, debug)
	defer loglimit.Flush(log)
	if cfg.Debug != "" {
		stop, err := debug.serve(cfg.Debug, log)
		if err != nil {
			return err
		}
		defer stop()
	}
	for _, name := range settings.UnknownVariables(os.Environ()) {
		log.Warn("an environment variable is not known and has no effect", "variable", name)
	}
	if warning := cfg.FastTicksWarning(); warning != "" {
		log.Warn("this node is unsafe", "why", warning)
	}
	for _, which := range cfg.Overridden {
		log.Info("a setting is given twice", "which", which)
	}
	log.Info("memory in MiB", "memory", cfg.Node.Memory>>20, "rows", cfg.Node.RowBytes>>20, "blocks", cfg.Node.CacheBytes>>20,
		"memtables", cfg.Node.MemTableBytes>>20, "heap_limit", cfg.HeapLimit>>20)
	cfg.Node.Log = log
	cfg.Node.Keeper = keeperCommand(noCore())
	ctx, cancel := cli.UntilSignal(ctx)
	defer cancel()
	n, err := startNode(ctx, cfg.Node)
	if err != nil {
		if ctx.Err() != nil && errors.Is(err, context.Canceled) {
			return nil // asked to stop while it was starting
		}
		return withFinalCode(fmt.Errorf("node %s can't start: %w", cfg.Node.Name, err))
	}
	log.Info("serving", "node", cfg.Node.Name, "http", n.HTTPAddr(), "raft", cfg.Node.Raft, "data", cfg.Node.Data, "pid", os.Getpid())
	r := &reloader{started: cfg, read: read, certificates: n.ReloadCertificates, level: &debug.level, log: log}
	if err := r.until(ctx.Done(), n.Failed(), reloads); err != nil {
		return withFinalCode(fmt.Errorf("node %s can't continue: %w", cfg.Node.Name, err))
	}
	log.Info("stopping: handing groups over, finishing running requests", "shutdown_delay", cfg.Node.ShutdownDelay.String())
	if err := stopNode(n, cfg.Node.ShutdownDelay+stopTime); err != nil {
		return fmt.Errorf("stopping: %w", err)
	}
	log.Info("stopped")
	return nil
}

// startNode doesn't wait for a start that has failed. The log's library would soon panic instead of returning.
func startNode(ctx context.Context, cfg node.Config) (*node.Node, error) {
	var n *node.Node
	ended := make(chan error, 2)
	cfg.OnFailure = func(err error) { ended <- err }
	go func() {
		var err error
		n, err = node.Start(ctx, cfg)
		ended <- err
	}()
	if err := <-ended; err != nil {
		return nil, err
	}
	return n, nil
}

// withFinalCode adds the exit code that stops the service manager from restarting a node in vain.
func withFinalCode(err error) error {
	if errors.As(err, new(config.Mistake)) {
		return cli.Exit(cli.ExitUsage, err)
	}
	if node.Final(err) {
		return cli.Exit(cli.ExitFinal, err)
	}
	return err
}

// stopNode stops a node gracefully, and gives up shortly after timeout. That is safe, because the
// data on disk is always consistent.
func stopNode(n *node.Node, timeout time.Duration) error {
	limit, done := context.WithTimeout(context.Background(), timeout)
	defer done()
	stopped := make(chan error, 1)
	go func() { stopped <- n.Stop(limit) }()
	select {
	case err := <-stopped:
		return err
	case <-time.After(timeout + stopGrace):
		return fmt.Errorf("the node was still busy after %v", timeout)
	}
}

// withoutTokens removes tokens from the lines of a log. A handler writes each line in one piece.
type withoutTokens struct{ io.Writer }

func (w withoutTokens) Write(line []byte) (int, error) {
	_, err := io.WriteString(w.Writer, callers.Redact(string(line)))
	return len(line), err
}

func newLog(w io.Writer, cfg settings.Config, debug *debugServer) *slog.Logger {
	debug.level.Set(cfg.LogLevel)
	options := &slog.HandlerOptions{Level: &debug.level}
	if cfg.Debug != "" {
		w = io.MultiWriter(w, &debug.recent)
	}
	w = withoutTokens{w}
	var format slog.Handler = slog.NewTextHandler(w, options)
	if cfg.LogFormat == "json" {
		format = slog.NewJSONHandler(w, options)
	}
	log := slog.New(loglimit.Handler(format))
	slog.SetDefault(log) // the Raft library's store uses package log, and repeats an error without a pause
	slog.SetLogLoggerLevel(slog.LevelWarn)
	return log
}

// checkConfig reports mistakes in a node's configuration without starting it.
func checkConfig(ctx context.Context, a *cli.App, cfg settings.Config) error {
	cfg.Node.Log = newLog(a.Err, cfg, &debugServer{})
	found := node.CheckConfig(ctx, &cfg.Node)
	if cfg.Debug != "" {
		found.CheckAddress("debug", cfg.Debug, cfg.Node.Data)
	}
	for _, name := range settings.UnknownVariables(os.Environ()) {
		found.Notes = append(found.Notes, "the environment variable "+name+" is not known and has no effect")
	}
	if warning := cfg.FastTicksWarning(); warning != "" {
		found.Notes = append(found.Notes, warning)
	}
	for _, note := range found.Notes {
		fmt.Fprintln(a.Out, "Note:", note)
	}
	if len(found.Wrong) > 0 {
		return cli.Usagef("%w", errors.Join(found.Wrong...))
	}
	_, err := fmt.Fprintf(a.Out, "The configuration of %s is correct.\n", cfg.Node.Name)
	return err
}
