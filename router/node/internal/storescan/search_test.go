package storescan

import (
	"bytes"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"testing/synctest"

	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/vfs"
	"go.uber.org/goleak"

	"lockstep/engine/store"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func check(t *testing.T, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func open(t *testing.T, dir string) *store.Store {
	s, err := store.Open(store.Options{Dir: dir, MemTableBytes: store.MinMemTableBytes})
	check(t, err)
	t.Cleanup(func() { check(t, s.Close()) })
	return s
}

func flushed(t *testing.T, s *store.Store, change func(*store.Batch)) {
	b := s.NewBatch()
	defer b.Close()
	change(b)
	check(t, b.Commit())
	check(t, s.Flush())
}

func search(t *testing.T, dir, needle string) []string {
	t.Helper()
	files, err := Search(nil, dir, []byte(needle))
	check(t, err)
	return files
}

func TestARewriteRemovesWhatWasDeleted(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	compressible := strings.Repeat("compressed", 40)
	planted := []string{"deleted-key", "deleted-value", "overwritten", "m-in-a-range", "m-bound-z", "shared-prefix-2", compressible}
	flushed(t, s, func(b *store.Batch) {
		b.Set([]byte("deleted-key"), []byte("deleted-value"))
		b.Set([]byte("kept"), []byte("overwritten"+compressible))
		b.Set([]byte("m-a"), []byte("m-in-a-range"))
		b.Set([]byte("shared-prefix-1"), []byte("present-value"))
		b.Set([]byte("shared-prefix-2"), nil)
		b.Set([]byte("shared-prefix-3"), nil)
	})
	flushed(t, s, func(b *store.Batch) {
		b.Delete([]byte("deleted-key"))
		b.Delete([]byte("shared-prefix-2"))
		b.Set([]byte("kept"), nil)
		b.DeleteRange([]byte("m-"), []byte("m-bound-z"))
	})
	for _, needle := range planted {
		if len(search(t, dir, needle)) == 0 {
			t.Errorf("%s is not found before the rewrite", needle)
		}
	}
	inManifest := func(path string) bool { return strings.Contains(path, "MANIFEST-") }
	if files := search(t, dir, "deleted-key"); !slices.ContainsFunc(files, inManifest) {
		t.Errorf("the first key of a table is only in %v", files)
	}
	check(t, s.Rewrite(store.RewriteOptions{}))
	for _, needle := range planted {
		if files := search(t, dir, needle); len(files) > 0 {
			t.Errorf("%s is still in %v", needle, files)
		}
	}
	if len(search(t, dir, "present-value")) != 1 {
		t.Error("a present value is not in exactly one file")
	}
}

func TestTheChunksOfAManifestAreJoined(t *testing.T) {
	var manifest bytes.Buffer
	w := record.NewWriter(&manifest)
	_, err := w.WriteRecord(append(make([]byte, 32<<10-10), "across-chunks"...))
	check(t, errors.Join(err, w.Close()))
	if bytes.Contains(manifest.Bytes(), []byte("across-chunks")) {
		t.Fatal("the needle is not split")
	}
	dir := t.TempDir()
	check(t, os.WriteFile(filepath.Join(dir, "MANIFEST-000001"), manifest.Bytes(), 0o600))
	if len(search(t, dir, "across-chunks")) != 1 {
		t.Error("the needle is not found")
	}
}

func TestAFileThatCannotBeDecodedIsAnError(t *testing.T) {
	for _, name := range []string{"notes.txt", "000007.sst", "000008.log"} {
		dir := t.TempDir()
		check(t, os.WriteFile(filepath.Join(dir, name), []byte("more than the mark at the end of a log"), 0o600))
		synctest.Test(t, func(t *testing.T) {
			if _, err := Search(vfs.Default, dir, []byte("x")); err == nil || !strings.Contains(err.Error(), name) {
				t.Errorf("%s: the error is %v", name, err)
			}
		})
	}
}

func TestAValueIsFoundWhileItsFilesAreReplaced(t *testing.T) {
	dir := t.TempDir()
	s := open(t, dir)
	flushed(t, s, func(b *store.Batch) {
		for i := range 1000 {
			b.Set(fmt.Appendf(nil, "row%04d", i), fmt.Appendf(nil, "value%04d", i))
		}
	})
	done := make(chan error, 1)
	go func() {
		var err error
		for range 10 {
			err = errors.Join(err, s.Rewrite(store.RewriteOptions{}))
		}
		done <- err
	}()
	for len(done) == 0 {
		if len(search(t, dir, "value0500")) == 0 {
			t.Error("the value is not found")
		}
	}
	check(t, <-done)
}
