package main

import (
	"context"
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"lockstep/router/client"
)

// watchTime limits one long poll for the next assignment.
const watchTime = 20 * time.Second

func taskCommand(a *app) *cobra.Command {
	return a.parentCommand("task", "Define tasks and show their holders",
		taskList(a), taskGet(a), taskApply(a), taskDelete(a), taskWatch(a), taskRelease(a), taskRun(a), taskLogs(a))
}

// taskFlags are shared by the task commands.
type taskFlags struct {
	conn  connection
	form  format
	group string
}

func (f *taskFlags) add(cmd *cobra.Command, group string) {
	f.conn.flags(cmd)
	f.form.flag(cmd)
	cmd.Flags().StringVar(&f.group, "group", "", group)
}

const groupUsage = "the `GROUP`, for a push task or one that every group has (primary, verify, backup)"

func taskList(a *app) *cobra.Command {
	var f taskFlags
	c := &cobra.Command{
		Use:   "list",
		Short: "List tasks with their holders and states",
		Args:  cobra.NoArgs,
		RunE: a.withClient(&f.conn, "asking who holds which task", func(ctx context.Context, cl *client.Client, _ []string) error {
			list, raw, err := cl.Tasks(ctx, f.group)
			if err != nil {
				return err
			}
			return a.show(f.form, raw, func(w io.Writer) error { return taskTable(w, list, time.Now()) })
		}),
	}
	f.add(c, "of this `GROUP` only")
	return c
}

func taskTable(w io.Writer, list []client.Task, now time.Time) error {
	t := newTable(w, "TASK", "GROUP", "HOLDER", "EPOCH", "SINCE", "REASON", "STATE")
	for i := range list {
		task := &list[i]
		holders := []string{task.Holder}
		if len(task.Holders) > 0 {
			holders = nil
			for _, h := range task.Holders {
				if h.Holder != "" {
					holders = append(holders, h.Holder)
				}
			}
		}
		since := ""
		if !task.Since.IsZero() {
			since = ago(now.Sub(task.Since))
		}
		t.add(task.Task, task.Group, strings.Join(holders, ", "), task.Epoch, since, task.Reason, taskState(task))
	}
	return t.write(w)
}

// taskState is a task's state in a few words.
func taskState(t *client.Task) string {
	state := t.Status
	if e := t.Execution; e != nil && e.Phase != "watched" {
		state = e.Phase
		switch {
		case e.Health == "unhealthy":
			state += ", unhealthy"
		case (e.Phase == "waiting" || e.Phase == "finished") && e.Exit != "":
			state += ", " + e.Exit
		case (e.Phase == "waiting" || e.Phase == "refused") && e.Detail != "": // a push has no exit
			state += ": " + e.Detail
		}
	}
	if t.Status == "unassigned" && t.Why != "" {
		state += ": " + t.Why
	}
	if t.Stale {
		state += " (as last known: no majority answers)"
	}
	return state
}

// ago formats a duration in its largest unit.
func ago(d time.Duration) string {
	switch {
	case d < time.Minute:
		return fmt.Sprintf("%d s", max(int(d.Seconds()), 0))
	case d < time.Hour:
		return fmt.Sprintf("%d min", int(d.Minutes()))
	case d < 48*time.Hour:
		return fmt.Sprintf("%d h", int(d.Hours()))
	}
	return fmt.Sprintf("%d days", int(d.Hours()/24))
}

func showTask(a *app, form format, t *client.Task) error {
	return a.show(form, t.Raw, func(w io.Writer) error { return taskSheet(w, t) })
}

// taskSheet prints the details of a task.
func taskSheet(w io.Writer, t *client.Task) error {
	head := &table{}
	head.add("task", t.Task)
	head.add("group", t.Group)
	if t.Kind == "application" {
		head.add("does", taskDoes(t))
	}
	head.add("state", taskState(t))
	addHolders(head, t)
	if e := t.Execution; e != nil {
		if e.PID != 0 {
			head.add("process", e.PID)
		}
		if e.Restarts > 0 {
			head.add("restarts", e.Restarts)
		}
		if e.Exit != "" {
			head.add("last end", e.Exit)
		}
		if !strings.Contains(taskState(t), e.Detail) {
			head.add("detail", e.Detail)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(t.Labels)) {
		head.add("label "+name, t.Labels[name])
	}
	if len(t.Payload) > 0 {
		head.add("payload", cell(t.Payload))
	}
	if t.Kind == "verify" || t.Kind == "backup" {
		schedule := t.Schedule
		if schedule == "" {
			schedule = "on request"
		}
		head.add("schedule", schedule)
	}
	if err := head.write(w); err != nil {
		return err
	}
	if err := runTable(w, t.Runs); err != nil {
		return err
	}
	if slices.Contains(t.Truncated, "runs") {
		fmt.Fprintln(w, "\nearlier runs are not kept")
	}
	if len(t.History) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	history := newTable(w, "EPOCH", "HOLDER", "SINCE", "REASON", "WHY")
	for i := len(t.History) - 1; i >= 0; i-- {
		h := t.History[i]
		holder := orNobody(h.Holder)
		if h.Slot != "" {
			holder += " (" + h.Slot + ")"
		}
		history.add(h.Epoch, holder, h.Since.UTC().Format(time.RFC3339), h.Reason, h.Why)
	}
	if err := history.write(w); err != nil || !slices.Contains(t.Truncated, "history") {
		return err
	}
	_, err := fmt.Fprintln(w, "\nthere may be earlier ones: --history shows all that were recorded")
	return err
}

// addHolders adds a line for each holder.
func addHolders(head *table, t *client.Task) {
	if len(t.Holders) == 0 && t.Holder != "" {
		head.add("holder", fmt.Sprintf("%s, epoch %d", t.Holder, t.Epoch))
	}
	for _, h := range t.Holders {
		switch {
		case h.Holder == "":
			head.add("holder", "nobody ("+h.Slot+")")
		case h.Execution != nil:
			head.add("holder", fmt.Sprintf("%s, epoch %d (%s), %s", h.Holder, h.Epoch, h.Slot, h.Execution.Phase))
		default:
			head.add("holder", fmt.Sprintf("%s, epoch %d (%s)", h.Holder, h.Epoch, h.Slot))
		}
	}
}

func taskDoes(t *client.Task) string {
	switch {
	case len(t.Run) > 0:
		return "runs " + strings.Join(t.Run, " ")
	case t.Webhook != "":
		return "calls " + t.Webhook
	}
	return "nothing: the application watches"
}

func taskApply(a *app) *cobra.Command {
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
(lockstep task watch, or Hold in the Go client).`,
		Example: `  lockstep task apply close --group bank --label team=ops -- close-of-day --verbose
  lockstep task apply close close.yaml --wait`,
		Args: cobra.MinimumNArgs(1),
	}
	c.RunE = a.withClient(&f.conn, "defining the task", func(ctx context.Context, cl *client.Client, args []string) error {
		doc, err := readTaskDocument(a, c, &f, &given, args)
		if err != nil {
			return err
		}
		t, _, err := cl.PutTask(ctx, args[0], doc, client.TaskOptions{IfMatch: ifMatch})
		if err == nil && wait {
			t, err = awaitHolder(ctx, cl, t, "the task is defined")
		}
		if err == nil && wait {
			t, err = awaitAccepted(ctx, cl, t)
		}
		if err != nil {
			return err
		}
		return showTask(a, f.form, t)
	})
	f.add(c, "the task's `GROUP`, if no file is given")
	c.Flags().StringSliceVar(&given.labels, "label", nil, "a label, `NAME=VALUE`; repeat for more")
	c.Flags().StringVar(&given.payload, "payload", "", "the application's own `JSON`")
	c.Flags().StringVar(&given.webhook, "webhook", "", "the `URL` that the holder calls")
	c.Flags().StringVar(&ifMatch, "if-match", "", "only if the task's current version has this `ETAG`")
	c.Flags().BoolVar(&wait, "wait", false, "wait until a node holds it")
	return c
}

// taskDocument holds the flags that define a task.
type taskDocument struct {
	labels           []string
	payload, webhook string
}

// readTaskDocument reads the document of a task from a file, or builds it from flags.
func readTaskDocument(a *app, cmd *cobra.Command, f *taskFlags, given *taskDocument, args []string) ([]byte, error) {
	var words, file []string
	if at := cmd.ArgsLenAtDash(); at == 0 {
		return nil, usagef("give the task's name before --")
	} else if at > 0 {
		words, file = args[at:], args[1:at]
	} else {
		file = args[1:]
	}
	if len(file) > 1 {
		return nil, usagef("%q: put -- before a command and its arguments", file[1])
	}
	if len(file) == 1 {
		if f.group != "" || given.payload != "" || given.webhook != "" || len(given.labels) > 0 || len(words) > 0 {
			return nil, usagef("give a file or the flags, not both")
		}
		return a.document("", file[0])
	}
	if f.group == "" {
		return nil, usagef("give the document's file, or --group and what the task does")
	}
	doc := map[string]any{"group": f.group}
	labels, err := parsePairs(given.labels)
	if err != nil {
		return nil, usagef("--label: %w", err)
	}
	if len(labels) > 0 {
		doc["labels"] = labels
	}
	if given.payload != "" {
		if !json.Valid([]byte(given.payload)) {
			return nil, usagef("--payload: %q is not JSON", given.payload)
		}
		doc["payload"] = json.RawMessage(given.payload)
	}
	if given.webhook != "" {
		doc["webhook"] = given.webhook
	}
	if len(words) > 0 {
		doc["run"] = words
	}
	return json.Marshal(doc)
}

func taskDelete(a *app) *cobra.Command {
	var (
		conn    connection
		ifMatch string
	)
	c := &cobra.Command{
		Use:   "delete TASK",
		Short: "Delete a task and stop it on its holder",
		Args:  cobra.ExactArgs(1),
		RunE: a.withClient(&conn, "deleting the task", func(ctx context.Context, cl *client.Client, args []string) error {
			err := cl.DeleteTask(ctx, args[0], client.TaskOptions{IfMatch: ifMatch})
			if client.HasCode(err, "not_found") {
				return a.nothingToDo(err)
			}
			if err != nil {
				return err
			}
			_, err = fmt.Fprintf(a.out, "task %s was deleted\n", plain(args[0]))
			return err
		}),
	}
	conn.flags(c)
	c.Flags().StringVar(&ifMatch, "if-match", "", "only if its current version has this `ETAG`")
	a.destroys(c, &conn, func(ctx context.Context, cl *client.Client, args []string) *destruction {
		if _, err := cl.Task(ctx, "", args[0]); err != nil {
			return nil
		}
		// The document itself may hold secrets, and standard error goes into logs.
		return &destruction{does: "deletes the task " + plain(args[0]), name: args[0], back: "To get it back, define it again: lockstep task apply"}
	})
	return c
}

func taskWatch(a *app) *cobra.Command {
	var f taskFlags
	c := &cobra.Command{
		Use:   "watch TASK",
		Short: "Print each new assignment until interrupted",
		Args:  cobra.ExactArgs(1),
		RunE: a.runs(func(cmd *cobra.Command, args []string) error {
			cl, err := f.conn.client()
			if err != nil {
				return err
			}
			defer cl.Close()
			ctx, cancel := untilSignal(cmd.Context())
			defer cancel()
			return watchTask(ctx, a, cl, &f, args[0])
		}),
	}
	f.add(c, groupUsage)
	return c
}

func watchTask(ctx context.Context, a *app, cl *client.Client, f *taskFlags, name string) error {
	t, err := cl.Task(ctx, f.group, name)
	lastEpoch := uint64(0)
	for {
		if err != nil {
			if ctx.Err() != nil {
				return nil
			}
			return err
		}
		if lastEpoch == 0 && len(t.History) > 1 {
			lastEpoch = t.History[len(t.History)-1].Epoch - 1 // start with the current assignment
		}
		for _, h := range t.History {
			if h.Epoch <= lastEpoch {
				continue
			}
			lastEpoch = h.Epoch
			if err := showAssignment(a, f.form, h); err != nil {
				return err
			}
		}
		pollCtx, done := context.WithTimeout(ctx, watchTime)
		t, err = cl.AwaitTask(pollCtx, f.group, name, lastEpoch)
		done()
	}
}

func showAssignment(a *app, form format, h client.TaskAssignment) error {
	return a.showValue(form, h, func(w io.Writer) error {
		holder := orNobody(h.Holder)
		_, err := fmt.Fprintf(w, "%s  epoch %d  %s  %s  %s\n", h.Since.UTC().Format(time.RFC3339), h.Epoch, plain(holder), h.Reason, plain(h.Why))
		return err
	})
}

func taskRelease(a *app) *cobra.Command {
	var (
		f     taskFlags
		epoch uint64
		wait  bool
	)
	c := &cobra.Command{
		Use:   "release TASK",
		Short: "Release a task so that it is reassigned",
		Args:  cobra.ExactArgs(1),
		RunE: a.withClient(&f.conn, "releasing the task", func(ctx context.Context, cl *client.Client, args []string) error {
			if epoch == 0 {
				t, err := cl.Task(ctx, f.group, args[0])
				if err != nil {
					return err
				}
				if t.Holder == "" {
					return showTask(a, f.form, t)
				}
				epoch = t.Epoch
			}
			t, err := cl.ReleaseTask(ctx, f.group, args[0], epoch)
			for err == nil && wait && t.Status != "assigned" {
				t, err = cl.AwaitTask(ctx, f.group, args[0], t.Epoch)
				if err == nil && ctx.Err() != nil {
					return exit(exitUnavailable, fmt.Errorf("the task was released, but nobody holds it yet: lockstep task get %s --group %s", args[0], t.Group))
				}
			}
			if err != nil {
				return err
			}
			return showTask(a, f.form, t)
		}),
	}
	f.add(c, groupUsage)
	c.Flags().Uint64Var(&epoch, "epoch", 0, "only if it is held under this `EPOCH` (default: any epoch)")
	c.Flags().BoolVar(&wait, "wait", false, "wait until a node holds it again")
	return c
}

func taskLogs(a *app) *cobra.Command {
	var f taskFlags
	c := &cobra.Command{
		Use:   "logs TASK",
		Short: "Show the recent output of a task's command",
		Long:  "Show the recent output of a task's command on its current or last holder.\nIf it has several holders, use TASK#2, TASK#3 and so on for the others.",
		Args:  cobra.ExactArgs(1),
		RunE: a.withClient(&f.conn, "asking the holder", func(ctx context.Context, cl *client.Client, args []string) error {
			logs, err := cl.TaskLogs(ctx, f.group, args[0])
			if err != nil {
				return err
			}
			return a.show(f.form, logs.Raw, func(w io.Writer) error {
				for _, l := range logs.Lines {
					if _, err := fmt.Fprintf(w, "%s  %s\n", l.Time.UTC().Format("15:04:05.000"), plain(l.Text)); err != nil {
						return err
					}
				}
				return nil
			})
		}),
	}
	f.add(c, groupUsage)
	return c
}
