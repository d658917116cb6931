package placement

import (
	"cmp"
	"fmt"
	"io"
	"maps"
	"slices"
	"strings"
	"time"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
)

func taskTable(w io.Writer, list []client.Task, now time.Time) error {
	columns := []string{"TASK", "GROUP", "HOLDER", "EPOCH", "SINCE", "REASON", "STATE"}
	if slices.ContainsFunc(list, func(t client.Task) bool { return t.Program != nil }) {
		columns = append(columns, "VERSION")
	}
	t := cli.NewTable(w, columns...).Prefer("TASK", "STATE", "GROUP", "HOLDER")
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
		cells := []any{task.Task, task.Group, strings.Join(holders, ", "), task.Epoch, since, task.Reason, taskState(task), taskVersion(task)}
		t.Add(cells[:len(columns)]...)
	}
	return t.Write(w)
}

// taskVersion names the version of a deployed task, and one that is coming or has failed.
func taskVersion(t *client.Task) string {
	r := t.Rollout
	if r == nil || r.Status == client.RolloutDone {
		return client.ShortVersion(t.Deployed)
	}
	other := "has failed"
	if r.Status == client.RolloutRunning {
		other = "is rolling out"
	}
	return fmt.Sprintf("%s (%s %s)", cmp.Or(client.ShortVersion(r.From), "none"), client.ShortVersion(r.To), other)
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
	if r := t.Rollout; r != nil && r.Status == client.RolloutFailed && r.To == t.Deployed && r.From == "" {
		state += ", runs nothing" // its first version has failed
	}
	if r := t.Rollout; r != nil && r.Down != "" && len(t.Holders) > 1 {
		state = "has holders that are down, " + state
	} else if r != nil && r.Down != "" {
		state = "down, " + state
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

func showTask(a *cli.App, form cli.Format, t *client.Task) error {
	return a.Show(form, t.Raw, func(w io.Writer) error { return taskSheet(w, t) })
}

// taskSheet prints the details of a task.
func taskSheet(w io.Writer, t *client.Task) error {
	head := &cli.Table{}
	head.Add("task", t.Task)
	head.Add("group", t.Group)
	if t.Kind == "application" {
		head.Add("does", taskDoes(t))
	}
	head.Add("state", taskState(t))
	addHolders(head, t)
	addDeployment(head, t)
	addChecks(head, t)
	if e := t.Execution; e != nil {
		if e.PID != 0 {
			head.Add("process", e.PID)
		}
		if e.Restarts > 0 {
			head.Add("restarts", e.Restarts)
		}
		if e.Exit != "" {
			head.Add("last end", e.Exit)
		}
		if !strings.Contains(taskState(t), e.Detail) {
			head.Add("detail", e.Detail)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(t.Labels)) {
		head.Add("label "+name, t.Labels[name])
	}
	if len(t.Payload) > 0 {
		head.Add("payload", cli.Cell(t.Payload))
	}
	if t.Kind == "verify" || t.Kind == "backup" {
		head.Add("schedule", cmp.Or(t.Schedule, "on request"))
	}
	if err := head.Write(w); err != nil {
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
	history := cli.NewTable(w, "EPOCH", "HOLDER", "SINCE", "REASON", "WHY")
	for _, h := range slices.Backward(t.History) {
		holder := orNobody(h.Holder)
		if h.Slot != "" {
			holder += " (" + h.Slot + ")"
		}
		history.Add(h.Epoch, holder, h.Since.UTC().Format(time.RFC3339), h.Reason, h.Why)
	}
	if err := history.Write(w); err != nil {
		return err
	}
	if strings.HasSuffix(t.History[len(t.History)-1].Why, "…") {
		fmt.Fprintf(w, "\nthe log keeps only the start of a long reason: lockstep policy explain %s --group %s shows each node's\n", cli.Plain(t.Task), cli.Plain(t.Group))
	}
	if !slices.Contains(t.Truncated, "history") {
		return nil
	}
	_, err := fmt.Fprintln(w, "\nthere may be earlier ones: --history shows all that were recorded")
	return err
}

// addHolders adds a line for each holder.
func addHolders(head *cli.Table, t *client.Task) {
	if len(t.Holders) == 0 && t.Holder != "" {
		head.Add("holder", fmt.Sprintf("%s, epoch %d", t.Holder, t.Epoch))
	}
	for _, h := range t.Holders {
		switch {
		case h.Holder == "":
			head.Add("holder", "nobody ("+h.Slot+")")
		case h.Execution != nil:
			head.Add("holder", fmt.Sprintf("%s, epoch %d (%s), %s", h.Holder, h.Epoch, h.Slot, h.Execution.Phase))
		default:
			head.Add("holder", fmt.Sprintf("%s, epoch %d (%s)", h.Holder, h.Epoch, h.Slot))
		}
	}
}

// addDeployment adds the version, the rollout and the command's identity. It only names variables,
// because their values may be passwords.
func addDeployment(head *cli.Table, t *client.Task) {
	if t.Deployed != "" {
		head.Add("version", client.ShortVersion(t.Deployed))
	}
	if r := t.Rollout; r != nil && r.Status != client.RolloutDone {
		head.Add("rollout", rolloutState(t))
		for _, line := range r.Output {
			head.Add("", "| "+line)
		}
		if r.Down != "" {
			head.Add("", "the former version doesn't stay up: "+r.Down)
		}
	}
	if t.Role != "" {
		head.Add("role", t.Role)
	}
	if len(t.Env) > 0 {
		head.Add("variables", strings.Join(slices.Sorted(maps.Keys(t.Env)), ", "))
	}
	for _, name := range slices.Sorted(maps.Keys(t.Secrets)) {
		head.Add("secret "+name, t.Secrets[name])
	}
}

// addChecks adds the settings that decide when a command has failed, and what follows.
func addChecks(head *cli.Table, t *client.Task) {
	d, _ := t.Definition() // t was decoded from the same document
	settings := flatten(d)
	for name := range strings.FieldsSeq(`health.http health.run health.interval health.timeout health.failures health.delay
		verify healthy_for healthy_within restart stop_timeout`) {
		if value := settings[name]; value != "" {
			head.Add(name, value)
		}
	}
}

func taskDoes(t *client.Task) string {
	switch {
	case len(t.Run) > 0:
		return "runs " + strings.Join(t.Run, " ")
	case t.Webhook != "":
		return "calls " + t.Webhook
	case t.Mirror != nil:
		return "mirrors its group: see lockstep mirror list"
	}
	return "nothing: the application watches"
}

func runSheet(w io.Writer, r *client.TaskRun) error {
	t := &cli.Table{}
	t.Add("task", r.Task)
	t.Add("group", r.Group)
	t.Add("node", r.Node)
	t.Add("status", r.Status)
	t.Add("started", r.Started.UTC().Format(time.RFC3339))
	if !r.Ended.IsZero() {
		t.Add("took", r.Ended.Sub(r.Started).Round(time.Millisecond))
	}
	if r.Detail != "" {
		t.Add("detail", r.Detail)
	}
	names, values := cli.Members(r.Result)
	for i, name := range names {
		t.Add(name, cli.Cell(values[i]))
	}
	return t.Write(w)
}

// runTable shows the last runs, the newest first.
func runTable(w io.Writer, runs []client.TaskRun) error {
	if len(runs) == 0 {
		return nil
	}
	fmt.Fprintln(w)
	t := cli.NewTable(w, "RUN", "NODE", "BY", "STARTED", "TOOK", "STATUS", "DETAIL").
		Prefer("RUN", "STATUS")
	for _, r := range runs {
		took := ""
		if !r.Ended.IsZero() {
			took = r.Ended.Sub(r.Started).Round(time.Millisecond).String()
		}
		t.Add(r.ID, r.Node, r.By, r.Started.UTC().Format(time.RFC3339), took, r.Status, r.Detail)
	}
	return t.Write(w)
}

func orNobody(node string) string { return cmp.Or(node, "nobody") }
