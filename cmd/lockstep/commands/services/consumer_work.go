package services

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"syscall"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
	"lockstep/router/tasks"
)

// maxHandlers limits --concurrency. Each handler needs a process and a connection.
const maxHandlers = 4096

func consumerWork(a *cli.App) *cobra.Command {
	var (
		conn cli.Connection
		o    client.WorkOptions
	)
	c := &cobra.Command{
		Use:   "work GROUP TOPIC CONSUMER -- COMMAND [ARGUMENT…]",
		Short: "Run a command for each message",
		Long: `Run a command for each message, with the value as JSON on standard input. Its
environment has MESSAGE_ID, MESSAGE_KEY and MESSAGE_ATTEMPT. Exit code 0 acknowledges the
message. Otherwise it is retried after a growing pause. The lease is renewed while the
command runs; if it is lost, the command is stopped.

After SIGTERM, running commands may finish within --grace. If a command fails or is
stopped, or the worker is killed, the programs that the command has started end too: they get
SIGTERM, and SIGKILL two seconds later. If a command succeeds, they keep running.`,
		Example: `  lockstep consumer work jobs mail senders --concurrency 8 -- ./send-mail`,
		Args: func(cmd *cobra.Command, args []string) error {
			if cmd.ArgsLenAtDash() != 3 || len(args) == 3 {
				return errors.New("give GROUP TOPIC CONSUMER, then -- and a command")
			}
			return nil
		},
		RunE: a.Runs(func(cmd *cobra.Command, args []string) error {
			if o.Concurrency < 1 || o.Concurrency > maxHandlers || o.Grace <= 0 {
				return cli.Usagef("--concurrency must be 1 to %d, and --grace positive", maxHandlers)
			}
			if _, err := exec.LookPath(args[3]); err != nil { // before it uses up any attempts
				return cli.Usagef("%w", err)
			}
			cl, err := conn.Client()
			if err != nil {
				return err
			}
			defer cl.Close()
			guard, err := cli.StartGuard()
			if err != nil {
				return err
			}
			defer guard.Close()
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			context.AfterFunc(ctx, stop) // a second signal ends the program at once
			o.OnError = func(err error) { fmt.Fprintln(a.Err, "lockstep:", cli.Plain(err.Error())) }
			return consumerOf(cl, args).Work(ctx, o, commandHandler(a, guard, args[3:], conn.Environment()))
		}),
	}
	conn.AddFlags(c)
	c.Flags().IntVar(&o.Concurrency, "concurrency", 1, "number of commands that run at once")
	c.Flags().BoolVar(&o.FetchAhead, "fetch-ahead", false, "receive the next message while a command runs; for short commands")
	c.Flags().DurationVar(&o.Grace, "grace", client.DefaultGrace, "how long commands may continue after SIGTERM")
	return c
}

func commandHandler(a *cli.App, guard *tasks.Guard, argv, env []string) client.Handler {
	return func(ctx context.Context, d *client.Delivery) error {
		cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
		cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(string(d.Value)+"\n"), a.Out, a.Err
		cmd.Env = append(slices.Clip(env), "MESSAGE_ID="+d.ID, "MESSAGE_KEY="+d.Key, "MESSAGE_ATTEMPT="+strconv.Itoa(d.Attempt))
		return guard.Run(cmd)
	}
}

// consumerGuard is the process that cli.StartGuard starts.
func consumerGuard(a *cli.App) *cobra.Command {
	return &cobra.Command{
		Use: "guard", Short: "End the commands of a worker that was killed", Hidden: true, Args: cobra.NoArgs,
		RunE: a.Runs(func(*cobra.Command, []string) error {
			tasks.WatchFamilies(a.In)
			return nil
		}),
	}
}
