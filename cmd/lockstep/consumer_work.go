package main

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/signal"
	"strconv"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"lockstep/router/client"
)

// handlerKillDelay is the time between asking a message's command to end and killing it.
const handlerKillDelay = 2 * time.Second

// maxHandlers limits --concurrency. Each handler needs a process and a connection.
const maxHandlers = 4096

func (a *app) consumerWorkCommand() *cobra.Command {
	var (
		conn connection
		o    client.WorkOptions
	)
	c := &cobra.Command{
		Use:   "work GROUP TOPIC CONSUMER -- COMMAND [ARGUMENT…]",
		Short: "Run a command for each message",
		Long: `Run a command for each message, with the value as JSON on standard input. Its
environment has MESSAGE_ID, MESSAGE_KEY and MESSAGE_ATTEMPT. Exit code 0 acknowledges the
message. Otherwise it is retried after a growing pause. The lease is renewed while the
command runs; if it is lost, the command is stopped.

After SIGTERM, running commands may finish within --grace.`,
		Example: `  lockstep consumer work jobs mail senders --concurrency 8 -- ./send-mail`,
		Args: func(cmd *cobra.Command, args []string) error {
			if cmd.ArgsLenAtDash() != 3 || len(args) == 3 {
				return errors.New("give GROUP TOPIC CONSUMER, then -- and a command")
			}
			return nil
		},
		RunE: a.runs(func(cmd *cobra.Command, args []string) error {
			if o.Concurrency < 1 || o.Concurrency > maxHandlers || o.Grace <= 0 {
				return usagef("--concurrency must be 1 to %d, and --grace positive", maxHandlers)
			}
			if _, err := exec.LookPath(args[3]); err != nil { // before it uses up any attempts
				return usagef("%w", err)
			}
			cl, err := conn.client()
			if err != nil {
				return err
			}
			defer cl.Close()
			ctx, stop := signal.NotifyContext(cmd.Context(), os.Interrupt, syscall.SIGTERM)
			defer stop()
			context.AfterFunc(ctx, stop) // a second signal ends the program at once
			o.OnError = func(err error) { fmt.Fprintln(a.err, "lockstep:", plain(err.Error())) }
			return consumerOf(cl, args).Work(ctx, o, a.commandHandler(args[3:]))
		}),
	}
	conn.flags(c)
	c.Flags().IntVar(&o.Concurrency, "concurrency", 1, "number of commands that run at once")
	c.Flags().DurationVar(&o.Grace, "grace", client.DefaultGrace, "how long commands may continue after SIGTERM")
	return c
}

func (a *app) commandHandler(argv []string) client.Handler {
	return func(ctx context.Context, d *client.Delivery) error {
		cmd := exec.CommandContext(ctx, argv[0], argv[1:]...)
		cmd.Stdin, cmd.Stdout, cmd.Stderr = strings.NewReader(string(d.Value)+"\n"), a.out, a.err
		cmd.Env = append(os.Environ(), "MESSAGE_ID="+d.ID, "MESSAGE_KEY="+d.Key, "MESSAGE_ATTEMPT="+strconv.Itoa(d.Attempt))
		cmd.Cancel = func() error { return cmd.Process.Signal(syscall.SIGTERM) }
		cmd.WaitDelay = handlerKillDelay
		if err := cmd.Run(); !errors.Is(err, exec.ErrWaitDelay) {
			return err
		}
		return nil // it succeeded, but a child of it keeps the output open
	}
}
