package postgres

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"runtime"
	"slices"
	"strconv"
	"syscall"
	"time"

	"github.com/jackc/pgx/v5"

	"lockstep/txlog/testkit/ports"
)

// ErrMissing means that PostgreSQL is not installed.
var ErrMissing = errors.New("PostgreSQL is not installed: apt-get install postgresql, or put the folder with initdb into PATH")

const (
	startTime = 2 * time.Minute
	pollEvery = 20 * time.Millisecond
)

// Server is a server with its own folder. Its superuser is postgres, without a password.
type Server struct {
	Bin string // the folder of its programs

	dir      string
	port     int
	settings []string
	as       *syscall.Credential
	cmd      *exec.Cmd
	ended    chan error // it only ends by a signal, or says why in its log
}

// Find returns the folder of PostgreSQL's programs. Debian doesn't have it in PATH.
func Find() (string, error) {
	program, err := exec.LookPath("initdb")
	if err != nil {
		found, _ := filepath.Glob("/usr/lib/postgresql/*/bin/initdb")
		if found == nil {
			return "", ErrMissing
		}
		program = slices.Max(found)
	}
	program, err = filepath.EvalSymlinks(program)
	return filepath.Dir(program), err
}

// OrdinaryUser returns a user for PostgreSQL, which refuses to run as root, or nil if this process isn't root.
func OrdinaryUser() (*syscall.Credential, error) {
	if os.Geteuid() != 0 {
		return nil, nil
	}
	for _, name := range []string{"postgres", "nobody"} {
		u, err := user.Lookup(name)
		if err != nil {
			continue
		}
		uid, errUID := strconv.ParseUint(u.Uid, 10, 32)
		gid, errGID := strconv.ParseUint(u.Gid, 10, 32)
		if err := errors.Join(errUID, errGID); err != nil {
			return nil, fmt.Errorf("reading the ids of the user %s: %w", name, err)
		}
		return &syscall.Credential{Uid: uint32(uid), Gid: uint32(gid)}, nil
	}
	return nil, errors.New("PostgreSQL refuses to run as root, and there is no user postgres or nobody: run this as another user")
}

// New starts a server in a new folder within another, or else in the temporary one. A setting is NAME=VALUE.
func New(ctx context.Context, within string, settings ...string) (s *Server, err error) {
	s = &Server{settings: settings}
	if s.Bin, err = Find(); err != nil {
		return nil, err
	}
	if s.as, err = OrdinaryUser(); err != nil {
		return nil, err
	}
	if s.port, err = ports.Take(); err != nil {
		return nil, err
	}
	if s.dir, err = os.MkdirTemp(within, "lockstep-postgres-"); err != nil {
		return nil, err
	}
	if s.as != nil {
		err = os.Chown(s.dir, int(s.as.Uid), int(s.as.Gid))
	}
	if err == nil {
		err = s.initialize()
	}
	if err == nil {
		err = s.Start(ctx)
	}
	if err != nil {
		return nil, errors.Join(err, s.Close())
	}
	return s, nil
}

func (s *Server) initialize() error {
	cmd := s.command("initdb", "-D", "data", "-U", "postgres", "--auth", "trust", "--no-locale", "--no-sync", "-E", "UTF8")
	var said bytes.Buffer
	cmd.Stdout, cmd.Stderr = &said, &said
	ended, err := start(cmd)
	if err == nil {
		err = <-ended
	}
	if err != nil {
		return fmt.Errorf("initdb in %s: %w: %s", s.dir, err, &said)
	}
	return nil
}

// start starts a program, and returns a channel that has its result and is then closed. The kernel ends the
// program with the thread that has started it. So that thread must do nothing else, or Go might end it.
func start(cmd *exec.Cmd) (chan error, error) {
	started, ended := make(chan error), make(chan error, 1)
	go func() {
		runtime.LockOSThread()
		defer runtime.UnlockOSThread()
		defer close(ended)
		err := cmd.Start()
		if started <- err; err == nil {
			ended <- cmd.Wait()
		}
	}()
	return ended, <-started
}

func (s *Server) command(program string, args ...string) *exec.Cmd {
	cmd := exec.Command(filepath.Join(s.Bin, program), args...)
	cmd.Dir, cmd.SysProcAttr = s.dir, attributes(s.as)
	return cmd
}

// URL returns the address of a database for a user.
func (s *Server) URL(user, database string) string {
	return fmt.Sprintf("postgres://%s@%s/%s?sslmode=disable", user, ports.Address(s.port), database)
}

// Start starts the server again, and waits until it answers. After a kill, it refuses to start until all
// its former processes have noticed.
func (s *Server) Start(ctx context.Context) error {
	ctx, cancel := context.WithTimeout(ctx, startTime)
	defer cancel()
	for {
		if !s.runs() {
			if err := s.launch(); err != nil {
				return err
			}
		}
		conn, err := pgx.Connect(ctx, s.URL("postgres", "postgres"))
		if err == nil {
			return conn.Close(ctx)
		}
		select {
		case <-time.After(pollEvery):
		case <-ctx.Done():
			said, _ := os.ReadFile(filepath.Join(s.dir, "log"))
			return fmt.Errorf("PostgreSQL doesn't answer: %w: %s", err, said[max(0, len(said)-2000):])
		}
	}
}

func (s *Server) runs() bool {
	select {
	case <-s.ended:
		return false
	default:
		return s.cmd != nil
	}
}

func (s *Server) launch() error {
	log, err := os.OpenFile(filepath.Join(s.dir, "log"), os.O_CREATE|os.O_APPEND|os.O_WRONLY, 0o600)
	if err != nil {
		return err
	}
	defer log.Close()
	args := []string{"-D", "data", "-h", "127.0.0.1", "-p", strconv.Itoa(s.port), "-k", ""}
	for _, setting := range s.settings {
		args = append(args, "-c", setting)
	}
	s.cmd = s.command("postgres", args...)
	s.cmd.Stdout, s.cmd.Stderr = log, log
	s.ended, err = start(s.cmd)
	if err != nil {
		<-s.ended
	}
	return err
}

// Kill ends all processes of the server at once, without a checkpoint.
func (s *Server) Kill() {
	if s.runs() {
		_ = s.cmd.Process.Signal(syscall.SIGQUIT) // it may just have ended
		<-s.ended
	}
}

// Close ends the server and removes its folder.
func (s *Server) Close() error {
	s.Kill()
	return os.RemoveAll(s.dir)
}
