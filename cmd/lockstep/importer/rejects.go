package importer

import (
	"bytes"
	"errors"
	"fmt"
	"hash/crc32"
	"io"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"unicode"

	"lockstep/txlog/outfile"
	"lockstep/txlog/system"
)

// ReasonsSuffix ends the name of the file that has one reason for each rejected row. The rows have
// their own file, so that it can be imported.
const ReasonsSuffix = ".reasons"

// rejects describes the committed part of both files.
//
// Rows are on disk before the batch that passes over them is sent, so none is lost. They are written
// at the committed length, so a run that repeats a batch overwrites them with the same bytes. That also
// holds for two concurrent runs. The files are only cut at the end, because until then a batch of a
// killed run may still commit.
type rejects struct {
	Path    string `json:"path"`
	Rows    extent `json:"rows"`
	Reasons extent `json:"reasons"`
}

// extent identifies the start of a file.
type extent struct {
	Size int64  `json:"size"`
	CRC  uint32 `json:"crc"`
}

// use continues the import's files, which may have moved, or chooses new ones. It refuses all others.
func (r *rejects) use(name string, notify func(string)) error {
	if err := system.CheckName(name); err != nil {
		return err
	}
	path, err := filepath.Abs(name)
	if err != nil {
		return err
	}
	if _, err := os.Stat(filepath.Dir(path)); err != nil {
		return err
	}
	if (r.Path == path || r.Rows.Size > 0) && r.Rows.starts(path) && r.Reasons.starts(path+ReasonsSuffix) {
		r.Path = path
		return nil
	}
	for _, file := range []string{name, name + ReasonsSuffix} {
		switch info, err := os.Stat(file); {
		case errors.Is(err, fs.ErrNotExist):
		case err != nil:
			return err
		case !info.Mode().IsRegular():
			return fmt.Errorf("%s is not a regular file: name a new file", file)
		case info.Size() > 0:
			return fmt.Errorf("%s has content that this import didn't write: name a new file", file)
		}
	}
	if r.Rows.Size > 0 {
		notify(fmt.Sprintf("%s gets only the rows that are rejected from now on; the earlier ones were written to %s", name, r.Path))
	}
	*r = rejects{Path: path}
	return nil
}

// add writes the rejected ones of the items.
func (r *rejects) add(header []byte, columns []string, items []item) error {
	var rows, reasons []byte
	if r.Rows.Size == 0 {
		rows = append(rows, header...)
	}
	for _, it := range items {
		if it.Rejected == nil {
			continue
		}
		if it.Text == nil {
			it.Text = asObject(it.Row, columns)
		}
		rows = append(append(rows, bytes.TrimSuffix(it.Text, []byte("\n"))...), '\n')
		reasons = fmt.Appendln(reasons, strings.Join(strings.FieldsFunc(it.Rejected.Error(), unicode.IsControl), " "))
	}
	return errors.Join(r.Rows.extend(r.Path, rows), r.Reasons.extend(r.Path+ReasonsSuffix, reasons))
}

// trim removes what batches wrote that never committed.
func (r *rejects) trim() error {
	return errors.Join(r.Rows.trim(r.Path), r.Reasons.trim(r.Path+ReasonsSuffix))
}

func (e *extent) starts(path string) bool {
	f, err := os.Open(path)
	if err != nil {
		return e.Size == 0
	}
	defer f.Close()
	sum := crc32.NewIEEE()
	_, err = io.CopyN(sum, f, e.Size)
	return err == nil && sum.Sum32() == e.CRC
}

func (e *extent) extend(path string, data []byte) error {
	var f *os.File
	var err error
	if e.Size == 0 {
		f, err = system.OpenOrCreate(path, outfile.Private)
	} else {
		f, err = os.OpenFile(path, os.O_WRONLY, 0)
	}
	if err != nil {
		return err
	}
	if e.Size == 0 {
		_ = system.SyncDir(filepath.Dir(path)) // not every file system can sync a folder
	}
	_, err = f.WriteAt(data, e.Size)
	e.Size, e.CRC = e.Size+int64(len(data)), crc32.Update(e.CRC, crc32.IEEETable, data)
	return errors.Join(err, f.Sync(), f.Close())
}

func (e *extent) trim(path string) error {
	err := os.Truncate(path, e.Size)
	if e.Size == 0 && errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	return err
}
