package placement

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/engine/schema/tree"
	"lockstep/router/client"
)

// identityFlags set what a task's command finds in its environment.
type identityFlags struct {
	role         string
	env, secrets []string
}

func (f *identityFlags) add(cmd *cobra.Command) {
	cmd.Flags().StringVar(&f.role, "role", "", "the `ROLE` of the token that the command gets")
	cmd.Flags().StringArrayVar(&f.env, "env", nil, "set a variable, `VARIABLE=VALUE`; repeat for more")
	cmd.Flags().StringArrayVar(&f.secrets, "secret", nil, "set a variable to a secret of the node's configuration, `VARIABLE=NAME`; repeat for more")
}

func (f *identityFlags) given() bool { return f.role != "" || len(f.env) > 0 || len(f.secrets) > 0 }

// apply adds the flags to a definition. It keeps the variables that they don't name.
func (f *identityFlags) apply(d client.TaskDefinition) error {
	if f.role != "" {
		d["role"] = f.role
	}
	seen := map[string]bool{}
	for _, kind := range []struct {
		setting, other, usage string
		pairs                 []string
	}{{"env", "secrets", "--env: write VARIABLE=VALUE", f.env}, {"secrets", "env", "--secret: write VARIABLE=NAME", f.secrets}} {
		for _, pair := range kind.pairs {
			name, value, ok := strings.Cut(pair, "=")
			if !ok || name == "" {
				return cli.Usagef("%s", kind.usage) // without the text, which may be a password
			}
			if seen[name] {
				return cli.Usagef("the variable %s is set twice", name)
			}
			seen[name] = true
			section(d, kind.setting)[name] = value
			removeEntry(d, kind.other, name)
		}
	}
	return nil
}

// section returns a setting that is an object, and adds it if it is missing.
func section(d client.TaskDefinition, name string) map[string]any {
	members, ok := d[name].(map[string]any)
	if !ok {
		members = map[string]any{}
		d[name] = members
	}
	return members
}

// removeEntry removes a member of a setting, and the setting with its last member.
func removeEntry(d client.TaskDefinition, setting, name string) {
	if members, ok := d[setting].(map[string]any); ok {
		if delete(members, name); len(members) == 0 {
			delete(d, setting)
		}
	}
}

// The settings that --unset can remove. Those in sections have members, such as env.DEBUG.
var (
	sections  = []string{"env", "secrets", "labels", "health"}
	removable = slices.Concat([]string{"args", "role", "verify", "healthy_for", "healthy_within", "restart", "stop_timeout", "payload", "webhook"}, sections)
)

// unset removes a setting or one of its members, and reports whether it was there.
func unset(d client.TaskDefinition, path string) (found bool, err error) {
	setting, name, inner := strings.Cut(path, ".")
	switch {
	case !slices.Contains(removable, setting) || inner && (name == "" || !slices.Contains(sections, setting)):
		return false, cli.Usagef("--unset %q: name one of %s, or a member such as env.DEBUG", path, strings.Join(removable, ", "))
	case inner:
		members, _ := d[setting].(map[string]any)
		_, found = members[name]
		removeEntry(d, setting, name)
	case setting == "args":
		if run, _ := d["run"].([]any); len(run) > 1 {
			d["run"], found = run[:1], true
		}
	default:
		_, found = d[setting]
		delete(d, setting)
	}
	return found, nil
}

// definitionIn reads a definition, or the output of task get, in YAML or JSON. described reports the latter,
// or a file of cluster export with hidden values.
func definitionIn(doc []byte) (d client.TaskDefinition, described bool, err error) {
	if !json.Valid(doc) {
		converted, p := tree.YAMLToJSON(doc, tree.Limits{Bytes: 1 << 20, Depth: 128, Nodes: 100_000})
		if p != nil {
			return nil, false, p.Err()
		}
		doc = converted
	}
	if json.Unmarshal(doc, &d) != nil || d == nil {
		return nil, false, fmt.Errorf("a definition is an object, such as {group: shop, role: mailer}")
	}
	if described = d["task"] != nil && d["kind"] != nil && d["status"] != nil; described {
		d, err = (&client.Task{Raw: doc}).Definition()
		env, _ := d["env"].(map[string]any)
		for _, name := range slices.Sorted(maps.Keys(env)) {
			if env[name] == "(hidden)" {
				return nil, true, fmt.Errorf("env.%s is (hidden): write its value, or get the task with an admin's token", name)
			}
		}
	}
	if bytes.Contains(doc, []byte(`"(hidden)"`)) || bytes.Contains(doc, []byte(`/(hidden)"`)) {
		return nil, true, errors.New("a value is (hidden): write it, or use lockstep apply, which keeps the cluster's value")
	}
	return d, described, err
}

// changes describes how two definitions differ, one line for each setting.
func changes(before, after client.TaskDefinition) (lines []string) {
	old, now := flatten(before), flatten(after)
	all := maps.Clone(old)
	maps.Copy(all, now)
	for _, name := range slices.Sorted(maps.Keys(all)) {
		from, had := old[name]
		to, has := now[name]
		// These may have passwords, and standard error goes into logs.
		hidden := name == "payload" || name == "webhook" || strings.HasPrefix(name, "env.")
		mark, detail := "~", from+" -> "+to
		switch {
		case had && has && from == to:
			continue
		case !had:
			mark, detail = "+", to
		case !has:
			mark, detail = "-", from
		}
		if hidden {
			lines = append(lines, mark+" "+name)
		} else {
			lines = append(lines, mark+" "+name+": "+detail)
		}
	}
	return lines
}

// flatten returns the text of each setting. Members of sections are settings of their own.
func flatten(d client.TaskDefinition) map[string]string {
	flat := map[string]string{}
	for setting, value := range d {
		members, isObject := value.(map[string]any)
		switch {
		case isObject && setting == "program":
			flat[setting] = strings.TrimSpace(client.ShortVersion(settingText(members["sha256"])) + " " + settingText(members["archive"]))
		case isObject && slices.Contains(sections, setting):
			for name, member := range members {
				flat[setting+"."+name] = settingText(member)
			}
		default:
			flat[setting] = settingText(value)
		}
	}
	return flat
}

func settingText(value any) string {
	switch value := value.(type) {
	case nil:
		return ""
	case string:
		return value
	case []any:
		words := make([]string, len(value))
		for i, word := range value {
			words[i] = settingText(word)
		}
		return cli.CommandLine(words...)
	}
	text, _ := json.Marshal(value) // it was decoded from JSON
	return string(text)
}

// showChanges prints what a new definition changes.
func showChanges(a *cli.App, before, after client.TaskDefinition) {
	for _, line := range changes(before, after) {
		fmt.Fprintln(a.Err, cli.Plain(line))
	}
}

// showWarnings prints what the node has said about a new definition.
func showWarnings(a *cli.App, t *client.Task) {
	for _, warning := range t.Warnings {
		fmt.Fprintln(a.Err, "lockstep: warning:", cli.Plain(warning))
	}
}

// showKept names the settings that two flattened definitions share.
func showKept(a *cli.App, before, after map[string]string) {
	kept := slices.DeleteFunc(slices.Sorted(maps.Keys(before)), func(name string) bool {
		value, has := after[name]
		return !has || value != before[name] || name == "group"
	})
	if len(kept) > 0 {
		fmt.Fprintln(a.Err, cli.Plain("= kept: "+strings.Join(kept, ", ")))
	}
}
