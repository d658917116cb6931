package cli

import (
	"context"
	"fmt"
	"os"
	"os/signal"
	"os/user"
	"runtime"
	"strings"
	"sync"
	"syscall"
	"time"

	"lockstep/router/tasks"
	"lockstep/txlog/sleep"
)

// UntilSignal returns a context that ends at SIGINT, SIGTERM or a signal in more. A second signal
// exits at once, with the code that shells use for it. After the context is cancelled, signals act as they did before.
func UntilSignal(ctx context.Context, more ...os.Signal) (context.Context, context.CancelFunc) {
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
	return ctx, sync.OnceFunc(func() {
		cancel()
		signal.Stop(signals)
		close(signals)
	})
}

// OutliveReaders makes writes to a closed standard output or error fail, instead of ending the process.
// It catches SIGPIPE and doesn't ignore it, because child processes would inherit that.
func OutliveReaders() { signal.Notify(make(chan os.Signal, 1), syscall.SIGPIPE) }

// untilInterrupt returns a context that ends at Ctrl-C. A script's background job goes on ignoring that.
func untilInterrupt() (context.Context, context.CancelFunc) {
	if signal.Ignored(os.Interrupt) {
		return context.WithCancel(context.Background())
	}
	return signal.NotifyContext(context.Background(), os.Interrupt)
}

// signalWait is how long End waits for its own signal.
const signalWait = 5 * time.Second

// End exits with a code. For ExitInterrupted it ends by the signal itself, where the system can do
// that. Otherwise a shell would go on with the next command of its script.
func End(code int) {
	if code == ExitInterrupted {
		signal.Reset(os.Interrupt)
		if self, err := os.FindProcess(os.Getpid()); err == nil && self.Signal(os.Interrupt) == nil {
			time.Sleep(signalWait)
		}
	}
	os.Exit(code)
}

// Pause waits for d. It returns false if ctx ends first.
func Pause(ctx context.Context, d time.Duration) bool { return sleep.For(ctx, d) }

// OwnExecutable returns a path that runs this program, even if an upgrade has replaced its file.
func OwnExecutable() (string, error) {
	if runtime.GOOS == "linux" {
		return "/proc/self/exe", nil
	}
	return os.Executable()
}

// StartGuard starts the process that ends this program's commands if the program is killed.
func StartGuard() (*tasks.Guard, error) {
	self, err := OwnExecutable()
	if err != nil {
		return nil, fmt.Errorf("starting the guard of the commands: this program can't find its own file: %w", err)
	}
	guard, err := tasks.StartGuard([]string{self, "consumer", "guard"})
	if err != nil {
		return nil, fmt.Errorf("starting the guard of the commands: %w", err)
	}
	return guard, nil
}

// WhoAmI returns the local user and host, which the cluster records with a restore or a recovery.
func WhoAmI() string {
	name := "unknown"
	if u, err := user.Current(); err == nil {
		name = strings.ToValidUTF8(u.Username, "?")
	}
	host, err := os.Hostname()
	if err != nil {
		return name
	}
	return name + "@" + strings.ToValidUTF8(host, "?")
}
