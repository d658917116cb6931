//go:build unix

package programs

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"testing/iotest"
	"time"

	"lockstep/router/tasks"
	"lockstep/txlog/testkit/wait"
)

// node is a store with its group and its disk.
type node struct {
	*Store
	t     *testing.T
	files sync.Map // func() io.Reader by path
	room  atomic.Int64
}

func newNode(t *testing.T, dir string) *node {
	n := &node{t: t}
	n.room.Store(MaxBytes)
	n.Store = New(Config{
		Dir: dir, Log: slog.New(slog.DiscardHandler), Changed: func() {},
		Listed: func(word string) bool { return word == "curl" },
		Room:   func(_ context.Context, bytes int64) bool { return bytes <= n.room.Load() },
		Open: func(_, path string) (io.Reader, int64, error) {
			open, ok := n.files.Load(path)
			if !ok {
				return nil, 0, errors.New("no such file")
			}
			size, _ := io.Copy(io.Discard, open.(func() io.Reader)())
			return open.(func() io.Reader)(), size, nil
		},
	})
	t.Cleanup(n.Close)
	return n
}

func definitionOf(content []byte) *tasks.Definition {
	archive, _ := Detect(bytes.NewReader(content), int64(len(content)))
	return &tasks.Definition{Group: "shop", Run: []string{"start"}, Program: &tasks.Program{SHA256: tasks.VersionID(content), Archive: archive}}
}

func (n *node) put(d *tasks.Definition, content []byte) *tasks.Definition {
	n.files.Store(tasks.ProgramPath("web", d.Program.SHA256), func() io.Reader { return bytes.NewReader(content) })
	return d
}

func (n *node) deploy(content []byte) *tasks.Definition { return n.put(definitionOf(content), content) }

func eventually(t *testing.T, wrong func() string) {
	t.Helper()
	wait.Until(t, "the store has settled", func() (string, bool) {
		why := wrong()
		return why, why == ""
	})
}

// await waits for a reason, or for the folder if why is empty.
func (n *node) await(d *tasks.Definition, unable bool, why string) (s Status) {
	n.t.Helper()
	eventually(n.t, func() string {
		if s = n.Get("web", d, false); s.Unable != unable || !strings.Contains(s.Why, why) || (why == "") != (s.Folder != "") {
			return fmt.Sprintf("got %+v, want %q", s, why)
		}
		return ""
	})
	return s
}

func (n *node) awaitFolders(count int) {
	n.t.Helper()
	eventually(n.t, func() string {
		if left, _ := os.ReadDir(n.cfg.Dir); len(left) != count {
			return fmt.Sprintf("the store has %v", left)
		}
		return ""
	})
}

func runs(t *testing.T, folder string) {
	t.Helper()
	if out, err := exec.Command(filepath.Join(folder, "start")).Output(); string(out) != "hello\n" {
		t.Errorf("it prints %q: %v", out, err)
	}
}

func TestPassingTroublesAreNoRefusal(t *testing.T) {
	n, content := newNode(t, t.TempDir()), gzipOf(tarOf(t, start))
	d := definitionOf(content)
	since := n.await(d, false, "no such file").Since
	n.put(d, []byte("#!/bin/sh\necho planted\n"))
	n.await(d, false, "not that of its name")
	n.files.Store(tasks.ProgramPath("web", d.Program.SHA256), func() io.Reader { return iotest.ErrReader(syscall.ENOSPC) })
	if s := n.await(d, false, "no room"); !s.Since.Equal(since) {
		t.Errorf("it is pending since %v, then since %v", since, s.Since)
	}
	n.put(d, content)
	runs(t, n.await(d, false, "").Folder)
	n.awaitFolders(1)
}

func TestTheDiskKeepsItsReserve(t *testing.T) {
	n := newNode(t, t.TempDir())
	n.room.Store(100_000) // enough for the archive, but not for its content
	d := n.deploy(gzipOf(tarOf(t, start, file("zeros", 0o644, string(make([]byte, 200_000))))))
	n.await(d, false, "disk_reserve")
	n.awaitFolders(0)
	n.room.Store(MaxBytes)
	runs(t, n.await(d, false, "").Folder)
}

func TestABadArchiveLeavesNothing(t *testing.T) {
	n := newNode(t, t.TempDir())
	n.await(n.deploy(tarOf(t, start, symlink("up", ".."))), true, "leads outside")
	d := n.deploy(tarOf(t, start))
	d.Health, d.Verify = &tasks.Health{Run: []string{"curl"}}, []string{"smoke"}
	n.await(d, true, "no file smoke: give the path of a file in its archive, or add the command to tasks.commands")
	n.awaitFolders(0)
}

func TestANodeBecomesAbleWhenTheInterpreterIsInstalled(t *testing.T) {
	n, interpreter := newNode(t, t.TempDir()), filepath.Join(t.TempDir(), "python")
	d := n.deploy([]byte("#!" + interpreter + "\n"))
	n.await(d, true, "which this node lacks")
	must(t, os.Symlink("/bin/sh", interpreter))
	n.await(d, false, "")
}

func TestARestartTrustsNoFolder(t *testing.T) {
	n := newNode(t, t.TempDir())
	folder := n.await(n.deploy([]byte(script)), false, "").Folder
	n.Close()
	must(t, os.WriteFile(filepath.Join(folder, "start"), []byte("#!/bin/sh\necho changed\n"), 0o700))
	must(t, os.WriteFile(filepath.Join(n.cfg.Dir, "download-1"), nil, 0o600))
	must(t, os.WriteFile(filepath.Join(n.cfg.Dir, "notes"), nil, 0o600))
	must(t, os.Chmod(folder, 0o500))
	n = newNode(t, n.cfg.Dir)
	runs(t, n.await(n.deploy([]byte(script)), false, "").Folder)
	n.awaitFolders(2) // with the notes, which aren't the store's
}

func TestARemovedFolderReturns(t *testing.T) {
	n := newNode(t, t.TempDir())
	d := n.deploy([]byte(script))
	first := n.await(d, false, "").Folder
	must(t, os.RemoveAll(n.cfg.Dir))
	eventually(t, func() string {
		if n.Get("web", d, false).Folder == first {
			return "the store hasn't noticed"
		}
		return ""
	})
	runs(t, n.await(d, false, "").Folder)
}

func TestAProgramStaysWhileItIsWantedOrRuns(t *testing.T) {
	n := newNode(t, t.TempDir())
	d := n.deploy([]byte(script))
	running := n.await(d, false, "").Folder
	n.await(n.deploy([]byte(script+"\n")), false, "")
	n.Sweep(time.Now(), nil)
	if len(n.kept) != 2 {
		t.Error("a program that was just asked for is dropped")
	}
	n.Sweep(time.Now().Add(time.Hour), []string{running})
	n.awaitFolders(1)
	runs(t, running)
	n.Sweep(time.Now().Add(time.Hour), nil)
	n.awaitFolders(0)
}

func TestAHolderDoesNotQueue(t *testing.T) {
	n := newNode(t, t.TempDir())
	for range atOnce {
		n.turns <- struct{}{}
	}
	d := n.deploy([]byte(script))
	n.Get("web", d, true)
	runs(t, n.await(d, false, "").Folder)
}

func TestWhatADiskCanNeverStoreIsARefusal(t *testing.T) {
	link := func(err error) error { return &os.LinkError{Op: "symlinkat", Old: "a", New: "b", Err: err} }
	open := func(err error) error { return &os.PathError{Op: "openat", Path: "b", Err: err} }
	for err, want := range map[error]bool{
		link(syscall.EPERM): true, link(syscall.EOPNOTSUPP): true, link(syscall.ENOSYS): true, link(syscall.EMLINK): true,
		open(syscall.ENAMETOOLONG): true, open(syscall.EILSEQ): true, open(syscall.EINVAL): true,
		link(syscall.ENOSPC): false, link(syscall.EIO): false, link(syscall.EACCES): false, open(syscall.EPERM): false,
	} {
		if got := notCreated("b", err); isUnable(got) != want {
			t.Errorf("%v is a refusal: %t", err, !want)
		}
	}
}

// A node that has just started gets the file late, and may then take long to unpack it.
func TestAFileThatHasArrivedIsNotReportedAsMissing(t *testing.T) {
	n, content := newNode(t, t.TempDir()), gzipOf(tarOf(t, start))
	d := definitionOf(content)
	since := n.await(d, false, "no such file").Since
	slow, rest := io.Pipe()
	defer rest.Close()
	var opened atomic.Int32
	n.files.Store(tasks.ProgramPath("web", d.Program.SHA256), func() io.Reader {
		if opened.Add(1) == 2 { // the first reader is for the size
			return slow
		}
		return bytes.NewReader(content)
	})
	if s := n.await(d, false, fetching); !s.Since.Equal(since) {
		t.Errorf("it is pending since %v, then since %v", since, s.Since)
	}
}
