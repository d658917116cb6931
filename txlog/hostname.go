package txlog

import (
	"bytes"
	"crypto/md5"
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/lni/dragonboat/v4/config"
	"github.com/lni/dragonboat/v4/raftpb"
	"github.com/lni/vfs"
)

// renamedFS lets the library open a directory that it made under another host name, as in a recreated
// container. The library keeps its files in a folder with that name, records the name in its status file,
// and refuses any other. The ids of the node and the cluster already say whose directory it is.
//
// Nothing changes on disk. So no crash can interrupt the change, and paths in the log stay valid.
type renamedFS struct {
	config.IFS
	dir        string
	first, now string // host names
	status     []byte // the status file with the present name
}

const (
	// statusFile has a checksum and a raftpb.RaftDataStatus.
	statusFile     = "dragonboat.ds"
	statusSumBytes = 8
)

// underAnyHostName returns a renamedFS if the host name has changed, and otherwise fs. It leaves errors
// to the library, which takes the same steps next.
func underAnyHostName(fs config.IFS, dir string) config.IFS {
	now, _ := os.Hostname()
	dir, _ = filepath.Abs(dir)
	status, ok := readStatus(fs, dir)
	first := status.Hostname
	if !ok || first == "" || first == now {
		return fs
	}
	// The library accepts a name in another case. Earlier versions then went on in a folder of that name.
	if _, err := fs.Stat(fs.PathJoin(dir, now)); err == nil && strings.EqualFold(first, now) {
		return fs
	}
	status.Hostname = now
	return &renamedFS{IFS: fs, dir: dir, first: first, now: now, status: withStatusSum(raftpb.MustMarshal(&status))}
}

func readStatus(fs config.IFS, dir string) (status raftpb.RaftDataStatus, ok bool) {
	f, err := fs.Open(fs.PathJoin(dir, statusFile))
	if err != nil {
		return status, false
	}
	defer f.Close()
	b, err := io.ReadAll(f)
	if err != nil || !hasStatusSum(b) {
		return status, false
	}
	err = status.Unmarshal(b[statusSumBytes:])
	return status, err == nil
}

func hasStatusSum(b []byte) bool {
	return len(b) >= statusSumBytes && bytes.Equal(b, withStatusSum(b[statusSumBytes:]))
}

func withStatusSum(status []byte) []byte {
	sum := md5.Sum(status)
	return slices.Concat(sum[md5.Size-statusSumBytes:], status)
}

func (r *renamedFS) PathJoin(elem ...string) string {
	if len(elem) > 2 && elem[0] == r.dir && elem[1] == r.now {
		elem = slices.Concat([]string{r.dir, r.first}, elem[2:])
	}
	return r.IFS.PathJoin(elem...)
}

func (r *renamedFS) Open(name string, opts ...vfs.OpenOption) (vfs.File, error) {
	f, err := r.IFS.Open(name, opts...)
	if err == nil && name == r.PathJoin(r.dir, statusFile) {
		return replacedFile{f, bytes.NewReader(r.status)}, nil
	}
	return f, err
}

// replacedFile reads other content than its file has.
type replacedFile struct {
	vfs.File
	content io.Reader
}

func (f replacedFile) Read(b []byte) (int, error) { return f.content.Read(b) }
