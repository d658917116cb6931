//go:build releases && unix

package main

import (
	"flag"
	"fmt"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"github.com/rogpeppe/go-internal/testscript"

	"lockstep/cmd/lockstep/dev"
	"lockstep/engine"
	"lockstep/router/testkit/postgres"
	"lockstep/txlog/testkit/wait"
)

var releasedProgram = flag.String("release", "", "the last released `program` in bin/earlier")

// offlineCommands send nothing to a cluster, and neither do their subcommands. debug level uses
// only the debugging port of a node on its own machine.
var offlineCommands = []string{
	"backup key", "cert", "completion", "context", "debug level", "dev", "group for", "help", "init", "policy check",
	"policy test", "schema diff", "schema editor", "schema fmt", "schema test", "serve", "version",
}

// The last released command line works against a cluster in the newest format. make released-commands runs this test.
//
// The scripts have these commands of their own:
//
//	cluster FLAG…       starts lockstep dev of this version
//	old PATTERN ARG…    runs the released program; its output must match
//	await PATTERN ARG…  repeats a command of this version until its output matches
//	crash NODE…         kills nodes
func TestReleasedCommandsWork(t *testing.T) {
	scripts, err := filepath.Glob("testdata/released/*.txtar")
	if err != nil || *releasedProgram == "" {
		t.Fatalf("give -release, or run make released-commands (%v)", err)
	}
	root, err := filepath.Abs(project)
	if err != nil {
		t.Fatal(err)
	}
	r := &release{program: filepath.Join(root, "bin/earlier", *releasedProgram)}
	r.findCommands(t)
	r.checkCoverage(t, scripts)
	for _, script := range scripts {
		t.Run(filepath.Base(script), func(t *testing.T) {
			t.Parallel()
			r.runScript(t, script)
		})
	}
}

// release is a released command line.
type release struct {
	program  string
	commands []string // without those that only have subcommands
}

// listedCommand matches a subcommand in the part of a help text between the usage and the flags.
var listedCommand = regexp.MustCompile(`(?m)^  ([a-z-]+) +[A-Z]`)

func (r *release) findCommands(t *testing.T, path ...string) {
	name := strings.Join(path, " ")
	if slices.Contains(offlineCommands, name) {
		return
	}
	help, err := exec.Command(r.program, slices.Concat(path, []string{"--help"})...).Output()
	if err != nil {
		t.Fatalf("%s %s --help: %v", r.program, name, err)
	}
	_, list, _ := strings.Cut(string(help), "\nUsage:")
	list, _, _ = strings.Cut(list, "\nFlags:")
	if !strings.Contains(list, "[command]") {
		r.commands = append(r.commands, name)
		return
	}
	for _, found := range listedCommand.FindAllStringSubmatch(list, -1) {
		r.findCommands(t, slices.Concat(path, found[1:])...)
	}
}

func (r *release) checkCoverage(t *testing.T, scripts []string) {
	if !slices.Contains(r.commands, "replay export") {
		t.Fatalf("the help texts were misread; they list %q", r.commands)
	}
	var all []byte
	for _, script := range scripts {
		all = append(all, readFile(t, script)...)
	}
	for _, name := range r.commands {
		if !regexp.MustCompile(`\bold '[^']*' ` + name + `\s`).Match(all) {
			t.Errorf("no script runs lockstep %s: add it to testdata/released, or to offlineCommands", name)
		}
	}
}

func (r *release) runScript(t *testing.T, script string) {
	s := &releasedScript{release: r, t: t}
	if strings.Contains(string(readFile(t, script)), "$POSTGRES") {
		s.postgres = postgres.ForTest(t).URL("postgres", "postgres")
	}
	testscript.Run(t, testscript.Params{
		Files:               []string{script},
		RequireExplicitExec: true,
		ContinueOnError:     true,
		Cmds: map[string]func(*testscript.TestScript, bool, []string){
			"cluster": s.startCluster, "old": s.runOld, "await": s.await, "crash": s.crash,
		},
		Setup: func(e *testscript.Env) error {
			e.Setenv("HOME", e.WorkDir)
			e.Setenv("POSTGRES", s.postgres)
			e.Setenv("FORMAT", fmt.Sprint(engine.NewestFormat))
			return nil
		},
	})
}

// releasedScript is one run of a script.
type releasedScript struct {
	*release
	t        *testing.T
	postgres string // a URL, if the script needs one
	cluster  dev.Info
}

func (s *releasedScript) startCluster(ts *testscript.TestScript, _ bool, flags []string) {
	env := []string{"LOCKSTEP_RAFT_PROFILE=wan", "LOCKSTEP_BACKUP_CLUSTER=never", "LOCKSTEP_BACKUP_DIR=" + ts.MkAbs("backups")} // a busy machine must cause no elections
	if s.postgres != "" {
		env = append(env, "LOCKSTEP_TASKS_MIRROR_TARGETS=warehouse="+s.postgres)
	}
	data := s.t.TempDir()
	_, s.cluster = startDevWith(s.t, env, append(flags, "--data", data, "--port", fmt.Sprint(freePort(s.t, 6)))...)
	ts.Setenv("LOCKSTEP_SERVER", addresses(s.cluster))
	for _, n := range s.cluster.Nodes {
		ts.Setenv(strings.ToUpper(n.Name), n.HTTP)
	}
}

// runOld also puts the pattern's first group, if it has one, into $FOUND.
func (s *releasedScript) runOld(ts *testscript.TestScript, fails bool, args []string) {
	pattern, args := regexp.MustCompile(args[0]), args[1:]
	err := ts.Exec(s.program, args...)
	if failed := err != nil; failed != fails {
		ts.Fatalf("the command ended with %v", err)
	}
	found := pattern.FindStringSubmatch(printed(ts))
	if found == nil {
		ts.Fatalf("the output doesn't match %s", pattern)
	}
	if len(found) > 1 {
		ts.Setenv("FOUND", found[1])
	}
}

func printed(ts *testscript.TestScript) string { return ts.ReadFile("stdout") + ts.ReadFile("stderr") }

func (s *releasedScript) await(ts *testscript.TestScript, _ bool, args []string) {
	pattern := regexp.MustCompile(args[0])
	wait.Until(s.t, strings.Join(args, " "), func() (string, bool) {
		_, out, errs := outcome(s.t, slices.Concat(args[1:], []string{"--server", ts.Getenv("LOCKSTEP_SERVER")})...)
		return out + errs, pattern.MatchString(out + errs)
	})
}

func (s *releasedScript) crash(_ *testscript.TestScript, _ bool, names []string) {
	for _, n := range s.cluster.Nodes {
		if slices.Contains(names, n.Name) {
			kill(s.t, n.PID)
			gone(s.t, n.PID)
		}
	}
}
