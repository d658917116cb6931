package main

import (
	"bytes"
	"errors"
	"fmt"
	"io"
	"maps"
	"net"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"syscall"
	"testing"

	"go.yaml.in/yaml/v3"

	"lockstep/bench/wire"
	"lockstep/router/testkit/s3store"
	"lockstep/txlog/testkit/wait"
)

// These tests run the commands of the shipped files without a container engine. Each container has its own
// network, host name and read-only root, and runs as the image's user.

const imageUser = 65532

// container is what the files say about one.
type container struct {
	names  []string // by which others find it
	args   []string
	env    []string
	mounts map[string]string // by the path inside; ":ro" follows a source that is read-only

	host int
	*process
}

// containerEngine runs containers.
type containerEngine struct {
	t       *testing.T
	net     *wire.Net
	dir     string
	used    int // hosts of the network
	running map[string]*container
}

func newContainerEngine(t *testing.T, programs ...string) *containerEngine {
	for _, program := range append(programs, "unshare", "chroot") {
		if _, err := exec.LookPath(program); err != nil {
			t.Skipf("SKIPPED: the files for containers, because %s is not installed (conda-forge has docker-compose and kubernetes-client)", program)
		}
	}
	if out, err := exec.Command("unshare", "--mount", "--uts", "chroot", fmt.Sprintf("--userspec=%d:%[1]d", imageUser), "/", "true").CombinedOutput(); err != nil {
		t.Skipf("SKIPPED: the files for containers, because only root can make their namespaces: %s", out)
	}
	network, err := wire.Open(8, 1)
	if errors.Is(err, wire.ErrUnavailable) {
		t.Skipf("SKIPPED: the files for containers: %v", err)
	}
	e := &containerEngine{t: t, net: network, dir: t.TempDir(), used: 1, running: map[string]*container{}}
	e.check(err)
	t.Cleanup(func() { _ = network.Close() })
	e.check(os.WriteFile(filepath.Join(e.dir, "hosts"), nil, 0o644))
	return e
}

func (e *containerEngine) check(err error) {
	e.t.Helper()
	if err != nil {
		e.t.Fatal(err)
	}
}

// volume returns a folder, which is created if necessary.
func (e *containerEngine) volume(name string, owner int) string {
	dir := filepath.Join(e.dir, name)
	if err := os.Mkdir(dir, 0o755); !errors.Is(err, os.ErrExist) {
		e.check(errors.Join(err, os.Chown(dir, owner, owner)))
	}
	return dir
}

// output runs a command in a host's network. The tools get one without any server.
func (e *containerEngine) output(host int, cmd *exec.Cmd) (string, error) {
	var out, errs bytes.Buffer
	cmd.Stdout, cmd.Stderr = &out, &errs
	if err := e.net.Within(host, cmd.Run); err != nil {
		return "", fmt.Errorf("%s: %w: %s%s", cmd.Args[max(0, len(cmd.Args)-6):], err, &out, &errs)
	}
	return out.String(), nil
}

func (e *containerEngine) tool(env []string, line ...string) string {
	e.t.Helper()
	cmd := exec.Command(line[0], line[1:]...)
	cmd.Dir, cmd.Env = e.dir, append(env, "PATH="+os.Getenv("PATH"), "HOME="+e.dir)
	out, err := e.output(1, cmd)
	e.check(err)
	return out
}

// command returns a program that runs in a container. The machine's libraries and shell are there too.
func (e *containerEngine) command(c *container, line ...string) *exec.Cmd {
	root := e.t.TempDir()
	mounts := map[string]string{"/opt/lockstep": command(e.t).Path + ":ro", "/etc/hosts": filepath.Join(e.dir, "hosts") + ":ro", "/proc": "/proc", "/dev/null": os.DevNull}
	for _, dir := range []string{"/bin", "/lib", "/lib64", "/usr"} {
		if _, err := os.Stat(dir); err == nil {
			mounts[dir] = dir + ":ro"
		}
	}
	maps.Copy(mounts, c.mounts)
	script := fmt.Sprintf("echo container-%d >/proc/sys/kernel/hostname\n", c.host)
	for inside, source := range mounts {
		source, readOnly := strings.CutSuffix(source, ":ro")
		info, err := os.Stat(source)
		e.check(err)
		if info.IsDir() {
			e.check(os.MkdirAll(root+inside, 0o755))
		} else {
			e.check(errors.Join(os.MkdirAll(filepath.Dir(root+inside), 0o755), os.WriteFile(root+inside, nil, 0o644)))
		}
		script += fmt.Sprintf("mount --bind %s %q %q\n", map[bool]string{true: "-o ro"}[readOnly], source, root+inside)
	}
	e.check(os.Chmod(root, 0o755))
	script += fmt.Sprintf(`exec chroot --userspec=%d:%[1]d %q "$@"`, imageUser, root)
	cmd := exec.Command("unshare", append([]string{"--mount", "--uts", "sh", "-ec", script, "sh"}, line...)...)
	image := regexp.MustCompile(`(?m)^ENV (.*)$`).FindSubmatch(readFile(e.t, "../packaging/Dockerfile"))
	cmd.Env = slices.Concat([]string{"PATH=/opt:/usr/sbin:/usr/bin:/sbin:/bin", "LOCKSTEP_DISK_WARNING=0"}, strings.Fields(string(image[1])), c.env)
	return cmd
}

// create stops the container of this name, and starts another with a new address and host name.
func (e *containerEngine) create(c *container) {
	e.remove(c.names[0])
	e.used++
	c.host, e.running[c.names[0]] = e.used, c
	hosts := "127.0.0.1 localhost\n"
	for _, other := range e.running {
		hosts += e.net.Address(other.host) + " " + strings.Join(other.names, " ") + "\n"
	}
	e.check(os.WriteFile(filepath.Join(e.dir, "hosts"), []byte(hosts), 0o644))
	cmd := e.command(c, append([]string{"lockstep"}, c.args...)...)
	e.check(e.net.Within(c.host, func() error { c.process = beginCommand(e.t, cmd); return nil }))
	e.t.Cleanup(func() { c.end(syscall.SIGKILL) }) // before the graceful stop, which has a delay
}

func (e *containerEngine) remove(name string) {
	if c := e.running[name]; c != nil {
		c.end(syscall.SIGKILL)
		delete(e.running, name)
	}
}

// exec repeats a command in a container until it succeeds.
func (e *containerEngine) exec(name string, line ...string) (out string) {
	e.t.Helper()
	c := e.running[name]
	wait.Works(e.t, func() (err error) {
		if out, err = e.output(c.host, e.command(c, line...)); err != nil {
			err = fmt.Errorf("%w\n%s", err, &c.errs)
		}
		return err
	})
	return out
}

// header returns the commands in the first comment of a file, as a shell would run them.
func (e *containerEngine) header(file string) (lines [][]string) {
	script := "say() { echo \"$@\"; }; docker() { say docker \"$@\"; }; kubectl() { say kubectl \"$@\"; }; lockstep() { say lockstep \"$@\"; }\n"
	block := regexp.MustCompile(`(?m)(^#   .*\n)+`).Find(readFile(e.t, file))
	for line := range strings.Lines(e.tool(nil, "sh", "-ec", script+strings.ReplaceAll(string(block), "#   ", ""))) {
		lines = append(lines, strings.Fields(line))
	}
	return lines
}

// survives writes a row, recreates all containers, and replaces the first one's volume. It ends with a backup.
func (e *containerEngine) survives(names []string, token string, create func(name string, replace bool), loseVolume func()) {
	at := func(node int, line string) string {
		e.t.Helper()
		return e.exec(names[node], append(strings.Fields("lockstep "+line), "--token", token)...)
	}
	at(0, "group create bank --copies 3")
	e.check(os.WriteFile(filepath.Join(strings.TrimSuffix(e.running[names[0]].mounts["/data"], ":ro"), "schema.yaml"), readFile(e.t, "../../testdata/bank/schema.yaml"), 0o644))
	at(0, "schema apply bank /data/schema.yaml")
	at(0, "tx bank open id=alice owner=Alice balance:=100 --id first")
	for _, name := range names {
		e.remove(name)
	}
	for _, name := range names {
		create(name, false)
	}
	at(1, "tx bank deposit id=alice amount:=1 --id second")

	e.remove(names[0])
	loseVolume()
	create(names[0], false)
	e.running[names[0]].errs.await(e.t, "use --replace")
	wait.Until(e.t, "the status names the cause", func() (string, bool) { out := at(2, "status"); return out, strings.Contains(out, "--replace") })
	e.used-- // the network has no more hosts
	create(names[0], true)
	wait.Until(e.t, "the first node has its copy again", func() (string, bool) {
		out := at(2, "node list") + at(2, "partition list bank")
		return out, !strings.Contains(out, "lost") && !strings.Contains(out, "joining")
	})
	if out := at(0, "sql bank --consistency local SELECT/**/balance/**/FROM/**/accounts"); !strings.Contains(out, "101") {
		e.t.Errorf("the balance is %s", out)
	}
	first := e.running[names[0]]
	if _, err := e.output(first.host, e.command(first, "lockstep", "group", "list")); err == nil || !strings.Contains(err.Error(), "unauthenticated") {
		e.t.Errorf("without a token: %v", err)
	}
	if out := at(1, "task run backup --group bank"); !strings.Contains(out, "done") {
		e.t.Errorf("the backup: %s", out)
	}
}

func TestSlowTheComposeFile(t *testing.T) {
	t.Parallel()
	e := newContainerEngine(t, "docker-compose")
	file, err := filepath.Abs("../packaging/compose.yaml")
	e.check(err)
	imageFolders := regexp.MustCompile(`-o 65532 -g 65532 (.*)`).FindSubmatch(readFile(t, "../packaging/Dockerfile"))
	service := func(name string, env ...string) (c *container, health []string) {
		var model struct {
			Services map[string]struct {
				Command     []string
				Environment map[string]string
				Healthcheck struct{ Test []string }
				Volumes     []struct {
					Source, Target string
					ReadOnly       bool `json:"read_only"`
				}
			}
		}
		decode(t, e.tool(env, "docker-compose", "--file", file, "--profile", "tools", "config", "--format", "json"), &model)
		s := model.Services[name]
		c = &container{names: []string{name}, args: s.Command, mounts: map[string]string{}, host: 1}
		for key, value := range s.Environment {
			c.env = append(c.env, key+"="+value)
		}
		for _, v := range s.Volumes {
			owner := 0 // a new volume takes its owner from the image's folder
			if slices.Contains(strings.Fields(string(imageFolders[1])), "/image"+v.Target) {
				owner = imageUser
			}
			c.mounts[v.Target] = e.volume(v.Source, owner) + map[bool]string{true: ":ro"}[v.ReadOnly]
		}
		return c, s.Healthcheck.Test
	}
	names, token := []string{"n1", "n2", "n3"}, ""
	create := func(name string, replace bool) {
		c, _ := service(name, fmt.Sprintf("REPLACE_%s=%v", strings.ToUpper(name), replace))
		e.create(c)
	}
	for _, line := range e.header(file) {
		switch line[2] {
		case "build": // the test's own program stands for the image
		case "run":
			c, _ := service(line[4])
			_, err := e.output(c.host, e.command(c, append([]string{"lockstep"}, line[5:]...)...))
			e.check(err)
		case "up":
			for _, name := range names {
				create(name, false)
			}
		case "exec":
			if out := e.exec(line[3], line[4:]...); slices.Contains(line, "init") {
				token = strings.TrimSpace(out)
			}
		case "cp":
			name, path, _ := strings.Cut(line[3], ":")
			e.exec(name, "test", "-r", path)
		default:
			t.Fatalf("the test doesn't know %s", line)
		}
	}
	for _, name := range names {
		_, health := service(name)
		e.exec(name, health[1:]...)
	}
	e.exec("n1", "test", "!", "-e", "/certs/ca.key")
	e.survives(names, token, create, func() { e.check(os.RemoveAll(e.volume("n1", imageUser))) })
}

// manifest has the fields of the Kubernetes objects that the test needs.
type manifest struct {
	Kind     string
	Metadata struct{ Name string }
	Data     map[string]string
	Spec     struct {
		Template struct {
			Spec struct {
				InitContainers []podContainer `yaml:"initContainers"`
				Containers     []podContainer
				Volumes        []struct {
					Name      string
					ConfigMap struct{ Name string } `yaml:"configMap"`
					Secret    struct {
						Name string      `yaml:"secretName"`
						Mode os.FileMode `yaml:"defaultMode"`
					}
				}
			}
		}
	}
}

type podContainer struct {
	Command, Args []string
	Env           []struct{ Name, Value string }
	Mounts        []struct {
		Name string
		Path string `yaml:"mountPath"`
	} `yaml:"volumeMounts"`
	Ready struct {
		Get struct{ Path, Scheme string } `yaml:"httpGet"`
	} `yaml:"readinessProbe"`
}

func documentsOf[T any](t *testing.T, text string) (all []T) {
	for dec := yaml.NewDecoder(strings.NewReader(text)); ; {
		var one T
		if err := dec.Decode(&one); errors.Is(err, io.EOF) {
			return all
		} else if err != nil {
			t.Fatal(err)
		}
		all = append(all, one)
	}
}

// dropped returns the fields of a document that another lacks.
func dropped(path string, given, kept any) (paths []string) {
	switch given := given.(type) {
	case map[string]any:
		kept, _ := kept.(map[string]any)
		for key, value := range given {
			paths = append(paths, dropped(path+"."+key, value, kept[key])...)
		}
	case []any:
		kept, _ := kept.([]any)
		for i, value := range given {
			paths = append(paths, dropped(fmt.Sprint(path, ".", i), value, append(kept, make([]any, len(given))...)[i])...)
		}
	default:
		if kept == nil {
			return []string{path}
		}
	}
	return paths
}

func TestSlowTheKubernetesFiles(t *testing.T) {
	t.Parallel()
	e := newContainerEngine(t, "kubectl", "kubectl-convert", "curl")
	folder, err := filepath.Abs("../packaging/kubernetes")
	e.check(err)
	text := e.tool(nil, "kubectl", "kustomize", folder)

	// Without a server, converting is the check: it reads each object into its type, which drops unknown fields.
	for _, given := range documentsOf[map[string]any](t, text) {
		one, _ := yaml.Marshal(given)
		kept := e.tool(nil, "kubectl-convert", "--local", "--output-version", given["apiVersion"].(string), "--filename", tempFile(t, "one.yaml", string(one)))
		if unknown := dropped(given["kind"].(string), given, documentsOf[any](t, kept)[0]); unknown != nil {
			t.Errorf("Kubernetes doesn't know %v", unknown)
		}
	}

	listener, err := net.Listen("tcp", e.net.Address(wire.Outside)+":0")
	e.check(err)
	bucket := &http.Server{Handler: s3store.Memory(t, "lockstep-backups")}
	go func() { _ = bucket.Serve(listener) }()
	t.Cleanup(func() { _ = bucket.Close() })
	writeFileIn(t, e.dir, "s3.keys", "[default]\naws_access_key_id = "+s3store.KeyID+"\naws_secret_access_key = "+s3store.Secret+"\n")
	objects := map[string]manifest{}
	for _, m := range documentsOf[manifest](t, strings.ReplaceAll(text, "https://s3.example.org", "http://"+listener.Addr().String())) {
		objects[m.Kind] = m
	}
	pod, secrets := objects["StatefulSet"].Spec.Template.Spec, map[string][]string{}
	create := func(name string, replace bool) {
		volumes := map[string]string{"data": e.volume("data-"+name, imageUser)}
		for _, v := range pod.Volumes {
			dir := e.volume(fmt.Sprint(v.Name, e.used, replace), imageUser)
			volumes[v.Name] = dir
			if config := objects["ConfigMap"]; v.ConfigMap.Name == config.Metadata.Name {
				config.Data["replace"] = map[bool]string{true: name}[replace]
				for key, value := range config.Data {
					e.check(os.WriteFile(filepath.Join(dir, key), []byte(value), 0o644))
				}
			}
			for _, from := range secrets[v.Secret.Name] {
				to := filepath.Join(dir, filepath.Base(from))
				e.check(errors.Join(os.WriteFile(to, readFile(t, from), v.Secret.Mode), os.Chown(to, 0, imageUser))) // fsGroup
			}
		}
		of := func(p podContainer) *container {
			c := &container{names: []string{name, name + ".lockstep.default.svc.cluster.local"}, args: p.Args, mounts: map[string]string{}, host: 1}
			for _, v := range p.Env {
				c.env = append(c.env, v.Name+"="+v.Value+map[string]string{"POD_NAME": name, "NAMESPACE": "default", "LOCKSTEP_MEMORY": "1073741824"}[v.Name])
			}
			for _, m := range p.Mounts {
				c.mounts[m.Path] = volumes[m.Name]
			}
			return c
		}
		_, err := e.output(1, e.command(of(pod.InitContainers[0]), pod.InitContainers[0].Command...))
		e.check(err)
		e.create(of(pod.Containers[0]))
	}
	names, token := []string{"lockstep-0", "lockstep-1", "lockstep-2"}, ""
	for _, line := range e.header(filepath.Join(folder, "lockstep.yaml")) {
		switch line[1] {
		case "cert":
			e.tool(nil, line...)
		case "create":
			e.tool(nil, append(line, "--dry-run=client")...)
			from := filepath.Join(e.dir, line[6])
			if secrets[line[4]], _ = filepath.Glob(from + "/*"); secrets[line[4]] == nil {
				secrets[line[4]] = []string{from}
			}
		case "apply":
			for _, name := range names {
				create(name, false)
			}
		case "wait": // create has started the process
		case "rollout":
			probe := pod.Containers[0].Ready.Get
			for _, name := range names {
				e.exec(name, "curl", "--fail", "--cacert", "/certs/ca.crt", strings.ToLower(probe.Scheme)+"://"+e.running[name].names[1]+":7400"+probe.Path)
			}
		case "exec":
			if out := e.exec(line[2], line[4:]...); slices.Contains(line, "init") {
				token = strings.TrimSpace(out)
			}
		default:
			t.Fatalf("the test doesn't know %s", line)
		}
	}
	e.exec(names[0], "test", "!", "-e", "/certs/ca.key")
	e.survives(names, token, create, func() { e.check(os.RemoveAll(e.volume("data-lockstep-0", imageUser))) })
}
