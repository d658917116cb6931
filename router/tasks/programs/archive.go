package programs

import (
	"archive/tar"
	"archive/zip"
	"bufio"
	"bytes"
	"cmp"
	"compress/gzip"
	"errors"
	"fmt"
	"io"
	"io/fs"
	"strings"
	"time"
	"unicode/utf8"

	"lockstep/router/tasks"
)

const (
	// maxZipDirectoryBytes limits a zip's list of files, which the library holds in memory.
	maxZipDirectoryBytes = 64 << 20
	// maxPaddingBytes is far more than the zeros with which any tar fills its last block.
	maxPaddingBytes = 16 << 20
	tarBlockBytes   = 512
)

// Detect returns the value of tasks.Program.Archive for some content, whatever its file is called. It
// returns an error for archives that nodes can't unpack.
func Detect(content io.ReaderAt, size int64) (archive string, err error) {
	head, err := readHead(io.NewSectionReader(content, 0, size), make([]byte, tarBlockBytes))
	switch {
	case err != nil:
		return "", err
	case isTar(head):
		return tasks.ArchiveTar, nil
	case hasPrefix(head, "PK\x03\x04", "PK\x05\x06"):
		return tasks.ArchiveZip, nil
	case hasPrefix(head, "\xfd7zXZ", "BZh", "\x28\xb5\x2f\xfd", "7z\xbc\xaf", "Rar!"):
		return "", errors.New("nodes can't unpack xz, bzip2, zstd, 7z or rar: pack it as tar, tar.gz or zip")
	case !hasPrefix(head, "\x1f\x8b"):
		return "", nil
	}
	plain, err := gzip.NewReader(io.NewSectionReader(content, 0, size))
	if err == nil {
		head, err = readHead(plain, head[:cap(head)])
	}
	if err != nil {
		return "", damaged(tasks.ArchiveTarGzip, err)
	}
	if !isTar(head) {
		return "", errors.New("it is compressed with gzip, but is no tar archive: decompress it, or pack it with tar czf")
	}
	return tasks.ArchiveTarGzip, nil
}

// isTar reports whether a block is a tar header. The oldest format has no magic, but a checksum.
func isTar(block []byte) bool {
	if len(block) < tarBlockBytes {
		return false
	}
	_, err := tar.NewReader(bytes.NewReader(block)).Next()
	return !errors.Is(err, tar.ErrHeader) && block[0] != 0
}

func hasPrefix(head []byte, prefixes ...string) bool {
	for _, p := range prefixes {
		if len(head) >= len(p) && string(head[:len(p)]) == p {
			return true
		}
	}
	return false
}

// readHead fills buffer as far as the content goes.
func readHead(r io.Reader, buffer []byte) ([]byte, error) {
	n, err := io.ReadFull(r, buffer)
	if err == io.EOF || err == io.ErrUnexpectedEOF {
		err = nil
	}
	return buffer[:n], err
}

func damaged(archive string, err error) error {
	return fmt.Errorf("the archive is damaged, or is no %s: %w", archive, err)
}

type kind uint8

const (
	kindFolder kind = iota
	kindFile
	kindSymlink
	kindHardLink
	kindDevice // or a pipe or a socket
)

// member is an entry of an archive, in the same form for all formats.
type member struct {
	name, target string
	kind         kind
	size         int64
	executable   bool
	modeless     bool // the archive is from a system without the bit for executables
	modified     time.Time
	content      io.Reader
}

// walk visits the members of an archive in order.
func walk(content io.ReaderAt, size int64, archive string, visit func(*member) error) error {
	if archive == tasks.ArchiveZip {
		return walkZip(content, size, visit)
	}
	raw := bufio.NewReaderSize(io.NewSectionReader(content, 0, size), 64<<10)
	if archive == tasks.ArchiveTar {
		return walkTar(raw, archive, visit)
	}
	z, err := gzip.NewReader(raw)
	if err != nil {
		return damaged(archive, err)
	}
	r := paddedGzip{z, raw}
	if err := walkTar(r, archive, visit); err != nil {
		return err
	}
	// The checksum is at the end. Like gzip, this accepts other data after it.
	if _, err := io.Copy(io.Discard, io.LimitReader(r, maxPaddingBytes)); err != nil && !errors.Is(err, gzip.ErrHeader) {
		return damaged(archive, err)
	}
	return nil
}

// paddedGzip reads gzip streams until a zero follows one. In a pipe, bsdtar fills its last block with
// zeros, and the library takes fewer than ten of them for a file that is cut short.
type paddedGzip struct {
	z   *gzip.Reader
	raw *bufio.Reader
}

func (g paddedGzip) Read(b []byte) (int, error) {
	g.z.Multistream(false)
	n, err := g.z.Read(b)
	if err != io.EOF {
		return n, err
	}
	next, err := g.raw.Peek(1)
	if err != nil || next[0] == 0 {
		return n, cmp.Or(err, io.EOF)
	}
	return n, g.z.Reset(g.raw)
}

func walkTar(r io.Reader, archive string, visit func(*member) error) error {
	for t := tar.NewReader(r); ; {
		h, err := t.Next()
		if err == io.EOF {
			return nil
		}
		if err != nil && !errors.Is(err, tar.ErrInsecurePath) { // the listing gives the better message
			return damaged(archive, err)
		}
		m := member{name: h.Name, target: h.Linkname, kind: kindDevice, executable: h.Mode&0o111 != 0, modified: h.ModTime, content: t}
		switch h.Typeflag {
		case tar.TypeXGlobalHeader, 'V': // the commit of git archive, and a label
			continue
		case tar.TypeDir, 'D': // incremental archives of GNU tar have the second
			m.kind = kindFolder
		case tar.TypeReg, tar.TypeCont, tar.TypeGNUSparse:
			m.kind, m.size = kindFile, h.Size
		case tar.TypeSymlink:
			m.kind = kindSymlink
		case tar.TypeLink:
			m.kind = kindHardLink
		}
		if err := visit(&m); err != nil {
			return err
		}
	}
}

func walkZip(content io.ReaderAt, size int64, visit func(*member) error) error {
	limited := &limitedReaderAt{content, maxZipDirectoryBytes}
	z, err := zip.NewReader(limited, size)
	if limited.left < 0 {
		return errManyEntries
	}
	if err != nil && !errors.Is(err, zip.ErrInsecurePath) {
		return damaged(tasks.ArchiveZip, err)
	}
	limited.left = 1 << 62
	for _, f := range z.File {
		if err := visitZipped(f, visit); err != nil {
			return err
		}
	}
	return nil
}

func visitZipped(f *zip.File, visit func(*member) error) error {
	const encrypted, fromUnix, fromMacOS = 1, 3, 19
	if f.Flags&encrypted != 0 {
		return errors.New("the archive is encrypted: pack it without a password, and keep secrets in tasks.secrets")
	}
	if !utf8.ValidString(f.Name) {
		return fmt.Errorf("the name %q is in an unknown code page: pack it with tar, or with a zip program that writes UTF-8", f.Name)
	}
	r, err := f.Open()
	if errors.Is(err, zip.ErrAlgorithm) {
		return fmt.Errorf("%q has the compression method %d: pack it with deflate, or as tar.gz", f.Name, f.Method)
	}
	if err != nil {
		return damaged(tasks.ArchiveZip, err)
	}
	defer r.Close()
	mode, from := f.Mode(), f.CreatorVersion>>8
	m := member{
		name: strings.ReplaceAll(f.Name, `\`, "/"), // Windows PowerShell writes its own separator
		kind: kindDevice, modified: f.Modified, content: r, executable: mode&0o111 != 0,
		modeless: from != fromUnix && from != fromMacOS || mode.Perm() == 0,
	}
	switch {
	case mode.IsDir() || strings.HasSuffix(m.name, "/"):
		m.kind = kindFolder
	case mode.IsRegular():
		m.kind, m.size = kindFile, int64(min(f.UncompressedSize64, MaxBytes+1))
	case mode&fs.ModeSymlink != 0:
		target, err := io.ReadAll(io.LimitReader(r, maxPathBytes+1))
		if err != nil {
			return damaged(tasks.ArchiveZip, err)
		}
		m.kind, m.target = kindSymlink, string(target)
	}
	return visit(&m)
}

// limitedReaderAt fails after it has read some bytes in all.
type limitedReaderAt struct {
	from io.ReaderAt
	left int64
}

func (r *limitedReaderAt) ReadAt(b []byte, at int64) (int, error) {
	if r.left -= int64(len(b)); r.left < 0 {
		return 0, errManyEntries
	}
	return r.from.ReadAt(b, at)
}
