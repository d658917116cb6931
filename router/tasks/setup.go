package tasks

import (
	"cmp"
	"encoding/json/v2"
	"errors"
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"strings"
)

// ErrPending says that something is under way. Its source calls Runner.Wake when it has ended.
var ErrPending = errors.New("not ready yet")

// Setup is what a command needs besides its definition. Its checks get the same.
type Setup struct {
	Folder string // of a deployed program
	Token  string // for a task with a role
}

// Refuse returns an error if this node's settings don't let it run the task. They never change while
// it runs, so a node can say this before it gets the task.
func (r *Runner) Refuse(d *Definition) error {
	if len(d.Run) > 0 && len(r.cfg.Keeper) == 0 {
		return errors.New("this node runs within another program and can start no commands")
	}
	if err := cmp.Or(r.cfg.Allow.Refuse(d), r.refuseMirror(d.Mirror)); err != nil {
		return err
	}
	for _, variable := range sortedNames(d.Secrets) {
		if _, ok := r.cfg.Secrets[d.Secrets[variable]]; !ok {
			return fmt.Errorf("this node's configuration has no secret %q: add it to tasks.secrets and restart the node", d.Secrets[variable])
		}
	}
	return nil
}

// prepare gathers a task's setup. It asks for the token last, because a new role's token may end that
// of the version that still runs.
func (r *Runner) prepare(h *Held) (s Setup, err error) {
	d := h.Definition
	if err := r.Refuse(d); err != nil {
		return s, err
	}
	if d.Program != nil {
		if r.cfg.Program == nil {
			return s, errors.New("this node can't fetch deployed programs")
		}
		if s.Folder, err = r.cfg.Program(h); err != nil {
			return s, err
		}
		// The command runs in that folder, where a relative path would mean something else.
		if s.Folder, err = filepath.Abs(s.Folder); err != nil {
			return s, err
		}
	}
	if d.Role != "" {
		if r.cfg.Token == nil {
			return s, errors.New("this node can't issue tokens for tasks")
		}
		s.Token, err = r.cfg.Token(h)
	}
	return s, err
}

// command replaces a command's first word with the path of a file of the deployed program, or else with
// the configured path.
func (r *Runner) command(d *Definition, s Setup, words []string) ([]string, error) {
	path, err := r.cfg.Allow.Program(words[0])
	if d.mayContain(words[0]) {
		own := filepath.Join(s.Folder, filepath.FromSlash(words[0]))
		// If the file is missing and no listed command takes its place, the start says so.
		if info, missing := os.Stat(own); missing == nil && !info.IsDir() || err != nil || words[0] == d.Run[0] {
			path, err = own, nil
		}
	}
	if err != nil {
		return nil, err
	}
	return append([]string{path}, words[1:]...), nil
}

// environment returns the environment for the keepers of a task's command and of its checks.
func (r *Runner) environment(h *Held, s Setup) []string {
	d := h.Definition
	// Don't escape HTML: each escape takes six bytes, and a variable is limited to 128 KiB.
	labels, err := json.Marshal(d.Labels, json.Deterministic(true))
	if err != nil || d.Labels == nil {
		labels = []byte("{}")
	}
	told := map[string]string{
		"LOCKSTEP_TASK": SlotOf(h.Task), "LOCKSTEP_SLOT": h.Task, "LOCKSTEP_GROUP": h.Group,
		"LOCKSTEP_EPOCH": strconv.FormatUint(h.Epoch, 10), "LOCKSTEP_REASON": h.Reason,
		"LOCKSTEP_LABELS": string(labels), "LOCKSTEP_PAYLOAD": compact(d.Payload),
		"LOCKSTEP_SERVER": r.cfg.Server, "LOCKSTEP_NODE": r.cfg.Node,
	}
	optional := map[string]string{"LOCKSTEP_CACERT": r.cfg.CACert, "LOCKSTEP_TOKEN": s.Token, "PWD": s.Folder}
	if d.Role != "" {
		optional["LOCKSTEP_CERT"], optional["LOCKSTEP_KEY"] = r.cfg.Cert, r.cfg.Key
	}
	maps.DeleteFunc(optional, func(_, value string) bool { return value == "" })
	maps.Copy(told, optional)
	maps.Copy(told, d.Env)
	for variable, name := range d.Secrets {
		told[variable] = r.cfg.Secrets[name]
	}
	if d.Privileged() { // a plain task has no token, and may rely on the node's proxy
		bypassProxy(told, r.cfg.Server, os.Getenv)
	}
	env := inherited(os.Environ(), d.Program != nil)
	for _, name := range sortedNames(told) {
		pair := name + "=" + told[name]
		if !strings.HasPrefix(name, ownPrefix) {
			pair = forCommand + pair
		}
		env = append(env, pair)
	}
	return env
}

// inherited returns the node's variables that a command gets. The node's settings (addresses, tokens,
// secrets) are never among them.
func inherited(own []string, deployed bool) []string {
	return slices.DeleteFunc(own, func(pair string) bool {
		name, _, _ := strings.Cut(pair, "=")
		if runtime.GOOS == "windows" { // which ignores the case of names
			name = strings.ToUpper(name)
		}
		return strings.HasPrefix(name, ownPrefix) || deployed && isCredential(name)
	})
}

// isCredential reports whether a variable may have the node's credentials for backups or traces. A
// deployed program's libraries would use them unasked. A listed command gets them, because the node's
// owner chose both it and the environment.
func isCredential(name string) bool {
	return strings.HasPrefix(name, "AWS_") || strings.HasPrefix(name, "OTEL_") && strings.HasSuffix(name, "_HEADERS")
}

// maskOf returns the mask for the secrets and the token in a task's environment.
func (r *Runner) maskOf(d *Definition, s Setup) mask {
	secrets := []string{s.Token}
	for _, name := range d.Secrets {
		secrets = append(secrets, r.cfg.Secrets[name])
	}
	return newMask(secrets...)
}
