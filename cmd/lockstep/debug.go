package main

import (
	"context"
	"fmt"
	"io"
	"net/http"
	"os"
	"strings"
	"time"

	"github.com/spf13/cobra"
)

// defaultDebug is the debug address in the packaged configuration.
const defaultDebug = "127.0.0.1:7600"

func debugCommand(a *app) *cobra.Command {
	return a.parentCommand("debug", "Change a node's log level, or collect diagnostics", debugLevel(a), debugBundle(a))
}

func debugLevel(a *app) *cobra.Command {
	var address string
	c := &cobra.Command{
		Use:   "level [debug|info|warn|error]",
		Short: "Show or change how much a running node logs",
		Long: `Show or change a node's log level. The change lasts until a restart. The node must run
on this machine with --debug ADDR.`,
		Example: `  lockstep debug level debug
  lockstep debug level info --debug 127.0.0.1:7600`,
		Args: cobra.MaximumNArgs(1),
		RunE: a.runs(func(cmd *cobra.Command, args []string) error {
			method, body := http.MethodGet, ""
			if len(args) == 1 {
				method, body = http.MethodPut, args[0]
			}
			text, err := askDebug(cmd.Context(), method, address, "/level", body, 10*time.Second)
			if err != nil {
				return err
			}
			_, err = a.out.Write(text)
			return err
		}),
	}
	debugFlag(c, &address)
	return c
}

func debugFlag(c *cobra.Command, address *string) {
	is := os.Getenv("LOCKSTEP_DEBUG")
	if is == "" {
		is = defaultDebug
	}
	c.Flags().StringVar(address, "debug", is, "the node's debug address `ADDR` (LOCKSTEP_DEBUG)")
}

// maxDebugBytes bounds an answer: a profile of a large node has some megabytes.
const maxDebugBytes = 256 << 20

// askDebug sends a request to the debug address of a local node.
func askDebug(ctx context.Context, method, address, path, body string, timeout time.Duration) ([]byte, error) {
	if err := checkDebugAddress(address); err != nil {
		return nil, usagef("--debug: %w", err)
	}
	ctx, cancel := context.WithTimeout(ctx, timeout)
	defer cancel()
	rq, err := http.NewRequestWithContext(ctx, method, "http://"+address+path, strings.NewReader(body))
	if err != nil {
		return nil, usagef("--debug: %w", err)
	}
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}} // no proxy: it is this machine
	rs, err := client.Do(rq)
	if err != nil {
		return nil, fmt.Errorf("no node answers at %s: %w; the node must run with --debug ADDR", address, err)
	}
	defer rs.Body.Close()
	text, err := io.ReadAll(io.LimitReader(rs.Body, maxDebugBytes))
	if err != nil {
		return nil, fmt.Errorf("reading %s of the node at %s: %w", path, address, err)
	}
	if rs.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("the node at %s: %s", address, strings.TrimSpace(string(text)))
	}
	return text, nil
}
