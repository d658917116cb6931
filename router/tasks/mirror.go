package tasks

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"time"
)

// maxMirrorTables is more than a schema can have, and maxMirrorText more than any name.
const maxMirrorTables, maxMirrorText = 4096, 255

// Mirror makes a task keep a copy of its group in PostgreSQL. The node runs it within its own process.
type Mirror struct {
	// Target names an address in the node's configuration. Schema is the group's name by default.
	Target string   `json:"target"`
	Schema string   `json:"schema,omitempty"`
	Tables []string `json:"tables,omitempty"`
	// RoundTimes and ReplaceNUL allow changes of values that PostgreSQL can't hold.
	RoundTimes bool `json:"round_times,omitzero"`
	ReplaceNUL bool `json:"replace_nul,omitzero"`
	Paused     bool `json:"paused,omitzero"`
	// Reload is the history of the group that may replace the target's rows after a restore or recovery.
	Reload string `json:"reload,omitempty"`
}

// TargetName is the form of a target's name. An address has another, so no password gets into the catalog.
var TargetName = regexp.MustCompile(`^[A-Za-z0-9][A-Za-z0-9_.-]{0,63}$`)

func (d *Definition) validMirror() *Wrong {
	m := d.Mirror
	switch {
	case m == nil:
		return nil
	case d.Run != nil || d.Webhook != "" || d.Program != nil:
		return wrong("/mirror", "give one of run, webhook and mirror")
	case d.Role == "":
		return wrong("/role", "a mirror needs a role: write reader, or a role of your own without row conditions")
	case !TargetName.MatchString(m.Target):
		return wrong("/mirror/target", "give the name of a target in the nodes' setting tasks.mirror_targets, not an address")
	case len(m.Schema) > maxMirrorText || len(m.Reload) > maxMirrorText || !plainText(m.Schema+m.Reload):
		return wrong("/mirror", "schema and reload are texts of at most %d bytes", maxMirrorText)
	case len(m.Tables) > maxMirrorTables || slices.ContainsFunc(m.Tables, func(t string) bool { return t == "" || len(t) > maxMirrorText || !plainText(t) }):
		return wrong("/mirror/tables", "give up to %d names of tables", maxMirrorTables)
	}
	return nil
}

func (r *Runner) refuseMirror(m *Mirror) error {
	if m != nil && !slices.Contains(r.cfg.MirrorTargets, m.Target) {
		return fmt.Errorf("this node's configuration has no target %q: add it to tasks.mirror_targets and restart the node", m.Target)
	}
	return nil
}

// startMirror runs a mirror like a command. Its context takes the place of signals.
func (r *Runner) startMirror(s *Start, p *process, out *stream, ended func(how string)) {
	r.mu.Lock()
	r.runs[s.Run] = p
	r.mu.Unlock()
	r.cfg.Log.Info("a task's command was started", "group", s.Held.Group, "task", s.Held.Task, "epoch", s.Held.Epoch, "reason", s.Held.Reason)
	go func() {
		r.send(func(now time.Time) { r.machine.Started(now, s.Run, 0) })
		err := errors.New("this node can't run mirrors")
		if r.cfg.Mirror != nil {
			err = r.cfg.Mirror(p.checks, &s.Held, s.Setup, out)
		}
		if err == nil || p.checks.Err() != nil {
			ended("")
		} else {
			ended(err.Error())
		}
	}()
}
