package documents

import (
	"bufio"
	"fmt"
	"io"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
	"time"

	"lockstep/txlog/testkit/ports"
)

// Limits of a session.
const (
	commandLimit = 10 * time.Minute // one command, which may build the programs and start a cluster
	endLimit     = 20 * time.Second // all processes, once they were killed
	maxNodes     = 7
)

// endOfCommand follows each command's output, with its exit code.
const endOfCommand = "\x1e"

// Session is a shell that runs a document.
type Session struct {
	home string // replaces /home/you
	port int    // replaces 7400
	cmd  *exec.Cmd
	in   io.WriteCloser
	out  *bufio.Reader
	real map[string]string // the actual value of each documented word

	varies map[string]bool // numbers in the current block that differ between runs
}

// functions runs blocking commands in the background and prints their output once they are ready.
// It assumes that make build has run. Documents use N1, N2 … for the nodes' process ids.
const functions = `
cluster() {
	local out=$(mktemp)
	command lockstep dev "$@" 3>&1 >"$out" 2>&1 & # 3 tells the session when it has ended
	until grep -q "^Ctrl-C stops it\|^lockstep:" "$out" || ! kill -0 $!; do sleep 0.02; done
	processes "$out"
	sed "/^Two accounts/,\$d; /^Ctrl-C/d" "$out"
	! grep "^lockstep:" "$out"
}
processes() { eval "$(sed -n 's/^n\([0-9]\)  *http[^ ]*  *\(process \)\{0,1\}\([0-9]*\).*/N\1=\3/p' "$1")"; }
restart() {
	local out=$(mktemp) data="$HOME/.cache/lockstep/dev-$PORT"
	command lockstep dev restart "$1" --data "${3:-$data}" >"$out" 2>&1
	processes "$out"
	cat "$out"
}
lockstep() {
	case "$1 $2" in
	"dev restart") shift 2; restart "$@" ;;
	dev*) shift; cluster --port $PORT "$@" ;;
	*) command lockstep "$@" ;;
	esac
}
make() {
	case "$1" in
	build) ;;
	dev) cluster --port $PORT ;;
	*) echo "make $1 is not for here" >&2; return 2 ;;
	esac
}
curl() { command curl -sS "$@"; } # it shows progress where it writes to no terminal
`

// Begin starts a shell in an empty folder and makes the project's files available there. The
// session uses the ports from port to port+300.
func Begin(dir, project string, port int, env ...string) (*Session, error) {
	here := filepath.Join(dir, "lockstep")
	if err := os.Mkdir(here, 0o755); err != nil {
		return nil, err
	}
	entries, err := os.ReadDir(project)
	if err != nil {
		return nil, err
	}
	for _, e := range entries {
		if name := e.Name(); !strings.HasPrefix(name, ".") && name != "bin" && name != "dist" {
			if err := os.Symlink(filepath.Join(project, name), filepath.Join(here, name)); err != nil {
				return nil, err
			}
		}
	}
	s := &Session{home: dir, port: port, real: map[string]string{}}
	s.cmd = exec.Command("bash", "--noprofile", "--norc")
	s.cmd.Dir = here
	s.cmd.Env = append(env, "HOME="+dir, "PORT="+strconv.Itoa(port), "LOCKSTEP_SERVER="+s.toReal("127.0.0.1:7400,127.0.0.1:7401,127.0.0.1:7402"))
	s.cmd.SysProcAttr = &syscall.SysProcAttr{Setpgid: true}
	if s.in, err = s.cmd.StdinPipe(); err != nil {
		return nil, err
	}
	r, w, err := os.Pipe()
	if err != nil {
		return nil, err
	}
	s.cmd.Stdout, s.cmd.Stderr, s.out = w, w, bufio.NewReader(r)
	if err := s.cmd.Start(); err != nil {
		return nil, err
	}
	w.Close()
	_, _, err = s.Run(functions)
	return s, err
}

// Vary sets the numbers that may differ in the following output.
func (s *Session) Vary(numbers string) {
	s.varies = map[string]bool{}
	for _, n := range strings.Fields(numbers) {
		s.varies[n] = true
	}
}

// Run executes a documented command and returns its output.
func (s *Session) Run(command string) (out string, code int, err error) {
	limit := time.AfterFunc(commandLimit, func() { syscall.Kill(-s.cmd.Process.Pid, syscall.SIGKILL) })
	defer limit.Stop()
	if _, err := fmt.Fprintf(s.in, "{ %s\n} </dev/null\nprintf '%s%%d\\n' $?\n", s.toReal(command), endOfCommand); err != nil {
		return "", 0, fmt.Errorf("write to the shell: %w", err)
	}
	out, err = s.out.ReadString(endOfCommand[0])
	if err != nil {
		return s.toShown(out), 0, fmt.Errorf("the shell ended, or the command took over %s: %w", commandLimit, err)
	}
	status, err := s.out.ReadString('\n')
	if err != nil {
		return out, 0, err
	}
	code, err = strconv.Atoi(strings.TrimSpace(status))
	return s.toShown(strings.TrimSuffix(out, endOfCommand)), code, err
}

// Folder returns the shell's working directory.
func (s *Session) Folder() (string, error) {
	return os.Readlink(fmt.Sprintf("/proc/%d/cwd", s.cmd.Process.Pid))
}

// End kills the session's processes and waits until they are gone. Nodes exit with their dev.
func (s *Session) End() error {
	syscall.Kill(-s.cmd.Process.Pid, syscall.SIGKILL)
	s.in.Close()
	if _, err := io.Copy(io.Discard, s.out); err != nil {
		return err
	}
	s.cmd.Wait()
	tick := time.NewTicker(5 * time.Millisecond)
	defer tick.Stop()
	for limit := time.After(endLimit); s.served(); {
		select {
		case <-limit:
			return fmt.Errorf("nodes did not end within %s", endLimit)
		case <-tick.C:
		}
	}
	return nil
}

// served reports whether a node still runs.
func (s *Session) served() bool {
	for i := range maxNodes {
		if c, err := net.Dial("tcp", ports.Address(s.port+i)); err == nil {
			c.Close()
			return true
		}
	}
	return false
}

var (
	shownPort = regexp.MustCompile(`\b7[456]\d\d\b`)
	anyPort   = regexp.MustCompile(`[:-]\d{5}\b(  )?`)
	anyWord   = regexp.MustCompile(`[\w.=-]+`)
)

// toReal puts this session's ports, process ids, ids and tokens into a command.
func (s *Session) toReal(command string) string {
	return anyWord.ReplaceAllStringFunc(command, func(w string) string {
		if r, ok := s.real[w]; ok && (len(w) >= 4 || s.varies[w]) {
			return r // not mapped further: a process id may look like a port
		}
		return shownPort.ReplaceAllStringFunc(w, func(w string) string {
			n, _ := strconv.Atoi(w)
			return strconv.Itoa(s.port + n - 7400)
		})
	})
}

// toShown puts the documented ports and folder into an output.
func (s *Session) toShown(out string) string {
	out = strings.ReplaceAll(out, s.home, "/home/you")
	return anyPort.ReplaceAllStringFunc(out, func(w string) string {
		before, w := w[:1], w[1:] // a number without a prefix is a process id
		digits := strings.TrimSpace(w)
		if n, _ := strconv.Atoi(digits); n >= s.port && n < s.port+300 {
			shown := strconv.Itoa(7400 + n - s.port)
			if len(w) > len(digits) {
				return before + shown + w[len(digits):] + " " // keep the columns aligned
			}
			return before + shown
		}
		return before + w
	})
}
