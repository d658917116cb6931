package txlog

import (
	"encoding/binary"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	_ "unsafe" // for go:linkname

	"github.com/lni/dragonboat/v4/config"
)

// When the library's store opens its log, it takes the first record that it can't read for the end
// of the log, where a crash interrupted a write. If a record in the middle is damaged, the store
// would silently forget all later ones, although this replica has confirmed them to others. If
// another replica is lost too, committed entries are lost. So the files are checked before the
// library opens them. A crash can only interrupt the writes under way, one per writer. If more
// records than that can be read after an unreadable one, the log is damaged.

// ErrDamaged: the log on disk is corrupt.
var ErrDamaged = errors.New("the log on disk is damaged")

const (
	// recordBlock, chunkHeader and the kinds of chunks describe the format of Pebble's log. A chunk
	// has a checksum, a length, a kind, the log's number and that many bytes. It never crosses the
	// end of a block.
	recordBlock = 32 << 10
	chunkHeader = 11
	fullChunk   = 5 // a whole record; 6 and 7 are the first and a middle chunk of one
	lastChunk   = 8

	// writesAtOnce is more than the number of goroutines that write to the log's store. Each waits
	// until its write is on disk.
	writesAtOnce = 2 * (formerStepWorkers + snapshotWorkers + closeWorkers)
)

var castagnoli = crc32.MakeTable(crc32.Castagnoli)

// checkLogFiles checks the files that the library will read the newest entries from.
func checkLogFiles(dir string) error {
	names, err := fs.Glob(os.DirFS(dir), "*/*/logdb-*/*.log")
	if err != nil {
		return fmt.Errorf("looking for the log's files: %w", err)
	}
	for _, name := range names {
		path := filepath.Join(dir, name)
		number, err := strconv.ParseUint(strings.TrimSuffix(filepath.Base(path), ".log"), 10, 64)
		if err != nil {
			continue // not a file of the store
		}
		f, err := os.Open(path)
		if err != nil {
			return fmt.Errorf("looking through the log: %w", err)
		}
		broken, behind, err := scanLog(f, uint32(number))
		err = errors.Join(err, f.Close())
		switch {
		case err != nil:
			return fmt.Errorf("looking through the log's file %s: %w", path, err)
		case behind > writesAtOnce:
			return fmt.Errorf("%w: %s can't be read at byte %d, and %d records behind it can. %s", ErrDamaged, path, broken, behind, ReplaceNode)
		}
	}
	return nil
}

// scanLog finds the first position without a valid record, and the number of records after it.
func scanLog(r io.Reader, number uint32) (broken int64, behind int, err error) {
	broken = -1
	block := make([]byte, recordBlock)
	for start := int64(0); ; start += recordBlock {
		n, err := io.ReadFull(r, block)
		if err != nil && err != io.ErrUnexpectedEOF {
			if err == io.EOF {
				err = nil
			}
			return broken, behind, err
		}
		for at := 0; at+chunkHeader <= n; {
			size := chunkAt(block[at:n], number)
			if size == 0 {
				if broken < 0 {
					broken = start + int64(at)
				}
				at++
				continue
			}
			if kind := block[at+6]; broken >= 0 && (kind == fullChunk || kind == lastChunk) {
				behind++
			}
			at += size
		}
	}
}

// chunkAt returns the size of the chunk at the start of b, 0 if there is none that belongs to this
// log. Files are reused and still contain parts of earlier logs.
func chunkAt(b []byte, number uint32) int {
	if b[6] < fullChunk || b[6] > lastChunk || binary.LittleEndian.Uint32(b[7:]) != number {
		return 0
	}
	size := chunkHeader + int(binary.LittleEndian.Uint16(b[4:]))
	if size > len(b) {
		return 0
	}
	sum := crc32.Checksum(b[6:size], castagnoli)
	if binary.LittleEndian.Uint32(b) != (sum>>15|sum<<17)+0xa282ead8 {
		return 0
	}
	return size
}

// readSnapshotStart is how the library reads the file of a received state at each start of its replica.
//
//go:linkname readSnapshotStart github.com/lni/dragonboat/v4/internal/rsm.IsShrunkSnapshotFile
func readSnapshotStart(path string, fs config.IFS) (shrunk bool, err error)

// checkSnapshot reads that file before the library does, which would panic without naming it.
func (h *Host) checkSnapshot(shard, replica uint64) (err error) {
	snapshot, err := h.lastSnapshot(shard, replica)
	if err != nil || snapshot.Dummy || snapshot.Witness || snapshot.Filepath == "" {
		return err
	}
	damaged := func(why any) {
		err = fmt.Errorf("%w: %s can't be read: %v. %s", ErrDamaged, snapshot.Filepath, why, ReplaceNode)
		h.fatal(shard, "starting", err)
	}
	defer func() {
		if r := recover(); r != nil {
			damaged(r)
		}
	}()
	// Other errors are no damage. For example, the recorded path is wrong if the directory has moved.
	if _, why := readSnapshotStart(snapshot.Filepath, h.cfg.fs); errors.Is(why, io.EOF) || errors.Is(why, io.ErrUnexpectedEOF) {
		damaged(why)
	}
	return err
}
