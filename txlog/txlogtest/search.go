package txlogtest

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"time"

	"github.com/cockroachdb/pebble/sstable"
	"github.com/lni/vfs"
)

// ErrNotShrunk is returned by Search for a snapshot's file that has a state, which Search can't decode.
var ErrNotShrunk = errors.New("the snapshot is not shrunk: it has a state, which may have any value")

// errMoving: a file was renamed, deleted or unfinished while it was searched.
var errMoving = errors.New("the file is changing")

const (
	// emptySnapshotBytes is the size of a snapshot's file without a state.
	emptySnapshotBytes = 1060

	// A search of a running host begins again up to searchTries times, searchPause apart.
	searchTries = 200
	searchPause = 10 * time.Millisecond
)

var (
	lockName    = regexp.MustCompile(`^(LOCK|IN-USE)$`)
	journalName = regexp.MustCompile(`^(\d+\.log|MANIFEST-\d+)$`)
	plainName   = regexp.MustCompile(`^(\d+-\d+-\d+\.large|CURRENT|OPTIONS-\d+|.*\.dbtmp|NODEHOST\.ID|dragonboat\.ds|(NODEHOST\.ID|dragonboat\.ds)\.tmp|` +
		`DELETED\.dragonboat|dragonboat\.snapshot\.message|snapshot\.metadata|dragonboat-witness-snapshot.*)$`)
)

// Search decodes every file below a host's folder, which may be in use, and returns those that have the
// needle. It also sees deleted entries, and old ones at the end of a reused journal. It fails at a file that
// it doesn't know. It finds an entry as it was proposed, so the needle must not be compressed in that.
func Search(dir string, needle []byte) (files []string, err error) {
	return SearchOn(vfs.Default, dir, needle)
}

// SearchOn is Search on another file system.
func SearchOn(disk vfs.FS, dir string, needle []byte) (files []string, err error) {
	if _, err := disk.Stat(dir); err != nil {
		return nil, err
	}
	for range searchTries {
		files, err = search(disk, dir, needle)
		if !errors.Is(err, errMoving) && !errors.Is(err, fs.ErrNotExist) {
			break
		}
		<-time.After(searchPause)
	}
	slices.Sort(files)
	return files, err
}

func search(disk vfs.FS, path string, needle []byte) (files []string, err error) {
	info, err := disk.Stat(path)
	if err != nil {
		return nil, err
	}
	if info.IsDir() {
		names, err := disk.List(path)
		for _, name := range names {
			found, failed := search(disk, disk.PathJoin(path, name), needle)
			files, err = append(files, found...), errors.Join(err, failed)
		}
		return files, err
	}
	if lockName.MatchString(filepath.Base(path)) && info.Size() == 0 {
		return nil, nil // closing it would end this process's lock
	}
	f, err := disk.Open(path)
	if err != nil {
		return nil, err
	}
	raw, err := io.ReadAll(f)
	if err := errors.Join(err, f.Close()); err != nil {
		return nil, err
	}
	decoded, err := decode(filepath.Base(path), raw)
	if bytes.Contains(raw, needle) || bytes.Contains(decoded, needle) {
		files = []string{path}
	}
	if err != nil {
		return files, fmt.Errorf("%s: %w", path, err)
	}
	return files, nil
}

// decode returns what a file has that its raw bytes may not show.
func decode(name string, raw []byte) ([]byte, error) {
	switch {
	case journalName.MatchString(name):
		return joinChunks(raw), nil
	case strings.HasSuffix(name, ".sst"):
		decoded, err := decodeTable(raw)
		if err != nil {
			return nil, fmt.Errorf("%w, or it is damaged: %w", errMoving, err)
		}
		return decoded, nil
	case strings.HasSuffix(name, ".gbsnap"), strings.HasSuffix(name, ".shrunk"), name == "witness.snapshot":
		if len(raw) > emptySnapshotBytes {
			return nil, ErrNotShrunk
		}
		return nil, nil
	case plainName.MatchString(name):
		return nil, nil
	}
	return nil, errors.New("a file of this kind is unknown, so it can't be searched")
}

// decodeTable returns all keys and values, also deleted and replaced ones.
func decodeTable(raw []byte) (decoded []byte, err error) {
	f := vfs.NewMemFile(raw)
	table, err := sstable.NewReader(f, sstable.ReaderOptions{})
	if err != nil {
		return nil, err
	}
	defer func() { err = errors.Join(err, table.Close()) }()
	if err := table.ValidateBlockChecksums(); err != nil {
		return nil, err
	}
	iter, err := table.NewIter(nil, nil)
	if err != nil {
		return nil, err
	}
	for key, value := iter.First(); key != nil; key, value = iter.Next() {
		decoded = append(append(decoded, key.UserKey...), value...)
	}
	return decoded, iter.Close()
}

// joinChunks removes the header of each chunk, whichever journal has written it. All other bytes stay,
// so the rest of a chunk that is partly overwritten is joined with the next.
func joinChunks(raw []byte) (joined []byte) {
	const blockBytes = 32 << 10
	for block := range slices.Chunk(raw, blockBytes) {
		for len(block) > 0 {
			header, end := chunkAt(block)
			joined = append(joined, block[header:end]...)
			block = block[end:]
		}
	}
	return joined
}

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// chunkAt returns the sizes of the header and of the whole chunk at the start of b; 0 and 1 if there is none.
// A header has a checksum, a length and a kind. For the kinds 5 to 8, the journal's number follows.
func chunkAt(b []byte) (header, end int) {
	header = 7
	if len(b) < header || b[6] == 0 || b[6] > 8 {
		return 0, 1
	}
	if b[6] >= 5 {
		header += 4
	}
	end = header + int(binary.LittleEndian.Uint16(b[4:]))
	if end > len(b) {
		return 0, 1
	}
	sum := crc32.Checksum(b[6:end], castagnoli)
	if binary.LittleEndian.Uint32(b) != (sum>>15|sum<<17)+0xa282ead8 {
		return 0, 1
	}
	return header, end
}
