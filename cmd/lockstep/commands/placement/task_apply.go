package placement

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
	"lockstep/router/tasks"
)

func taskApply(a *cli.App) *cobra.Command {
	var (
		f       taskFlags
		given   taskDocument
		ifMatch string
		wait    bool
	)
	c := &cobra.Command{
		Use:   "apply TASK (FILE | --group GROUP [--label NAME=VALUE] [--payload JSON] [--webhook URL | -- COMMAND ARGUMENT...])",
		Short: "Create or update a task",
		Long: `Define a task with flags, or with a YAML or JSON document (- is standard input). The
holder runs a command or calls a webhook. Commands must be listed in the node's setting
tasks.commands. A task with neither is for an application that watches it
(lockstep task watch, or Hold in the Go client).

The definition replaces the former one. The output of task get -o yaml is accepted too.
A definition with a program begins a rollout, and --wait then waits for its end.`,
		Example: `  lockstep task apply close --group bank --label team=ops -- close-of-day --verbose
  lockstep task apply close close.yaml --wait`,
		Args: cobra.MinimumNArgs(1),
	}
	c.RunE = a.Runs(func(cmd *cobra.Command, args []string) error {
		doc, err := readTaskDocument(a, c, &f, &given, args)
		if err != nil {
			return err
		}
		// The node reports the mistakes of a document, so one that can't be read here is sent as it is.
		d, described, err := definitionIn(doc)
		if described && err != nil {
			return cli.Usagef("%s: %w", args[1], err)
		}
		if described {
			doc, _ = json.Marshal(d) // it was decoded from JSON
		}
		if wait && d["mirror"] != nil {
			return cli.Usagef("--wait can't wait for a mirror: leave it out and see lockstep mirror list, or use lockstep mirror create, which waits for the load")
		}
		if d["program"] != nil {
			return f.runs(a, func(ctx context.Context, cl *client.Client, _ []string) error {
				return applyDeployed(ctx, a, cl, &f, args[0], d, ifMatch, wait)
			})(cmd, args)
		}
		return a.WithClient(&f.conn, "defining the task", func(ctx context.Context, cl *client.Client, _ []string) error {
			warnings := warnOfRemovals(ctx, a, cl, args[0], d, f.conn.Timeout)
			t, _, err := cl.PutTask(ctx, args[0], doc, client.TaskOptions{IfMatch: ifMatch})
			if err != nil {
				return err
			}
			t.Warnings = append(t.Warnings, warnings...)
			showWarnings(a, t)
			if wait {
				t, err = awaitHolder(ctx, cl, t, "the task is defined")
			}
			if err == nil && wait {
				t, err = awaitAccepted(ctx, cl, t)
			}
			if err != nil {
				return err
			}
			return showTask(a, f.form, t)
		})(cmd, args)
	})
	f.add(c, "the task's `GROUP`, if no file is given")
	c.Flags().StringSliceVar(&given.labels, "label", nil, "a label, `NAME=VALUE`; repeat for more")
	c.Flags().StringVar(&given.payload, "payload", "", "the application's own `JSON`")
	c.Flags().StringVar(&given.webhook, "webhook", "", "the `URL` that the holder calls")
	given.add(c)
	c.SetFlagErrorFunc(explainUnknownFlag)
	c.Flags().StringVar(&ifMatch, "if-match", "", "only if the task's current version has this `ETAG`")
	c.Flags().BoolVar(&wait, "wait", false, "wait until a node holds it")
	return c
}

// formerWait limits the wait for a task's former definition. Reading that needs the task's group, but
// storing the new one doesn't.
const formerWait = 2 * time.Second

// warnOfRemovals shows the changes to a task that is deployed or has a role, variables or secrets,
// because a file from before those would remove them unnoticed. If it can't tell, it returns a warning
// for the case that the change succeeds.
func warnOfRemovals(ctx context.Context, a *cli.App, cl *client.Client, name string, d client.TaskDefinition, timeout time.Duration) (warnings []string) {
	ctx, cancel := context.WithTimeout(ctx, min(formerWait, timeout/4))
	defer cancel()
	former, err := readFormer(ctx, cl, name)
	if err != nil {
		return []string{"the former definition could not be read: if it had a role, env or secrets that this one lacks, they are removed"}
	}
	if former.task == nil || d == nil { // the change itself will report a document that can't be read
		return nil
	}
	if t := former.task; t.Program != nil || t.Role != "" || len(t.Env) > 0 || len(t.Secrets) > 0 {
		showChanges(a, former.definition, d)
	}
	return nil
}

// applyDeployed begins the rollout of a definition, and shows the task.
func applyDeployed(ctx context.Context, a *cli.App, cl *client.Client, f *taskFlags, name string, d client.TaskDefinition, ifMatch string, wait bool) error {
	warnings := warnOfRemovals(ctx, a, cl, name, d, f.conn.Timeout)
	deployment, err := cl.DeployStored(ctx, name, d, client.TaskOptions{IfMatch: ifMatch})
	if err == nil {
		deployment.Task.Warnings = append(deployment.Task.Warnings, warnings...)
		err = awaitRollout(ctx, a, deployment, wait)
	}
	if err != nil {
		return err
	}
	return showTask(a, f.form, deployment.Task)
}

// taskDocument holds the flags that define a task.
type taskDocument struct {
	identityFlags
	labels           []string
	payload, webhook string
}

// readTaskDocument reads the document of a task from a file, or builds it from flags.
func readTaskDocument(a *cli.App, cmd *cobra.Command, f *taskFlags, given *taskDocument, args []string) ([]byte, error) {
	var words, file []string
	if at := cmd.ArgsLenAtDash(); at == 0 {
		return nil, cli.Usagef("give the task's name before --")
	} else if at > 0 {
		words, file = args[at:], args[1:at]
	} else {
		file = args[1:]
	}
	if len(file) > 1 {
		return nil, cli.Usagef("%q: put -- before a command and its arguments", file[1])
	}
	if len(file) == 1 {
		if f.group != "" || given.payload != "" || given.webhook != "" || len(given.labels) > 0 || given.given() || len(words) > 0 {
			return nil, cli.Usagef("give a file or the flags, not both")
		}
		return a.Document("", file[0])
	}
	if f.group == "" {
		return nil, cli.Usagef("give the document's file, or --group and what the task does")
	}
	doc := map[string]any{"group": f.group}
	labels, err := cli.ParsePairs(given.labels)
	if err != nil {
		return nil, cli.Usagef("--label: %w", err)
	}
	if len(labels) > 0 {
		doc["labels"] = labels
	}
	if given.payload != "" {
		if !json.Valid([]byte(given.payload)) {
			return nil, cli.Usagef("--payload: %q is not JSON", given.payload)
		}
		doc["payload"] = json.RawMessage(given.payload)
	}
	if given.webhook != "" {
		doc["webhook"] = given.webhook
	}
	if len(words) > 0 {
		doc["run"] = words
	}
	if err := given.apply(doc); err != nil {
		return nil, err
	}
	return json.Marshal(doc)
}

// awaitHolder waits until a node holds the task. After a timeout, the error starts with done and
// gives the reason.
func awaitHolder(ctx context.Context, cl *client.Client, t *client.Task, done string) (*client.Task, error) {
	for t.Status != "assigned" {
		last := t.Epoch
		for _, h := range t.Holders {
			last = max(last, h.Epoch)
		}
		next, err := cl.AwaitTask(ctx, t.Group, t.Task, last)
		if err != nil && !errors.Is(err, context.DeadlineExceeded) {
			return nil, err
		}
		if err == nil {
			t = next
		}
		if t.Status != "assigned" && (err != nil || ctx.Err() != nil) {
			why := ""
			if t.Why != "" {
				why = ": " + t.Why
			}
			return nil, cli.Exit(cli.ExitUnavailable, fmt.Errorf("%s, and nobody holds it yet%s (lockstep policy explain %s --group %s shows the reason for each node)", done, why, t.Task, t.Group))
		}
	}
	return t, nil
}

// acceptTimeout is how long a new holder has to accept or refuse its task.
const acceptTimeout = 3 * time.Second

// awaitAccepted waits a moment for a holder that accepts the task. If a node can't run it,
// the task moves on, so a refusal is final only if it lasts.
func awaitAccepted(ctx context.Context, cl *client.Client, t *client.Task) (*client.Task, error) {
	tick := time.NewTicker(100 * time.Millisecond)
	defer tick.Stop()
	limit := time.After(acceptTimeout)
	var refusal error
	for len(t.Run) > 0 || t.Webhook != "" {
		if ok, err := accepted(t); ok {
			return t, nil
		} else if err != nil {
			refusal = cli.Exit(cli.ExitRefused, err)
		}
		select {
		case <-tick.C:
		case <-limit:
			return t, refusal
		case <-ctx.Done():
			return t, refusal
		}
		next, err := cl.Task(ctx, t.Group, t.Task)
		if err != nil {
			return nil, cmp.Or(refusal, err)
		}
		if next.Epoch != t.Epoch {
			limit = time.After(acceptTimeout)
		}
		t = next
	}
	return t, nil
}

// accepted reports whether the holder has started the task, or why it can't. It returns neither
// while that is unknown.
func accepted(t *client.Task) (bool, error) {
	e := t.Execution
	if e == nil {
		return false, nil
	}
	switch phase := tasks.Phase(e.Phase); {
	case phase == tasks.PhaseRefused:
		return false, fmt.Errorf("the task is defined, but its holder %s refuses it: %s", t.Holder, e.Detail)
	case phase == tasks.PhaseRunning:
		return e.PID != 0, nil
	case phase == "", phase == tasks.PhasePaused, phase == tasks.PhaseStopping:
		return false, nil
	case len(t.Run) > 0 && strings.HasPrefix(e.Exit, tasks.NotStarted):
		return false, fmt.Errorf("the task is defined, but on its holder %s %s", t.Holder, e.Exit)
	}
	return true, nil
}
