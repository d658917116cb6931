package main

import (
	"context"
	"fmt"
	"os"
	"strings"

	"lockstep/engine/schema"
	"lockstep/router/client"
)

// devSchema is the file that dev --schema names, and the existing group that it is meant for.
type devSchema struct {
	server, group, file string
	document            []byte
}

// offerSchema compares the file with the group's schema. A failure is only reported, because the
// cluster is needed to fix it.
func offerSchema(ctx context.Context, a *app, s devSchema, ask bool) {
	if err := updateSchema(ctx, a, s, ask); err != nil && ctx.Err() == nil {
		fmt.Fprintf(a.err, "lockstep dev: --schema: %v\n%s\n", err, s.advice())
	}
}

// devClient returns a client for a node of dev, with the token that the environment names. The other
// variables of a connection don't apply, because dev chooses the address and serves no TLS.
func devClient(server string) (*client.Client, error) {
	token, err := client.TokenOf("", "", os.Getenv)
	if err != nil {
		return nil, err
	}
	return client.New(client.Config{Servers: []string{server}, Token: token, UserAgent: "lockstep-dev"})
}

func updateSchema(ctx context.Context, a *app, s devSchema, ask bool) error {
	cl, err := devClient(s.server)
	if err != nil {
		return err
	}
	defer cl.Close()
	read, cancel := context.WithTimeout(ctx, client.DefaultTimeout)
	defer cancel()
	current, err := cl.Schema(read, s.group)
	if err != nil {
		return fmt.Errorf("reading the schema of %s: %w", s.group, err)
	}
	r, err := reviewSchemas("the schema of "+s.group, current.Document, s.file, s.document)
	if err != nil {
		return fmt.Errorf("the group %s keeps its schema: %w", s.group, err)
	}
	if !r.Changed {
		return nil
	}
	fmt.Fprintf(a.err, "%s differs from the schema of the group %s:\n%s", s.file, s.group, r.lines())
	if err := listDependants(ctx, a, cl, s); err != nil {
		return fmt.Errorf("the group %s keeps its schema: %w", s.group, err)
	}
	if !ask || !agrees(ctx, a, s.group, r.DropsData) {
		fmt.Fprintf(a.err, "The group keeps its schema. %s\n\n", s.advice())
		return nil
	}
	// The user agreed to this difference only.
	stop := a.progress(changeProgress(ctx, cl, s.group, false))
	_, err = cl.PutSchema(ctx, s.group, s.document, client.SchemaOptions{IfMatch: current.ETag, RefuseDrops: !r.DropsData})
	stop()
	if err == nil {
		fmt.Fprintf(a.err, "%s: applied\n\n", s.group)
	}
	return err
}

// listDependants adds what only the group knows to the comparison of the files.
func listDependants(ctx context.Context, a *app, cl *client.Client, s devSchema) error {
	stop := a.progress(changeProgress(ctx, cl, s.group, true))
	answer, err := cl.PutSchema(ctx, s.group, s.document, client.SchemaOptions{DryRun: true})
	if stop(); err != nil {
		return err
	}
	var result struct {
		Plan struct {
			Dependants []struct{ Kind, Detail string }
		}
	}
	if err := decodeAnswer(answer, &result); err != nil {
		return err
	}
	for _, d := range result.Plan.Dependants {
		if kind := schema.DependantKind(d.Kind); kind != schema.OnCallers && kind != schema.OnFeed {
			fmt.Fprintf(a.err, "  breaks   %s\n", plain(d.Detail))
		}
	}
	return nil
}

// agrees asks whether to apply a schema. A drop needs the group's name, as in schema apply.
func agrees(ctx context.Context, a *app, group string, drops bool) bool {
	if drops {
		fmt.Fprintf(a.err, "This drops data. Type %s to apply it, or press Enter to skip: ", group)
	} else {
		fmt.Fprint(a.err, "Apply it? [y/N] ")
	}
	// dev handles Ctrl-C itself, so the signal does not end the read.
	answer := make(chan string, 1)
	go func() {
		var word string
		if _, err := fmt.Fscanln(a.in, &word); err != nil {
			word = ""
		}
		answer <- word
	}()
	select {
	case <-ctx.Done():
		return false
	case word := <-answer:
		if drops {
			return word == group
		}
		return strings.EqualFold(word, "y") || strings.EqualFold(word, "yes")
	}
}

func (s devSchema) advice() string {
	return "To apply the file: " + commandLine("lockstep", "schema", "apply", s.group, s.file) + " --server " + s.server
}

// canAsk reports whether a person can answer. A background job would be stopped by reading.
func (a *app) canAsk() bool {
	in, ok := a.in.(*os.File)
	return ok && isInteractive(a.err) && inForeground(in)
}
