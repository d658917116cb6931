package txlog

import (
	"bytes"
	"errors"
	"log/slog"
	"math"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/lni/vfs"
)

func writeAndSync(t *testing.T, f vfs.File, b []byte) (size int64) {
	t.Helper()
	_, err := f.Write(b)
	if err := errors.Join(err, f.Sync()); err != nil {
		t.Fatal(err)
	}
	info, err := f.Stat()
	if err != nil {
		t.Fatal(err)
	}
	return info.Size()
}

// Small writes rarely change the size of a file, large ones get no padding, and padding never
// replaces data. That also holds for a reused file.
func TestLogFilesGrowInSteps(t *testing.T) {
	fs, dir := newLogFS(vfs.Default), t.TempDir()
	first, second := filepath.Join(dir, "1.log"), filepath.Join(dir, "2.log")
	f, err := fs.Create(first)
	if err != nil {
		t.Fatal(err)
	}
	if size := writeAndSync(t, f, bytes.Repeat([]byte("x"), 2*paddedWriteBytes)); size != 2*paddedWriteBytes {
		t.Errorf("a large write was padded to %d bytes", size)
	}
	if err := f.Close(); err != nil {
		t.Fatal(err)
	}
	if f, err = fs.ReuseForWrite(first, second); err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	var want []byte
	sizes := map[int64]bool{}
	for i := byte(1); len(want) < 2*paddingBytes; i++ {
		b := bytes.Repeat([]byte{i}, paddedWriteBytes-1)
		want = append(want, b...)
		sizes[writeAndSync(t, f, b)] = true
	}
	if len(sizes) != 3 {
		t.Errorf("the file had the sizes %v, want the old one and two more", sizes)
	}
	if got, err := os.ReadFile(second); err != nil || !bytes.Equal(bytes.TrimRight(got, "\x00"), want) {
		t.Errorf("the file differs from what was written: %v", err)
	}
}

// fullFile has no room for padding.
type fullFile struct {
	vfs.File
	syncError error
}

func (*fullFile) Write(b []byte) (int, error)        { return len(b), nil }
func (*fullFile) WriteAt([]byte, int64) (int, error) { return 0, syscall.ENOSPC }
func (f *fullFile) Sync() error                      { return f.syncError }

func TestLogFilesAreSyncedWithoutRoomForPadding(t *testing.T) {
	for _, want := range []error{nil, syscall.EIO} {
		f := &paddedFile{File: &fullFile{syncError: want}}
		_, err := f.Write([]byte("entry"))
		if err := errors.Join(err, f.Sync()); !errors.Is(err, want) {
			t.Errorf("got %v, want %v", err, want)
		}
	}
}

func storeOn(fs vfs.FS) config.NodeHostConfig {
	routeLibraryLog(slog.New(slog.DiscardHandler), nil)
	return config.NodeHostConfig{Expert: config.ExpertConfig{Engine: config.EngineConfig{ExecShards: 1}, LogDB: logStoreConfig(), FS: fs}}
}

// After a crash, the library's store reads padded files without help, as in earlier versions. An
// interrupted write loses only its own entry.
func TestLogFilesWithPaddingSurviveACrash(t *testing.T) {
	const entries = 40 // more than the first file holds
	dir, cmd := t.TempDir(), bytes.Repeat([]byte("x"), 10_000)
	s, err := logStoreFactory{}.Create(storeOn(vfs.Default), nil, []string{dir}, nil)
	if err != nil {
		t.Fatal(err)
	}
	defer s.Close()
	for index := range uint64(entries) {
		u := update(raftpb.State{Term: 1}, index+1)
		u[0].EntriesToSave[0].Cmd = cmd
		if err := s.SaveRaftState(u, 1); err != nil {
			t.Fatal(err)
		}
	}
	for _, lost := range []int{0, 1, 5000} {
		crashed := t.TempDir()
		if err := os.CopyFS(crashed, os.DirFS(dir)); err != nil {
			t.Fatal(err)
		}
		tearLastFile(t, crashed, lost)
		again, err := openLibraryStore(storeOn(vfs.Default), nil, []string{crashed}, nil)
		if err != nil {
			t.Fatal(err)
		}
		got, _, err := again.IterateEntries(nil, 0, 1, 1, 1, entries+1, math.MaxUint64)
		if err := errors.Join(err, again.Close()); err != nil || len(got) != entries-min(lost, 1) {
			t.Errorf("%d bytes lost: %d of %d entries, %v", lost, len(got), entries, err)
		}
	}
}

// tearLastFile turns the last bytes that a store has written back into padding.
func tearLastFile(t *testing.T, dir string, lost int) {
	t.Helper()
	files, err := filepath.Glob(filepath.Join(dir, "logdb-0", "*.log"))
	if err != nil || len(files) < 2 {
		t.Fatalf("want several files: %v, %v", files, err)
	}
	last := files[len(files)-1]
	b, err := os.ReadFile(last)
	end := len(bytes.TrimRight(b, "\x00"))
	if err != nil || end == len(b) {
		t.Fatalf("%s has no padding: %v", last, err)
	}
	clear(b[end-lost:])
	if err := os.WriteFile(last, b, 0o600); err != nil {
		t.Fatal(err)
	}
}
