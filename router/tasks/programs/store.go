package programs

import (
	"cmp"
	"context"
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"time"

	"lockstep/router/tasks"
	"lockstep/txlog/system"
)

const (
	// atOnce limits the programs that are fetched in advance at one time.
	atOnce = 2
	// The pause between attempts doubles. The first is short, because a copy of the group is usually only
	// a moment behind the catalog.
	firstPause   = 50 * time.Millisecond
	longestPause = 5 * time.Second
	// restFactor keeps an attempt that fails late, as on a full disk, from taking most of the time.
	restFactor = 4
	// linger is how long a program stays after it was last asked for. That covers the time between Get and
	// the start of a command.
	linger = 5 * time.Second
)

// Config configures a Store. Its functions may be called concurrently.
type Config struct {
	// Dir is the store's own folder. The programs of an earlier store in it are removed.
	Dir string
	// Open returns a file of the local copy of a group.
	Open func(group, path string) (content io.Reader, size int64, err error)
	// Room reports whether the disk can spare so many bytes.
	Room func(ctx context.Context, bytes int64) bool
	// Listed reports whether the node has a command of this name (tasks.commands).
	Listed func(word string) bool
	// Changed is called after the Status of a program has changed.
	Changed func()
	Log     *slog.Logger
}

// Status says whether a node can run a program. It is pending unless Folder or Unable is set.
type Status struct {
	Folder string
	Unable bool
	Why    string    // why it is unable or pending
	Since  time.Time // when it became pending
}

// need has all that a folder and its Status depend on. Versions that differ only in other things, such
// as arguments, share the folder.
type need struct {
	group, task, run string
	program          tasks.Program
	checks           [2]string
	ownPath          bool
}

func needOf(task string, d *tasks.Definition) need {
	n := need{group: d.Group, task: task, program: *d.Program, ownPath: d.Env["PATH"] != "" || d.Secrets["PATH"] != ""}
	first := func(words []string) string { return cmp.Or(words[:min(len(words), 1)]...) }
	n.run, n.checks[0] = first(d.Run), first(d.Verify)
	if d.Health != nil {
		n.checks[1] = first(d.Health.Run)
	}
	return n
}

// These begin the store's names. It leaves others alone, in case its folder had another use before.
const (
	folderPrefix   = "task-"
	downloadPrefix = "download-"
)

// kept is a program that a goroutine keeps ready.
type kept struct {
	status Status
	asked  time.Time
	urgent chan struct{} // closed when a holder waits for it
	drop   context.CancelFunc
	// missing says that the last attempt could not open the file. Only the goroutine uses it.
	missing bool
}

// Store is a node's folder of programs. It is safe for concurrent use.
type Store struct {
	cfg   Config
	turns chan struct{}

	mu   sync.Mutex
	kept map[need]*kept

	ctx    context.Context
	cancel context.CancelFunc
	work   sync.WaitGroup
}

// New returns an empty store. The caller closes it.
func New(cfg Config) *Store {
	s := &Store{cfg: cfg, turns: make(chan struct{}, atOnce), kept: map[need]*kept{}}
	s.ctx, s.cancel = context.WithCancel(context.Background())
	left, err := os.ReadDir(cfg.Dir)
	if err != nil && !errors.Is(err, fs.ErrNotExist) {
		cfg.Log.Warn("the programs of the last start can't be listed", "error", err)
	}
	s.work.Go(func() {
		for i := 0; i < len(left) && s.ctx.Err() == nil; i++ {
			if name := left[i].Name(); strings.HasPrefix(name, folderPrefix) || strings.HasPrefix(name, downloadPrefix) {
				s.remove(filepath.Join(cfg.Dir, name))
			}
		}
	})
	return s
}

// Close ends all work. Complete folders stay, because their commands may still be stopping.
func (s *Store) Close() {
	s.mu.Lock()
	s.cancel()
	s.mu.Unlock()
	s.work.Wait()
}

// Get returns the status of a deployed task's program, and begins to fetch it if necessary. It doesn't
// wait. An urgent program doesn't queue behind others.
func (s *Store) Get(task string, d *tasks.Definition, urgent bool) Status {
	n := needOf(task, d)
	s.mu.Lock()
	defer s.mu.Unlock()
	k := s.kept[n]
	if k == nil {
		ctx, drop := context.WithCancel(s.ctx)
		k = &kept{status: Status{Why: fetching, Since: time.Now()}, urgent: make(chan struct{}), drop: drop}
		if s.kept[n] = k; ctx.Err() == nil {
			s.work.Go(func() { s.keep(ctx, n, k) })
		}
	}
	k.asked = time.Now()
	select {
	case <-k.urgent:
	default:
		if urgent {
			close(k.urgent)
		}
	}
	return k.status
}

const fetching = "this node is fetching the program"

// Sweep removes the programs that nobody has asked for since some time before began, except the
// folders in use. The caller asks for all that it wants between began and this call, so a pause of the
// process removes none of them.
func (s *Store) Sweep(began time.Time, inUse []string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	for n, k := range s.kept {
		if began.Sub(k.asked) > linger && (k.status.Folder == "" || !slices.Contains(inUse, k.status.Folder)) {
			k.drop()
			delete(s.kept, n)
		}
	}
}

// keep installs a program, and removes it when ctx ends. It inspects a refused program again, because
// somebody may install its interpreter. It doesn't inspect a ready one again, or an update of that
// interpreter could stop a running task.
func (s *Store) keep(ctx context.Context, n need, k *kept) {
	var in installed
	var err error
	for pause := firstPause; ctx.Err() == nil; pause = min(2*pause, longestPause) {
		var took time.Duration
		if _, gone := os.Stat(in.folder); errors.Is(gone, fs.ErrNotExist) {
			if in.folder != "" {
				s.publish(n, k, "", errors.New(fetching))
			}
			in, took, err = s.installInTurn(ctx, n, k)
			if err == nil {
				err = in.inspect(n.ownPath)
			}
		} else if err != nil {
			err = in.inspect(n.ownPath)
		}
		if ctx.Err() == nil {
			s.publish(n, k, in.folder, err)
		}
		next := time.After(max(pause, restFactor*took))
		if in.folder == "" && isUnable(err) {
			next = nil // the content will always be the same
		}
		select {
		case <-next:
		case <-ctx.Done():
		}
	}
	if s.ctx.Err() == nil {
		s.remove(in.folder)
	}
}

func (s *Store) installInTurn(ctx context.Context, n need, k *kept) (in installed, took time.Duration, err error) {
	select {
	case s.turns <- struct{}{}:
		defer func() { <-s.turns }()
	case <-k.urgent:
	case <-ctx.Done():
		return in, 0, ctx.Err()
	}
	began := time.Now()
	if in, err = s.install(ctx, n, k); err == nil {
		return in, 0, nil
	}
	if system.DiskFull(err) {
		err = errNoRoom
	} else if at, ok := errors.AsType[*fs.PathError](err); ok { // its path differs in each attempt
		err = errors.New("the program can't be written to " + s.cfg.Dir + ": " + at.Op + ": " + at.Err.Error())
	}
	return in, time.Since(began), err
}

// publish records the result of an attempt.
func (s *Store) publish(n need, k *kept, folder string, err error) {
	next := Status{Folder: folder}
	if err != nil {
		next = Status{Unable: isUnable(err), Why: err.Error()}
	}
	s.mu.Lock()
	before := k.status
	if err != nil && !next.Unable {
		next.Since = cmp.Or(before.Since, time.Now())
	}
	k.status = next
	s.mu.Unlock()
	if next == before {
		return
	}
	if log := s.cfg.Log.With("group", n.group, "task", n.task, "sha256", n.program.SHA256); err == nil {
		log.Info("a deployed program is ready", "folder", folder)
	} else {
		log.Info("a deployed program is not ready", "reason", err)
	}
	s.cfg.Changed()
}

// remove removes a file or a folder. What remains after an error goes at the next start.
func (s *Store) remove(name string) {
	if name == "" || system.RemoveAll(name) == nil {
		return
	}
	// A program may have made its own folders read-only, as Go's module cache is.
	_ = filepath.WalkDir(name, func(path string, d fs.DirEntry, err error) error {
		if err == nil && d.IsDir() {
			_ = os.Chmod(path, 0o700)
		}
		return nil
	})
	if err := system.RemoveAll(name); err != nil {
		s.cfg.Log.Warn("a former program can't be removed", "error", err)
	}
}
