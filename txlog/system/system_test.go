package system

import (
	"errors"
	"io/fs"
	"net"
	"os"
	"path/filepath"
	"testing"
	"time"
)

// make windows runs these tests as a Windows program too.

// tempDir removes its folder with RemoveAll, because the cleanup of t.TempDir fails under Wine.
func tempDir(t *testing.T) string {
	dir := t.TempDir()
	t.Cleanup(func() {
		if err := RemoveAll(filepath.Dir(dir)); err != nil {
			t.Error(err)
		}
	})
	return dir
}

func TestAFolderIsSynced(t *testing.T) {
	dir := filepath.Join(tempDir(t), "a", "b")
	if err := SyncDir(dir); !errors.Is(err, fs.ErrNotExist) {
		t.Errorf("a missing folder: %v", err)
	}
	if err := errors.Join(MkdirAll(dir, 0o700), MkdirAll(dir, 0o700), SyncDir(dir)); err != nil {
		t.Error(err)
	}
}

func TestALockHasOneHolder(t *testing.T) {
	name := filepath.Join(tempDir(t), "lock")
	for range 2 {
		held, err := Lock(name, 0o600)
		if err != nil {
			t.Fatal(err)
		}
		if _, err := Lock(name, 0o600); !errors.Is(err, ErrLocked) {
			t.Errorf("the second holder: %v", err)
		}
		if _, err := os.ReadFile(name); err != nil {
			t.Errorf("a reader, such as a backup program: %v", err)
		}
		if err := Unlock(held); err != nil {
			t.Fatal(err)
		}
	}
}

func TestAReaderOnlyDelaysAChange(t *testing.T) {
	for what, change := range map[string]func(string) error{
		"rename":     func(name string) error { return Rename(name, name+".1") },
		"remove":     Remove,
		"remove all": func(name string) error { return RemoveAll(filepath.Dir(name)) },
	} {
		name := filepath.Join(tempDir(t), "file")
		if err := WriteFile(name, []byte("text"), 0o600); err != nil {
			t.Fatal(err)
		}
		reader, err := os.Open(name)
		if err != nil {
			t.Fatal(err)
		}
		closed := make(chan error)
		time.AfterFunc(50*time.Millisecond, func() { closed <- reader.Close() })
		if err := errors.Join(change(name), <-closed); err != nil {
			t.Errorf("%s: %v", what, err)
		}
		if _, err := os.Stat(name); !errors.Is(err, fs.ErrNotExist) {
			t.Errorf("after %s: %v", what, err)
		}
	}
}

func TestANewFileReplacesNone(t *testing.T) {
	name := filepath.Join(tempDir(t), "file")
	if err := WriteFile(name, nil, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := CreateNew(name, 0o600); !errors.Is(err, fs.ErrExist) {
		t.Errorf("got %v", err)
	}
}

func TestTheNamedVariableChoosesTheTemporaryFolder(t *testing.T) {
	dir := tempDir(t)
	t.Setenv(TempVariable, dir)
	if name, err := MkdirTemp("", "folder-"); err != nil || filepath.Dir(name) != dir {
		t.Errorf("%s isn't in %s: %v", name, dir, err)
	}
}

// A killed command then leaves nothing behind.
func TestATemporaryFileWorksWithoutItsName(t *testing.T) {
	t.Setenv(TempVariable, tempDir(t))
	f, err := CreateTemp("file-")
	if err != nil {
		t.Fatal(err)
	}
	removed := os.Remove(f.Name())
	_, err = f.WriteString("text")
	if err := errors.Join(removed, err, f.Close()); err != nil {
		t.Error(err)
	}
}

func TestAClosedPortRefuses(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	if err != nil {
		t.Fatal(err)
	}
	if err := l.Close(); err != nil {
		t.Fatal(err)
	}
	if _, err := net.Dial("tcp", l.Addr().String()); !Refused(err) {
		t.Errorf("got %#v", err)
	}
}
