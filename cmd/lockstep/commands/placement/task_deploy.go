package placement

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"lockstep/cmd/lockstep/cli"
	"lockstep/router/client"
	"lockstep/router/tasks"
	"lockstep/router/tasks/programs"
)

// deployFlags are the flags that change the definition of a deployed task.
type deployFlags struct {
	identityFlags
	definition, run, health, verify    string
	healthyFor, healthyWithin, restart string
	unset                              []string
	args                               []string // nil unless the command line has --
}

func taskDeploy(a *cli.App) *cobra.Command {
	var (
		f     rolloutFlags
		given deployFlags
	)
	c := &cobra.Command{
		Use:   "deploy TASK FILE [--group GROUP] [-- ARGUMENT...]",
		Short: "Install or upgrade a task's program on the nodes",
		Long: `Store FILE in the task's group and run it. It is an executable, or a tar, tar.gz or zip
archive in which --run names the program. Holders get the new version one at a time. If it
doesn't stay healthy, the former version returns.

An upgrade keeps the settings that you leave out, from the last version that has passed. It
prints what it changes and keeps. Arguments after -- replace the former ones. --unset removes
a setting. With --definition, the file replaces all former settings, and other flags apply
on top of it.

` + rolloutExitCodes,
		Example: `  lockstep task deploy mailer ./mailer --group shop --role mailer -- --verbose
  lockstep task deploy mailer worker.tar.gz --group shop --run bin/start
  lockstep task deploy mailer ./mailer --env LEVEL=info --unset env.DEBUG`,
		Args: func(cmd *cobra.Command, args []string) error {
			if at := cmd.ArgsLenAtDash(); at != 2 && (at >= 0 || len(args) != 2) {
				return errors.New("give TASK and FILE, and put -- before the program's arguments")
			}
			return nil
		},
	}
	c.RunE = f.runs(a, func(ctx context.Context, cl *client.Client, args []string) error {
		for _, name := range []string{"group", "role", "run", "health", "verify", "healthy-for", "healthy-within", "restart", "definition"} {
			if flag := c.Flag(name); flag.Changed && flag.Value.String() == "" {
				return cli.Usagef("--%s is empty: leave it out to keep a setting, or remove that with --unset", name)
			}
		}
		if c.ArgsLenAtDash() >= 0 {
			given.args = append([]string{}, args[2:]...)
		}
		return deploy(ctx, a, cl, &f, &given, args[0], args[1])
	})
	f.add(c, "the task's `GROUP`; an upgrade doesn't need it")
	given.add(c)
	c.SetFlagErrorFunc(explainUnknownFlag)
	flags := c.Flags()
	flags.StringVar(&given.run, "run", "", "the `PATH` of the program in an archive, or the name that an executable gets")
	flags.StringVar(&given.health, "health", "", "a `URL` that answers with 2xx or 3xx while the program is healthy")
	flags.StringVar(&given.verify, "verify", "", "a `COMMAND` that must succeed after --healthy-for: words, or a JSON list")
	flags.StringVar(&given.healthyFor, "healthy-for", "", "the `TIME` for which it must stay healthy on each holder (default 10s)")
	flags.StringVar(&given.healthyWithin, "healthy-within", "", "the `TIME` that each holder has to pass, with the download (default 5m)")
	flags.StringVar(&given.restart, "restart", "", "`WHEN` a program that has ended starts again: always (the default), on-failure or never")
	flags.StringVar(&given.definition, "definition", "", "a YAML or JSON `FILE` with all settings, as for task apply")
	flags.StringSliceVar(&given.unset, "unset", nil, "remove a `SETTING`, such as role, health, args or env.DEBUG; repeat for more")
	return c
}

func deploy(ctx context.Context, a *cli.App, cl *client.Client, f *rolloutFlags, given *deployFlags, name, path string) error {
	if err := tasks.ValidName(name); err != nil {
		return cli.Usagef("%w", err)
	}
	file, err := openProgram(path)
	if err != nil {
		return err
	}
	defer file.Close()
	former, err := readFormer(ctx, cl, name)
	if err != nil {
		return err
	}
	var proven client.TaskDefinition
	if given.definition == "" {
		if proven, err = provenSettings(ctx, a, cl, former); err != nil {
			return err
		}
	}
	before := flatten(proven) // the flags change it
	d, err := given.base(a, former, proven, f.group)
	if err != nil {
		return err
	}
	if err := given.apply(a, d, file); err != nil {
		return err
	}
	if err := file.check(d); err != nil {
		return err
	}
	showChanges(a, former.definition, d)
	showKept(a, before, flatten(d))
	var sent atomic.Int64
	stop := a.LoggedProgress(func() string {
		return fmt.Sprintf("uploading %s: %s of %s", path, humanize.IBytes(uint64(sent.Load())), humanize.IBytes(uint64(file.size)))
	}, logTo(a))
	deployment, err := cl.Deploy(ctx, name, d, file, client.DeployOptions{
		TaskOptions: former.unchanged(), Archive: file.program.Archive, Progress: func(p client.FileProgress) { sent.Store(p.Bytes) },
	})
	if stop(); err != nil {
		return notBegun(ctx, name, err)
	}
	return f.follow(ctx, a, former, deployment)
}

// provenVersion returns the version that a task runs, or the one before if that has not passed. It is
// empty if none has.
func provenVersion(t *client.Task) string {
	if r := t.Rollout; r != nil && r.Status != client.RolloutDone && r.To == t.Deployed {
		return r.From
	}
	return t.Deployed
}

// provenSettings returns a copy of the settings that an upgrade may keep, or nil. Those of a version
// that has not passed may be the reason for that.
func provenSettings(ctx context.Context, a *cli.App, cl *client.Client, former *formerTask) (client.TaskDefinition, error) {
	t := former.task
	if t == nil {
		return nil, nil
	}
	r := t.Rollout
	if provenVersion(t) == t.Deployed {
		return t.Definition()
	}
	if r.From == "" {
		fmt.Fprintf(a.Err, "version %s has not passed, so none of its settings are kept: give all that you need\n", client.ShortVersion(r.To))
		return nil, nil
	}
	list, err := cl.TaskVersions(ctx, t.Group, t.Task)
	if err != nil {
		return nil, err
	}
	v, err := list.Find(r.From)
	if err != nil {
		return nil, fmt.Errorf("%w, whose settings would be kept: give all settings with --definition", err)
	}
	fmt.Fprintf(a.Err, "version %s has not passed yet, so the settings start from version %s\n", client.ShortVersion(r.To), client.ShortVersion(r.From))
	return v.Definition, nil
}

// base returns the definition that the flags change.
func (f *deployFlags) base(a *cli.App, former *formerTask, proven client.TaskDefinition, group string) (d client.TaskDefinition, err error) {
	if d = (client.TaskDefinition{}); f.definition != "" {
		doc, err := a.Document("", f.definition)
		if err != nil {
			return nil, err
		}
		if d, _, err = definitionIn(doc); err != nil {
			return nil, cli.Usagef("%s: %w", f.definition, err)
		}
	} else if proven != nil {
		d = proven
	}
	if d["group"] = cmp.Or(group, settingText(d["group"]), settingText(former.definition["group"])); d["group"] == "" {
		return nil, cli.Usagef("--group is missing: there is no such task yet, so name the group that it belongs to")
	}
	if former.task != nil && d["group"] != former.task.Group {
		return nil, fmt.Errorf("%s is a task of the group %s: names are unique in the cluster; choose another, or delete that one first", former.task.Task, former.task.Group)
	}
	return d, nil
}

// apply changes a definition as the flags say, and gives it the program.
func (f *deployFlags) apply(a *cli.App, d client.TaskDefinition, file *programFile) error {
	for _, path := range f.unset {
		if found, err := unset(d, path); err != nil {
			return err
		} else if !found { // no error, so that the command can be repeated
			fmt.Fprintf(a.Err, "lockstep: nothing to unset: the task has no %s\n", cli.Plain(path))
		}
	}
	if err := f.identityFlags.apply(d); err != nil {
		return err
	}
	for setting, value := range map[string]string{"healthy_for": f.healthyFor, "healthy_within": f.healthyWithin, "restart": f.restart} {
		if value != "" {
			d[setting] = value
		}
	}
	if f.health != "" {
		if w := tasks.ValidHealthURL(f.health); w != nil {
			return cli.Usagef("--health: %s", w.Detail)
		}
		section(d, "health")["http"] = f.health
		removeEntry(d, "health", "run")
	}
	if f.verify != "" {
		words, err := commandWords(f.verify)
		if err != nil {
			return cli.Usagef("--verify: %w", err)
		}
		d["verify"] = listOf(words)
	}
	return f.setCommand(d, file)
}

// setCommand sets run and program. The former path stays while it means the same, so that the name
// of the local file doesn't matter to an upgrade.
func (f *deployFlags) setCommand(d client.TaskDefinition, file *programFile) error {
	run, isList := d["run"].([]any)
	if !isList && d["run"] != nil {
		return cli.Usagef("%s: run is a list, such as [bin/start, --verbose]", f.definition)
	}
	path, isArchive := f.run, file.program.Archive != ""
	if len(run) > 0 {
		former, deployed := d["program"].(map[string]any)
		if path == "" && (f.definition != "" || deployed && (former["archive"] != nil) == isArchive) {
			path = settingText(run[0])
		}
		run = run[1:]
	}
	if path == "" && isArchive {
		return cli.Usagef("--run is missing: %s is an archive, so give the path of the program in it", file.Name())
	}
	// Only a file in an archive may really have such a name.
	if strings.ContainsAny(f.run, " \t") && (!isArchive || programs.Check(file, file.size, file.program.Archive, f.run) != nil) {
		return cli.Usagef("--run takes the path of one file, not a command line: put arguments after --, and an interpreter into the script's first line, such as #!/usr/bin/env python3")
	}
	if f.args != nil {
		run = listOf(f.args)
	}
	// The client refuses text that isn't UTF-8, so such bytes are replaced. Any name will do for a single file.
	fileName := string([]rune(filepath.Base(file.Name())))
	d["run"] = append([]any{cmp.Or(path, fileName)}, run...)
	program := map[string]any{"sha256": file.program.SHA256}
	if isArchive {
		program["archive"] = file.program.Archive
	}
	d["program"] = program
	return nil
}

// commandWords splits a command. No shell runs it, so quotes would be taken literally.
func commandWords(text string) (words []string, err error) {
	const asList = `write a JSON list, such as ["bin/check", "two words"]`
	switch {
	case strings.HasPrefix(text, "["):
		if json.Unmarshal([]byte(text), &words) != nil {
			return nil, errors.New(asList)
		}
		return words, nil
	case strings.ContainsAny(text, `"'`):
		return nil, errors.New("no shell reads these quotes: " + asList)
	case strings.ContainsAny(text, "&|;<>$`\n"):
		return nil, errors.New("no shell runs it, so &&, |, ;, > and $ don't work: put the commands into a script in the archive, and name that; to pass such characters as they are, " + asList)
	}
	return strings.Fields(text), nil
}

func listOf(words []string) []any {
	list := make([]any, len(words))
	for i, word := range words {
		list[i] = word
	}
	return list
}

// programFile is the local file of a deployment.
type programFile struct {
	*os.File
	program tasks.Program
	size    int64
}

func openProgram(path string) (*programFile, error) {
	switch info, err := os.Stat(path); {
	case err != nil:
		return nil, cli.Usagef("%w", err)
	case info.IsDir():
		return nil, cli.Usagef("%s is a folder: pack it first, as in: %s", path, cli.CommandLine("tar", "-czf", "program.tar.gz", "-C", path, "."))
	case !info.Mode().IsRegular() || info.Size() == 0:
		return nil, cli.Usagef("%s is empty or no regular file: give an executable or an archive", path)
	}
	file, err := os.Open(path)
	if err != nil {
		return nil, cli.Usagef("%w", err)
	}
	p := &programFile{File: file}
	if p.program.SHA256, p.size, err = client.HashProgram(file); err == nil {
		p.program.Archive, err = programs.Detect(file, p.size)
	}
	if err != nil {
		file.Close()
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	return p, nil
}

// check finds the reasons why no node could run the file. The node checks the definition itself.
func (p *programFile) check(d client.TaskDefinition) error {
	if d["webhook"] != nil {
		return cli.Usagef("the task calls a webhook, so it can't run a program too: add --unset webhook")
	}
	first := func(command any) string {
		if words, _ := command.([]any); len(words) > 0 {
			return settingText(words[0])
		}
		return ""
	}
	health, _ := d["health"].(map[string]any)
	if err := programs.Check(p, p.size, p.program.Archive, first(d["run"]), first(health["run"]), first(d["verify"])); err != nil {
		return fmt.Errorf("%s: %w", p.Name(), err)
	}
	return nil
}
