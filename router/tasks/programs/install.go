package programs

import (
	"context"
	"crypto/sha256"
	"encoding/hex"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"os"
	"runtime"

	"lockstep/router/tasks"
	"lockstep/txlog/system"
)

// blockBytes is the room that an entry takes beyond its content, at most.
const blockBytes = 4 << 10

// unableError is a fault of the program or the machine, which fetching again doesn't cure.
type unableError struct{ error }

func unable(format string, args ...any) error { return unableError{fmt.Errorf(format, args...)} }

func isUnable(err error) bool { return errors.As(err, new(unableError)) }

// errNoRoom has no figures, so that a node's report stays the same while the disk is full.
var errNoRoom = errors.New("this node's disk has no room for the program beyond disk_reserve: free some space")

// installed is a complete folder, with the paths of the files that the task starts.
type installed struct {
	folder   string
	commands []string
}

// install fetches a program and unpacks it to a new folder. After an error it leaves nothing.
func (s *Store) install(ctx context.Context, n need, k *kept) (in installed, err error) {
	from, size, err := s.cfg.Open(n.group, tasks.ProgramPath(n.task, n.program.SHA256))
	if err != nil {
		k.missing = true
		return in, err
	}
	if k.missing { // that reason must not outlast a long unpacking
		k.missing = false
		s.publish(n, k, "", errors.New(fetching))
	}
	download, err := s.fetch(ctx, n, from, size)
	if err != nil {
		return in, err
	}
	defer s.remove(download.Name())
	defer download.Close()
	content := cancellable{ctx, download}
	l, err := listProgram(content, size, n.program.Archive, n.run)
	if err == nil {
		in.commands, err = l.commands(n.run, n.checks[:], s.cfg.Listed)
	}
	switch {
	case errors.As(err, new(*fs.PathError)) || ctx.Err() != nil: // the disk has failed, not the archive
		return installed{}, errors.Join(err, ctx.Err())
	case err != nil:
		return installed{}, unableError{err}
	case !s.cfg.Room(ctx, l.bytes+int64(len(l.entries))*blockBytes):
		return installed{}, errNoRoom
	}
	if in.folder, err = system.MkdirTemp(s.cfg.Dir, folderPrefix+n.task+"-"); err == nil {
		err = l.unpack(content, size, in.folder)
	}
	if err != nil {
		s.remove(in.folder)
		return installed{}, err
	}
	return in, nil
}

// fetch copies a program to a file, and verifies it. A zip can't be read as a stream.
func (s *Store) fetch(ctx context.Context, n need, from io.Reader, size int64) (*os.File, error) {
	if err := system.MkdirAll(s.cfg.Dir, 0o700); err != nil {
		return nil, err
	}
	if !s.cfg.Room(ctx, size) {
		return nil, errNoRoom
	}
	f, err := os.CreateTemp(s.cfg.Dir, downloadPrefix)
	if err != nil {
		return nil, err
	}
	sum := sha256.New()
	to := io.MultiWriter(system.SyncInPieces(f), sum)
	for err == nil {
		if _, err = io.CopyN(to, from, 1<<20); err == nil {
			err = ctx.Err()
		}
	}
	if got := hex.EncodeToString(sum.Sum(nil)); err == io.EOF && got == n.program.SHA256 {
		return f, nil
	} else if err == io.EOF {
		err = fmt.Errorf("the stored program has the SHA-256 %s, not that of its name: deploy it again", got)
	}
	f.Close()
	s.remove(f.Name())
	return nil, err
}

// inspect returns why this machine can't start one of the task's commands.
func (in installed) inspect(ownPath bool) error {
	for _, name := range in.commands {
		if err := (platform{runtime.GOOS, runtime.GOARCH}).inspect(in.folder, name, ownPath); err != nil {
			return err
		}
	}
	return nil
}

// cancellable ends the work on a large archive when nobody wants it any more.
type cancellable struct {
	ctx  context.Context
	from io.ReaderAt
}

func (c cancellable) ReadAt(b []byte, at int64) (int, error) {
	if err := c.ctx.Err(); err != nil {
		return 0, err
	}
	return c.from.ReadAt(b, at)
}
