package main

import (
	"context"
	"errors"
	"fmt"
	"os"

	"lockstep/router/node"
)

// checkConfig reports mistakes in a node's configuration without starting it.
func checkConfig(ctx context.Context, a *app, cfg serveConfig) error {
	cfg.node.Log = newLog(a.err, cfg, &debugServer{})
	found := node.CheckConfig(ctx, &cfg.node)
	if cfg.debug != "" {
		found.CheckAddress("debug", cfg.debug, cfg.node.Data)
	}
	for _, name := range unknownVariables(os.Environ()) {
		found.Notes = append(found.Notes, "the environment variable "+name+" is not known and has no effect")
	}
	for _, note := range found.Notes {
		fmt.Fprintln(a.out, "Note:", note)
	}
	if len(found.Wrong) > 0 {
		return usagef("%w", errors.Join(found.Wrong...))
	}
	_, err := fmt.Fprintf(a.out, "The configuration of %s is correct.\n", cfg.node.Name)
	return err
}
