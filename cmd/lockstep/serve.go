package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"os"
	"os/signal"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"lockstep/router/node"
	"lockstep/router/node/config"
	"lockstep/txlog/loglimit"
)

// stopTime bounds a graceful stop: handing over primaries takes well under a
// second, and a request's default deadline is 30 s.
const stopTime = 30 * time.Second

// stopGrace is the extra time for cleanup after stopTime.
const stopGrace = 5 * time.Second

// flagValue is a setting's flag: text that is read later, with the other sources.
type flagValue struct {
	one    *setting
	values map[string]string
}

func (f *flagValue) String() string { return f.values[f.one.name] }

func (f *flagValue) Type() string {
	if f.one.kind == yesNo {
		return "bool"
	}
	return f.one.arg
}

func (f *flagValue) Set(text string) error {
	if before, ok := f.values[f.one.name]; ok && (f.one.kind == list || f.one.kind == pairs) {
		text = before + "," + text
	}
	f.values[f.one.name] = text
	return nil
}

func serveCommand(a *app) *cobra.Command {
	given := map[string]string{}
	var (
		file  string
		check bool
	)
	c := &cobra.Command{
		Use:   "serve --name NAME --data DIR --http ADDR --raft ADDR [--bootstrap] [--join ADDR,...]",
		Short: "Run one node",
		Long: `Run one node. On SIGTERM or SIGINT it hands over its primaries, finishes running
requests and exits with 0. A second signal ends it at once. SIGHUP reloads the
certificates and log_level, and logs the result.

Start the first node with --bootstrap, and the others with --join and the raft address
of any node. Restart a node with the same flags; it remembers the other nodes. If all
their addresses have changed, give the new ones to one node with --join.

With both flags, the nodes in --join start a cluster together, once each has confirmed
that it belongs to none. Give all of them both flags, and list all of them in --join.

A node that other machines can reach needs certificates ("lockstep cert") or --insecure.

Every setting is also an environment variable (--http is LOCKSTEP_HTTP) and a key in the
--config file (--raft-profile is raft_profile). Flags override the environment, which
overrides the file. Write durations as 10s or 30d, sizes as 512MiB or 1GB.`,
		Example: `  lockstep serve --name n1 --data n1 --http 127.0.0.1:7400 --raft 127.0.0.1:7500 --bootstrap
  lockstep serve --name n2 --data /var/lib/lockstep --http 10.0.0.2:7400 --raft 10.0.0.2:7500 --join 10.0.0.1:7500 \
    --cacert ca.crt --cert n2.crt --key n2.key
  lockstep serve --config /etc/lockstep.yaml`,
		Args: cobra.NoArgs,
		RunE: a.runs(func(cmd *cobra.Command, _ []string) error {
			read := func() (serveConfig, error) { return configure(file, given, os.LookupEnv) }
			cfg, err := read()
			if err != nil {
				return err
			}
			if check {
				return checkConfig(cmd.Context(), a, cfg)
			}
			return serve(cmd.Context(), a, cfg, read)
		}),
	}
	c.Flags().StringVar(&file, "config", "", "read settings from the YAML `FILE` (LOCKSTEP_CONFIG)")
	c.Flags().BoolVar(&check, "check-config", false, "check the settings and their files and addresses, then exit")
	addSettings(c, given)
	c.Flags().SortFlags = false
	return c
}

// configure merges and validates the configuration.
func configure(file string, flags map[string]string, lookup func(string) (string, bool)) (serveConfig, error) {
	if file == "" {
		file, _ = lookup("LOCKSTEP_CONFIG")
	}
	var sources []source
	if file != "" {
		s, err := fromFile(file)
		if err != nil {
			return serveConfig{}, err
		}
		sources = append(sources, s)
	}
	sources = append(sources, fromEnvironment(lookup),
		source{values: flags, where: func(one *setting) string { return "--" + one.name }})
	cfg, err := mergeSources(sources...)
	if err != nil {
		return cfg, err
	}
	return cfg, check(&cfg)
}

// check reports missing settings by their flags. Validate checks the rest.
func check(cfg *serveConfig) error {
	c := &cfg.node
	needed := []struct{ name, value, example string }{
		{"name", c.Name, "n1"}, {"data", c.Data, "/var/lib/lockstep"},
	}
	for _, n := range needed {
		if n.value == "" {
			return usagef("--%s is missing: give it, LOCKSTEP_%s or the key %s of the file, for example %s",
				n.name, strings.ToUpper(n.name), n.name, n.example)
		}
	}
	if err := node.Validate(c); err != nil {
		return usagef("%w", cfg.locate(err))
	}
	return nil
}

// memoryLimit is a soft limit in bytes: above it the garbage collector works harder, but nothing
// fails. Below it the collector keeps its defaults, because getting memory for a larger heap
// costs more than it saves.
const memoryLimit = 460 << 20

// limitMemory sets the limit, unless the environment does.
func limitMemory() {
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(memoryLimit)
	}
}

// serve runs a node until a signal. read reads its configuration again.
func serve(ctx context.Context, a *app, cfg serveConfig, read func() (serveConfig, error)) error {
	limitMemory()
	reloads := make(chan os.Signal, 1) // from the start: SIGHUP would end a node that is still joining
	signal.Notify(reloads, syscall.SIGHUP)
	defer signal.Stop(reloads)
	debug := &debugServer{}
	log := newLog(a.err, cfg, debug)
	defer loglimit.Flush(log)
	if cfg.debug != "" {
		stop, err := debug.serve(cfg.debug, log)
		if err != nil {
			return err
		}
		defer stop()
	}
	for _, name := range unknownVariables(os.Environ()) {
		log.Warn("an environment variable is not known and has no effect", "variable", name)
	}
	for _, which := range cfg.overridden {
		log.Info("a setting is given twice", "which", which)
	}
	cfg.node.Log = log
	cfg.node.Keeper = keeperCommand(noCore())
	ctx, cancel := untilSignal(ctx)
	defer cancel()
	n, err := node.Start(ctx, cfg.node)
	if err != nil {
		if ctx.Err() != nil && errors.Is(err, context.Canceled) {
			return nil // asked to stop while it was starting
		}
		return withFinalCode(fmt.Errorf("node %s can't start: %w", cfg.node.Name, err))
	}
	log.Info("serving", "node", cfg.node.Name, "http", n.HTTPAddr(), "raft", cfg.node.Raft, "data", cfg.node.Data, "pid", os.Getpid())
	r := &reloader{started: cfg, read: read, certificates: n.ReloadCertificates, level: &debug.level, log: log}
	if err := r.until(ctx.Done(), n.Failed(), reloads); err != nil {
		return withFinalCode(fmt.Errorf("node %s can't continue: %w", cfg.node.Name, err))
	}
	log.Info("stopping: handing groups over, finishing running requests", "shutdown_delay", cfg.node.ShutdownDelay.String())
	if err := stopNode(n, cfg.node.ShutdownDelay+stopTime); err != nil {
		return fmt.Errorf("stopping: %w", err)
	}
	log.Info("stopped")
	return nil
}

// withFinalCode adds the exit code that stops the service manager from restarting a node in vain.
func withFinalCode(err error) error {
	if errors.As(err, new(config.Mistake)) {
		return exit(exitUsage, err)
	}
	if node.Final(err) {
		return exit(exitFinal, err)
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

// untilSignal returns a context that ends at SIGINT, SIGTERM or a signal in more. A second signal
// exits at once, with the code that shells use for it.
func untilSignal(ctx context.Context, more ...os.Signal) (context.Context, context.CancelFunc) {
	ctx, cancel := context.WithCancel(ctx)
	signals := make(chan os.Signal, 2)
	signal.Notify(signals, append(more, syscall.SIGINT, syscall.SIGTERM)...)
	go func() {
		select {
		case <-signals:
			cancel()
		case <-ctx.Done():
		}
		if s, ok := (<-signals).(syscall.Signal); ok {
			os.Exit(128 + int(s))
		}
	}()
	return ctx, cancel
}

func newLog(w io.Writer, cfg serveConfig, debug *debugServer) *slog.Logger {
	debug.level.Set(cfg.logLevel)
	options := &slog.HandlerOptions{Level: &debug.level}
	if cfg.debug != "" {
		w = io.MultiWriter(w, &debug.recent)
	}
	if cfg.logFormat == "json" {
		return slog.New(loglimit.Handler(slog.NewJSONHandler(w, options)))
	}
	return slog.New(loglimit.Handler(slog.NewTextHandler(w, options)))
}

// forBackups reads only the settings backup.*, from the environment and an optional file.
func forBackups(file string) (serveConfig, error) {
	sources := []source{fromEnvironment(os.LookupEnv)}
	if file != "" {
		s, err := fromFile(file)
		if err != nil {
			return serveConfig{}, err
		}
		sources = append([]source{s}, sources...)
	}
	for _, s := range sources {
		maps.DeleteFunc(s.values, func(name, _ string) bool { return !strings.HasPrefix(name, "backup-") })
	}
	return mergeSources(sources...)
}

// addSettings adds a flag for each setting. The flags put their text into given, for configure.
func addSettings(c *cobra.Command, given map[string]string) {
	all := settings()
	for i := range all {
		f := c.Flags().VarPF(&flagValue{one: &all[i], values: given}, all[i].name, "", all[i].help())
		if all[i].kind == yesNo {
			f.NoOptDefVal = "true"
		}
	}
}
