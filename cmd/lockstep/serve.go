package main

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/signal"
	"runtime/debug"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"lockstep/router/node"
)

// stopTime bounds a graceful stop: handing over primaries takes well under a
// second, and a request's default deadline is 30 s.
const stopTime = 30 * time.Second

// stopGrace is what a node may take beyond that to put things down.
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

func (a *app) serveCommand() *cobra.Command {
	given := map[string]string{}
	var (
		file  string
		check bool
	)
	c := &cobra.Command{
		Use:   "serve --name NAME --data DIR --http ADDR --raft ADDR [--bootstrap] [--join ADDR,...]",
		Short: "Run one node",
		Long: `Run one node of a cluster until SIGTERM or SIGINT, which hands its primaries over,
finishes what is under way and exits with 0; a second signal exits at once. SIGHUP
reads the certificates and log_level again, and logs what it found.

The first node of a cluster is started with --bootstrap, every other one with --join
and the raft address of any node. A node that has data starts with the same flags
again. It knows where the others are; if all of them have other addresses than before,
it finds them by --join: give one node the new raft addresses of the others.

With both flags, the nodes that --join names begin a cluster together: one of them does
so once each has answered that it belongs to none. They all have the same flags then,
and --join names each of them.

Where other machines reach a node it has certificates ("lockstep cert" makes them), or
is told --insecure.

Every setting is also an environment variable (--http is LOCKSTEP_HTTP) and a key
of the file that --config names (http: 127.0.0.1:7400; --raft-profile is
raft_profile). A flag goes before the environment, the environment before the
file. Durations are written as 10s or 30d, sizes as 512MiB or 1GB.`,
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
				return a.checkConfig(cmd.Context(), cfg)
			}
			return a.serve(cmd.Context(), cfg, read)
		}),
	}
	c.Flags().StringVar(&file, "config", "", "read settings from the YAML `FILE` (LOCKSTEP_CONFIG)")
	c.Flags().BoolVar(&check, "check-config", false, "look for mistakes in the settings, and in the files and addresses that they name, and start nothing")
	all := settings()
	for i := range all {
		f := c.Flags().VarPF(&flagValue{one: &all[i], values: given}, all[i].name, "", all[i].help())
		if all[i].kind == yesNo {
			f.NoOptDefVal = "true"
		}
	}
	c.Flags().SortFlags = false
	return c
}

// configure puts the configuration together and checks it.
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
	cfg, err := gather(sources...)
	if err != nil {
		return cfg, err
	}
	return cfg, check(&cfg)
}

// check finds what is missing, in the words of the command line; the node checks
// the rest, naming field and remedy.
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
	if err := c.Validate(); err != nil {
		return usagef("%w", cfg.locate(err))
	}
	return nil
}

// memoryLimit is what a node keeps within, in bytes: above it the collector works harder, and nothing fails.
// Below it the collector is left as it is: to let the heap grow several times its size first saves less than the
// system takes to provide the memory.
const memoryLimit = 460 << 20

// limitMemory sets the limit, unless the environment does.
func limitMemory() {
	if os.Getenv("GOMEMLIMIT") == "" {
		debug.SetMemoryLimit(memoryLimit)
	}
}

// serve runs a node until a signal. read reads its configuration again.
func (a *app) serve(ctx context.Context, cfg serveConfig, read func() (serveConfig, error)) error {
	limitMemory()
	reloads := make(chan os.Signal, 1) // from the start: SIGHUP would end a node that is still joining
	signal.Notify(reloads, syscall.SIGHUP)
	defer signal.Stop(reloads)
	debug := &debugging{}
	log := newLog(a.err, cfg, debug)
	if cfg.debug != "" {
		stop, err := debug.serve(cfg.debug, log)
		if err != nil {
			return err
		}
		defer stop()
	}
	for _, name := range strangeVariables(os.Environ()) {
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
		return ended(fmt.Errorf("node %s does not start: %w", cfg.node.Name, err))
	}
	log.Info("serving", "node", cfg.node.Name, "http", n.HTTPAddr(), "raft", cfg.node.Raft, "data", cfg.node.Data, "pid", os.Getpid())
	r := &reloader{started: cfg, read: read, certificates: n.ReloadCertificates, level: &debug.level, log: log}
	if err := r.until(ctx.Done(), n.Failed(), reloads); err != nil {
		return ended(fmt.Errorf("node %s can't go on: %w", cfg.node.Name, err))
	}
	log.Info("stopping: handing groups over, finishing what is under way", "shutdown_delay", cfg.node.ShutdownDelay.String())
	if err := stopNode(n, cfg.node.ShutdownDelay+stopTime); err != nil {
		return fmt.Errorf("stopping: %w", err)
	}
	log.Info("stopped")
	return nil
}

// ended gives a node's last error the exit code by which the system knows whether to start it
// again.
func ended(err error) error {
	if node.Final(err) {
		return &exitError{code: exitFinal, err: err}
	}
	return err
}

// stopNode stops a node in good order, and comes back a little after timeout at
// the latest: what is on disk is whole at any moment.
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

// untilSignal gives a context that ends with the first SIGINT, SIGTERM or one of more; the
// second ends the process at once, with the exit code that shells give it.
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

func newLog(w io.Writer, cfg serveConfig, debug *debugging) *slog.Logger {
	debug.level.Set(cfg.logLevel)
	options := &slog.HandlerOptions{Level: &debug.level}
	if cfg.debug != "" {
		w = io.MultiWriter(w, &debug.recent)
	}
	if cfg.logFormat == "json" {
		return slog.New(slog.NewJSONHandler(w, options))
	}
	return slog.New(slog.NewTextHandler(w, options))
}
