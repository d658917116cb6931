package storescan

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"io"
	"os"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/v2"
	"github.com/cockroachdb/pebble/v2/record"
	"github.com/cockroachdb/pebble/v2/sstable"
	"github.com/cockroachdb/pebble/v2/sstable/block"
	"github.com/cockroachdb/pebble/v2/vfs"
)

// A table can't be decoded before its end is written. So a file is tried again for some seconds.
const (
	attempts     = 300
	attemptPause = 10 * time.Millisecond
)

// emptyLogBytes is the size of the mark with which Pebble ends a log, at most.
const emptyLogBytes = 19

// ErrUnknownFile reports a file of a kind that Search can't decode.
var ErrUnknownFile = errors.New("a store has no such file: remove it, or teach package storescan to decode it")

// Search returns the sorted paths of the files in a store's folder that have the needle. A nil fs is the
// operating system's, which simulated clusters use too.
//
// Files may vanish meanwhile. Their data may have moved to new ones, so the search is repeated until
// it has seen all that a listing shows. The folder itself must exist.
func Search(fs vfs.FS, dir string, needle []byte) (files []string, err error) {
	if fs == nil {
		fs = vfs.Default
	}
	if len(needle) == 0 {
		return nil, errors.New("the needle is empty")
	}
	searched := map[string]bool{}
	for range attempts {
		paths, err := list(fs, dir)
		if err != nil {
			return nil, err
		}
		vanished := false
		for _, path := range paths {
			if searched[path] {
				continue
			}
			found, err := searchPatiently(fs, path, needle)
			switch {
			case errors.Is(err, os.ErrNotExist):
				vanished = true
				continue
			case err != nil:
				return nil, fmt.Errorf("search %s: %w", path, err)
			case found:
				files = append(files, path)
			}
			searched[path] = true
		}
		if !vanished {
			slices.Sort(files)
			return files, nil
		}
	}
	return nil, fmt.Errorf("the files in %s keep vanishing: search under less load", dir)
}

// list returns all files below dir. It also returns what vanishes meanwhile, so that the caller notices.
func list(fs vfs.FS, dir string) (paths []string, err error) {
	names, err := fs.List(dir)
	if err != nil {
		return nil, err
	}
	for _, name := range names {
		path := fs.PathJoin(dir, name)
		below := []string{path}
		info, err := fs.Stat(path)
		if err == nil && info.IsDir() {
			below, err = list(fs, path)
		}
		switch {
		case errors.Is(err, os.ErrNotExist):
			below = []string{path}
		case err != nil:
			return nil, err
		}
		paths = append(paths, below...)
	}
	return paths, nil
}

func searchPatiently(fs vfs.FS, path string, needle []byte) (found bool, err error) {
	for range attempts {
		found, err = searchFile(fs, path, needle)
		if err == nil || errors.Is(err, os.ErrNotExist) || errors.Is(err, ErrUnknownFile) {
			break
		}
		time.Sleep(attemptPause)
	}
	return found, err
}

func searchFile(fs vfs.FS, path string, needle []byte) (found bool, err error) {
	name := fs.PathBase(path)
	if name == "LOCK" { // closing it would release this process's lock
		info, err := fs.Stat(path)
		if err == nil && info.Size() > 0 {
			return false, ErrUnknownFile
		}
		return false, err
	}
	f, err := fs.Open(path)
	if err != nil {
		return false, err
	}
	raw, err := io.ReadAll(f)
	if err := errors.Join(err, f.Close()); err != nil {
		return false, err
	}
	see := func(b []byte) { found = found || bytes.Contains(b, needle) }
	see(raw)
	switch {
	case strings.HasSuffix(name, ".sst"):
		err = decodeTable(raw, see)
	case strings.HasPrefix(name, "MANIFEST-"):
		err = decodeRecords(raw, see)
	case strings.HasSuffix(name, ".log") && len(raw) <= emptyLogBytes: // a store writes no records to its log
	case strings.HasSuffix(name, ".commits"): // the backlog of a rewrite has whole keys and values
	case strings.HasPrefix(name, "marker."), strings.HasPrefix(name, "OPTIONS-"), strings.HasSuffix(name, ".dbtmp"):
	default:
		err = ErrUnknownFile
	}
	return found, err
}

// decodeRecords joins the chunks of a manifest.
func decodeRecords(raw []byte, see func([]byte)) error {
	records := record.NewReader(bytes.NewReader(raw), 0)
	for {
		r, err := records.Next()
		if errors.Is(err, io.EOF) {
			return nil
		}
		if err != nil {
			return err
		}
		whole, err := io.ReadAll(r)
		if err != nil {
			return err
		}
		see(whole)
	}
}

func decodeTable(raw []byte, see func([]byte)) error {
	if len(raw) == 0 {
		return nil // just created
	}
	readable, err := sstable.NewSimpleReadable(vfs.NewMemFile(raw))
	if err != nil {
		return err
	}
	options := &pebble.Options{}
	options.EnsureDefaults()
	table, err := sstable.NewReader(context.Background(), readable, options.MakeReaderOptions())
	if err != nil {
		return errors.Join(err, readable.Close())
	}
	return errors.Join(decodeKeys(table, see), decodeRanges(table, see), decodeBlocks(table, raw, see), table.Close())
}

// decodeKeys sees every version of every key, and the deletions of single keys.
func decodeKeys(table *sstable.Reader, see func([]byte)) error {
	it, err := table.NewIter(sstable.NoTransforms, nil, nil, sstable.AssertNoBlobHandles)
	if err != nil {
		return err
	}
	for pair := it.First(); pair != nil; pair = it.Next() {
		see(pair.K.UserKey)
		value, _, err := pair.Value(nil)
		if err != nil {
			return errors.Join(err, it.Close())
		}
		see(value)
	}
	return errors.Join(it.Error(), it.Close())
}

// decodeRanges sees the bounds of deleted ranges.
func decodeRanges(table *sstable.Reader, see func([]byte)) error {
	it, err := table.NewRawRangeDelIter(context.Background(), sstable.NoFragmentTransforms, sstable.NoReadEnv)
	if err != nil || it == nil {
		return err
	}
	defer it.Close()
	span, err := it.First()
	for ; span != nil; span, err = it.Next() {
		see(span.Start)
		see(span.End)
	}
	return err
}

// decodeBlocks sees the other blocks that may be compressed, such as indexes and properties.
func decodeBlocks(table *sstable.Reader, raw []byte, see func([]byte)) error {
	layout, err := table.Layout()
	if err != nil {
		return err
	}
	single := []block.Handle{layout.TopIndex, layout.RangeKey, layout.ValueIndex, layout.Properties, layout.MetaIndex}
	for _, h := range slices.Concat(layout.Index, layout.ValueBlock, single) {
		if h.Length == 0 {
			continue
		}
		stored := raw[h.Offset:][:h.Length]
		compression := block.CompressionIndicator(raw[h.Offset+h.Length])
		if compression == block.NoCompressionIndicator {
			continue // the raw bytes were searched
		}
		size, err := block.DecompressedLen(compression, stored)
		if err != nil {
			return err
		}
		plain := make([]byte, size)
		if err := block.DecompressInto(compression, stored, plain); err != nil {
			return err
		}
		see(plain)
	}
	return nil
}
